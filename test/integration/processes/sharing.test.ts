/**
 * Processes that share a member. test/integration/deployments/shared-member.test.ts covers the ways to lose its host.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { AggregatorRegistry, Registry } from 'prom-client'
import { observe } from '../../../adapters/metrics/index.ts'
import { serveOperatorPage } from '../../../adapters/operator/index.ts'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { type Coord, type JoinOptions, joinEnsemble, verifySnapshot } from '../../../lib/index.ts'
import type { NodeView } from '../../../lib/operator/index.ts'
import { kill } from '../../support/children.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { sampleOf, scrape } from '../adapters/metrics/scrape.ts'
import { runCli } from '../adapters/run-cli.ts'
import { until } from '../sockets/fixture.ts'
import { killStarted, sessionTimeoutMs, started } from './sharer.ts'

describe('a member shared between processes', () => {
  let share = ''
  const coords: Coord[] = []

  async function joined(options: JoinOptions & { valueEncoding?: undefined } = {}): Promise<Coord> {
    const coord = await joinEnsemble({ share, sessionTimeoutMs, crashDelayMs: 0, ...options })
    coords.push(coord)
    return coord
  }

  afterEach(killStarted)
  afterEach(() => Promise.all(coords.splice(0).map((coord) => coord.close())))
  const folder = folderFor('each')

  beforeEach(() => {
    share = folder.at('coord')
  })

  it('keeps its data and releases only the host process’s locks when the host process is killed', async () => {
    const host = await started(share, "await coord.lock('/locks/host')")
    const coord = await joined()
    assert.equal(coord.member.pid, host.pid)
    const lock = await coord.lock('/locks/own')
    const path = await coord.create('/written', Buffer.from('x'))
    await kill(host)
    const next = await coord.lock('/locks/host')
    assert.deepEqual([lock.held, next.held, coord.member.pid], [true, true, process.pid])
    assert.deepEqual(Buffer.from((await coord.getData(path)).data ?? []), Buffer.from('x'))
    assert.match(coord.explain().reason, new RegExp(`^process ${process.pid} hosts the member$`))
  })

  it('lets a process join after the host’s socket file was deleted from /tmp, and keeps all locks', async function () {
    if (process.platform !== 'darwin') this.skip()
    await started(share, "await coord.lock('/locks/host')")
    rmSync(readFileSync(join(share, 'host-1'), 'utf8'))
    const coord = await joined()
    assert.equal((await coord.getChildren('/locks/host')).children.length, 1)
  })

  it('keeps a process’s locks when its multiRead result exceeds the request size limit', async () => {
    const host = await started(share)
    const coord = await joined()
    const lock = await coord.lock('/lock')
    const paths = Array.from({ length: 17 }, (_, index) => `/n${index}`)
    for (const path of paths) await coord.create(path, Buffer.alloc(1_000_000))
    const found = await coord.multiRead(paths.map((path) => ({ type: 'getData', path })))
    assert.deepEqual([found.length, lock.held, coord.member.pid], [paths.length, true, host.pid])
    await kill(host)
  })

  it('lets a process join even if the directory is deleted or emptied concurrently', async function () {
    // Windows cannot delete open files.
    if (process.platform === 'win32') this.skip()
    const remove = (path: string): void => {
      try {
        rmSync(path, { recursive: true, force: true })
      } catch (error) {
        // A process has created another file in the directory concurrently.
        if ((error as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw error
      }
    }
    for (let round = 0; round < 3; round += 1) {
      const joining = Promise.all([joined(), joined()])
      for (let count = 0; count < 4; count += 1) {
        await setTimeout(5 * round)
        if (count % 2 === 0) remove(share)
        else if (existsSync(share)) for (const name of readdirSync(share)) remove(join(share, name))
      }
      for (const coord of await joining) await coord.close()
    }
  })

  it('exports per-process metrics that can be summed without counting the member twice', async () => {
    const host = await joined()
    const guest = await joined()
    await guest.create('/written')
    const registries = [host, guest].map((coord) => {
      const registry = new Registry()
      observe(coord, registry)
      return registry
    })
    const parts = await Promise.all(registries.map((registry) => registry.getMetricsAsJSON()))
    const samples = await scrape(AggregatorRegistry.aggregate(parts))
    assert.equal(sampleOf(samples, 'embedded_coord_voters'), 1)
    assert.equal(sampleOf(samples, 'embedded_coord_has_leader'), 1)
    for (const name of ['commit', 'store_sync'])
      assert.ok(sampleOf(samples, `embedded_coord_${name}_duration_seconds_count`) > 0, name)
    const ofGuest = await scrape(registries[1] as Registry)
    assert.equal(sampleOf(ofGuest, 'embedded_coord_commit_duration_seconds_count'), 0)
  })

  it('fails over to another process when the host process closes, without rejecting any call', async () => {
    const host = await joined()
    const other = await joined()
    const lock = await other.lock('/lock')
    const writes = Array.from({ length: 20 }, (_, index) => other.create(`/n${index}`))
    await host.close()
    await Promise.all(writes)
    assert.equal(lock.held, true)
  })

  it('does not choose a process that is closing as the next host', async () => {
    const [host, leaving, staying] = [await joined(), await joined(), await joined()]
    let working: Promise<void> | undefined
    let isHostClosed = false
    await new Promise<void>((begun) => {
      working = leaving.withLock('/lock', async () => {
        begun()
        await until('the host process has closed', () => isHostClosed)
        await leaving.create('/ended')
      })
    })
    await Promise.all([leaving.close({ timeoutMs: 60_000 }), host.close().then(() => (isHostClosed = true))])
    await working
    await staying.getData('/ended')
    assert.equal(readdirSync(share).filter((name) => name.startsWith('host-')).length, 2)
  })

  it('rejects a directory that other users can open, that cannot be created, or that is not on a local disk', async function () {
    // Windows has no POSIX modes, and macOS does not report file system types.
    if (process.platform !== 'linux') this.skip()
    mkdirSync(share)
    chmodSync(share, 0o750)
    await assert.rejects(joined(), { code: 'COORD_STORE_FAILED', message: /other users can open it.*chmod 700/ })
    chmodSync(share, 0o777)
    await assert.rejects(joined(), { code: 'COORD_STORE_FAILED', message: /use a subdirectory: '.*\/coord\/coord'$/ })
    // A world-writable directory such as /tmp, from which old files are purged.
    chmodSync(share, 0o1777)
    await assert.rejects(joined(), { code: 'COORD_STORE_FAILED', message: /such as '\/var\/lib\/orders\/coord'$/ })
    share = folder.at('none', 'coord')
    await assert.rejects(joined(), { code: 'COORD_STORE_FAILED', message: /its parent does not exist; create \/.*/ })
    share = '/proc/self/task'
    await assert.rejects(joined(), { code: 'COORD_STORE_FAILED', message: /is on proc/ })
  })

  it('explains how to migrate the store of a non-shared member, and opens the store after the migration', async () => {
    const single = await joinEnsemble({ name: 'one', storage: new FileStorage(share) })
    await single.create('/kept')
    await single.close()
    await assert.rejects(joined(), {
      code: 'COORD_STORE_FAILED',
      message: /to keep its data, move all files to .*store$/,
    })
    const names = readdirSync(share)
    mkdirSync(join(share, 'store'))
    for (const name of names) renameSync(join(share, name), join(share, 'store', name))
    assert.ok(await (await joined()).exists('/kept'))
  })

  it('appears as one row per process in the output of the `processes` command', async () => {
    const host = await started(share)
    await joined()
    const { code, out } = await runCli(['processes', '--share', share], {}, false)
    assert.equal(code, 0)
    for (const pid of [host.pid, process.pid])
      assert.match(out, new RegExp(`^process ${pid}, through shared +[1-9]`, 'm'))
    assert.doesNotMatch(out, /^shared +\d/m)
    await kill(host)
  })

  it('identifies the host process in the CLI error when that process is suspended', async function () {
    // Windows has no SIGSTOP.
    if (process.platform === 'win32') this.skip()
    const host = await started(share)

    host.kill('SIGSTOP')
    const { code, error } = await runCli(['status', '--share', share, '--timeout', '1'], {}, false)
    assert.equal(code, 2)
    assert.match(error, new RegExp(`process ${host.pid}, which hosts the member, is not responding`))
    host.kill('SIGCONT')
    await kill(host)
  })

  it('rejects a directory that contains a LevelDB database', async () => {
    mkdirSync(share, { mode: 0o700 })
    writeFileSync(join(share, 'CURRENT'), 'MANIFEST-000004')
    await assert.rejects(joined(), { code: 'COORD_STORE_FAILED', message: /it holds a LevelDB database/ })
  })

  it('cannot be joined from a worker thread or with options that conflict with `share`', async () => {
    await assert.rejects(joined({ restoreFrom: 'x' }), { name: 'TypeError', message: /either share or restoreFrom/ })
    await assert.rejects(joined({ name: 'one' }), {
      name: 'TypeError',
      message: /with share, name requires listen/,
    })
    const library = new URL('../../../lib/index.ts', import.meta.url).href
    const program = `
      const { parentPort } = require('node:worker_threads')
      import('tsx/esm/api').then(async ({ register }) => {
        register()
        const { joinEnsemble } = await import(${JSON.stringify(library)})
        await joinEnsemble({ share: '${share}' }).catch((error) => parentPort.postMessage(error.message))
      })`
    const worker = new Worker(program, { eval: true })
    assert.match(`${(await once(worker, 'message'))[0]}`, /main thread/)
    await worker.terminate()
  })

  it('supports CLI commands, and lets a non-host process export snapshots and serve the dashboard', async () => {
    const host = await joined({ namespace: '/app' })
    const guest = await joined()
    const cli = async (command: string, ...words: string[]): Promise<string> => {
      const { code, text } = await runCli([command, '--share', share, ...words], {}, false)
      return `${code} ${text}`
    }
    assert.match(await cli('status'), /^0 quorum available: the leader is shared \(epoch \d+, 1 voter\)\n/)
    assert.equal(await cli('create', '/config', '1'), '0 /config\n')
    assert.deepEqual(Buffer.from((await guest.getData('/config')).data ?? []), Buffer.from('1'))
    const lock = await guest.lock('/lock')
    assert.match(await cli('who', '/lock'), new RegExp(`^0 .*holds +shared \\(pid ${process.pid}\\)`, 's'))
    assert.match(await cli('lock', '/other', '--', process.execPath, '--version'), /^0 $/)
    assert.match(await cli('free', '/lock'), /^0 /)
    assert.equal(lock.held, false)
    const files = ['one', 'two'].map((name) => folder.at(name))
    const [byHost, byGuest] = [await host.exportSnapshot(files[0] ?? ''), await guest.exportSnapshot(files[1] ?? '')]
    assert.equal(byGuest.nodes, byHost.nodes)
    assert.deepEqual(await verifySnapshot(files[1] ?? ''), byGuest)
    await using page = await serveOperatorPage(guest, { port: 0 })
    const asked = await fetch(`${page.url}?ask=node&path=/config`)
    assert.equal(((await asked.json()) as NodeView).hasData, true)
    assert.equal(await (await fetch(`${page.url}?ask=data&path=/config`)).text(), '1')
    await Promise.all([host.close(), guest.close()])
    await until('the CLI reports that there is no host process', async () =>
      /^2 .*no process hosts a shared member in/s.test(await cli('status', '--timeout', '0.1')),
    )
  })

  it('leaves only the store, the pid file and the host election files (host-N) in its directory', async () => {
    for (let round = 0; round < 3; round++) await (await joined()).close()
    const names = readdirSync(share).sort()
    assert.deepEqual(names, ['host-1', 'host-2', 'host-3', 'pid', 'store'])
    assert.ok(existsSync(join(share, 'store')))
  })
})
