/**
 * Members in worker threads of real processes: serving while the application blocks its event loop, and thread exit.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { FileStorage } from 'embedded-coord/adapters/storage-file'
import { connect } from 'embedded-coord/client'
import { built } from '../../support/bundle.ts'
import { Children } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'

const blockedMs = 5_000

const library = pathToFileURL(await built('lib/index.ts')).href

/**
 * A program that reads a path from its input and blocks the event loop until that file exists. It then prints whether it
 * held its lock throughout.
 */
const block = `
  const lock = await coord.lock('/lock')
  console.log('locked')
  const { existsSync, writeSync } = await import('node:fs')
  process.stdin.once('data', (file) => {
    writeSync(1, 'blocked')
    let isHeld = true
    while (!existsSync(file)) isHeld &&= lock.held
    console.log(isHeld)
  })`

function started(options: object, text: string): ChildProcess {
  const program = `
    import { joinEnsemble } from '${library}'
    const coord = await joinEnsemble(${JSON.stringify(options)})
    ${text}`
  return spawn(process.execPath, ['--input-type=module', '--eval', program], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
}

async function line(child: ChildProcess): Promise<string> {
  const [text] = await once(child.stdout as NonNullable<typeof child.stdout>, 'data')
  return String(text).trim()
}

describe('a member in a worker thread', () => {
  it('stays leader, commits writes and keeps locks held while the main thread is blocked', async () => {
    const ports = await freePorts(3)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const optionsOf = (index: number) => ({
      name: `m${index}`,
      listen: { port: ports[index] as number },
      storage: 'memory',
      peers,
      sessionTimeoutMs: 4_000,
      stallAllowanceMs: 60_000,
      thread: true,
      // Generous timeouts, so that stalls on a busy machine do not trigger a failover.
      timing: { pingIntervalMs: 250, syncLimitMs: 4_000 },
    })
    await using children = new Children()
    const child = children.add(started(optionsOf(0), block))
    const others = await Promise.all([1, 2].map((index) => joinEnsemble(optionsOf(index))))
    const [one, two] = others as [(typeof others)[0], (typeof others)[0]]
    assert.equal(await line(child), 'locked')
    await one.transferLeadership('m0')
    while (one.member.leader?.name !== 'm0') await sleep(20)
    const { epoch } = one.member
    const waiting = two.tryLock('/lock')
    using folder = new TempFolder()
    child.stdin?.write(folder.at('unblock'))
    assert.equal(await line(child), 'blocked')
    // The application stays blocked until all of these writes have committed, and for longer than its session timeout.
    await one.create('/n')
    for (const end = performance.now() + blockedMs; performance.now() < end; )
      await one.setData('/n', new Uint8Array(1))
    const said = line(child)
    writeFileSync(folder.at('unblock'), '')
    assert.equal(await said, 'true')
    assert.deepEqual([one.member.leader?.name, one.member.epoch, await waiting], ['m0', epoch, undefined])
    await Promise.all(others.map((coord) => coord.close()))
  })

  it('supports status queries, extra sessions, snapshots, diagnostics channels and FileStorage', async () => {
    using folder = new TempFolder()
    const elections: unknown[] = []
    const onElection = (message: unknown): void => void elections.push(message)
    subscribe('embedded-coord:election', onElection)
    try {
      const options = { thread: true, name: 'one', valueEncoding: 'json' } as const
      const first = await joinEnsemble({ ...options, storage: new FileStorage(folder.at('store')) })
      assert.deepEqual([first.member.name, first.member.role, first.member.members.length], ['one', 'leader', 1])
      assert.equal(first.explain().reason, 'a quorum serves this member')
      await first.create('/a', { big: 'x'.repeat(100_000) })
      const { stat } = await first.getData('/a')
      assert.ok(first.member.lastZxid >= stat.czxid)
      await using session = await first.openSession()
      assert.notEqual(session.id, first.session.id)
      await first.exportSnapshot(folder.at('snapshot'))
      assert.ok(existsSync(folder.at('snapshot')))
      await first.close()
      const again = await joinEnsemble({ ...options, storage: new FileStorage(folder.at('store')) })
      assert.equal(JSON.stringify((await again.getData('/a')).data).length, 100_010)
      await again.close()
      assert.ok(elections.length >= 2)
    } finally {
      unsubscribe('embedded-coord:election', onElection)
    }
  })

  it('leaves the ensemble even if a withLock() callback is still running when the leave() timeout expires', async () => {
    const ports = await freePorts(5)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const timing = { pingIntervalMs: 250, syncLimitMs: 10_000 }
    const options = { peers, timing, sessionTimeoutMs: 60_000 }
    const coords = await Promise.all(
      ports.map((port, index) =>
        joinEnsemble({ storage: 'memory', ...options, name: `m${index}`, listen: { port }, thread: index >= 2 }),
      ),
    )
    const [staying, leaving] = [coords.slice(0, 2), coords.slice(2)]
    try {
      for (const coord of leaving) {
        const work = (started: () => void): Promise<never> => new Promise(() => started())
        await new Promise<void>((started) => void coord.withLock(`/${coord.member.name}`, () => work(started)))
      }
      await Promise.all(leaving.map((coord) => coord.leave({ timeoutMs: 5_000 })))
      for (const coord of staying) {
        await coord.create(`/after-${coord.member.name}`)
        assert.deepEqual(coord.member.members.map(({ name }) => name).sort(), ['m0', 'm1'])
      }
    } finally {
      await Promise.all(coords.map((coord) => coord.close()))
    }
  })

  it("has left the ensemble when a job's own leave() resolves", async () => {
    const ports = await freePorts(2)
    const options = { peers: ports.map((port) => `ws://127.0.0.1:${port}`), sessionTimeoutMs: 60_000 }
    const join = (index: number) =>
      joinEnsemble({
        storage: 'memory',
        ...options,
        name: `m${index}`,
        listen: { port: ports[index]! },
        thread: index > 0,
      })
    const [staying, leaving] = await Promise.all([join(0), join(1)])
    try {
      await staying.jobs('scale-down').submit(new Uint8Array())
      const names = await new Promise((resolve) => {
        void leaving.jobs('scale-down').work(async () => {
          await leaving.leave({ timeoutMs: 5_000 })
          await staying.sync()
          resolve(staying.member.members.map(({ name }) => name))
        })
      })
      assert.deepEqual(names, ['m0'])
    } finally {
      await leaving.close()
      await staying.close()
    }
  })

  it('serves remote clients from its thread', async () => {
    using folder = new TempFolder()
    const module = folder.at('coord-options.mjs')
    const [port = 0] = await freePorts(1)
    writeFileSync(
      module,
      `import { serveClients } from '${pathToFileURL(join(import.meta.dirname, '../../../adapters/clients/index.ts')).href}'
      export default { serve: (coord) => serveClients(coord, { port: ${port} }) }`,
    )
    await using coord = await joinEnsemble({ thread: pathToFileURL(module) })
    await using client = await connect([`ws://127.0.0.1:${port}/coord`])
    await client.create('/a')
    assert.deepEqual((await coord.getChildren('/')).children, ['a', 'zookeeper'])
    await assert.rejects(serveClients(coord, { port: 0 }), { code: 'COORD_UNIMPLEMENTED', message: /serve option/ })
    // The port is now in use, so a second member fails to join.
    await assert.rejects(joinEnsemble({ thread: pathToFileURL(module) }), { code: 'COORD_ADDRESS_IN_USE' })
  })

  it('loads options from a module, and ends all sessions immediately when its thread exits', async () => {
    using folder = new TempFolder()
    const module = folder.at('coord-options.mjs')
    writeFileSync(
      module,
      `export default { authSchemes: [{ scheme: 'plain', authenticate: (text) => {
        if (String.fromCharCode(...text) === 'end') process.exit(7)
        return ['ann']
      } }] }`,
    )
    await using coord = await joinEnsemble({ thread: pathToFileURL(module) })
    await coord.addAuth('plain', 'secret')
    assert.deepEqual(
      (await coord.whoAmI()).map(({ id }) => id),
      ['ann'],
    )
    const lock = await coord.lock('/lock')
    await Promise.allSettled([coord.addAuth('plain', 'end'), once(lock.signal, 'abort')])
    while (coord.state !== 'closed') await once(coord, 'state')
    assert.equal(lock.held, false)
    assert.match(coord.explain().failure ?? '', /member's thread has exited: exit code 7/)
    await assert.rejects(coord.create('/a'), { code: 'COORD_CLOSED' })
  })
})
