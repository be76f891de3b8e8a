/** A shared member whose host process is repeatedly killed, is stopped, or loses its directory. */
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, openSync, readSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { type Coord, type JoinOptions, joinEnsemble } from 'embedded-coord'
import { exits } from '../../../adapters/cli/exits.ts'
import { run } from '../../../adapters/cli/run.ts'
import { installed, lastRelease } from '../../released/build.ts'
import { Bundle } from '../../support/bundle.ts'
import { kill } from '../../support/children.ts'
import { copyInUse } from '../../support/copy-in-use.ts'
import { freePorts } from '../../support/free-ports.ts'
import { requireNamespaces } from '../../support/requirements.ts'
import { rejectsWithCause } from '../../support/stalls.ts'
import { folderFor, TempFolder } from '../../support/temp-folder.ts'
import { killStarted, started } from '../processes/sharer.ts'
import type { Line } from '../processes/sharing.ts'
import { until } from '../sockets/fixture.ts'

const workers = 8
const kills = Number(process.env['KILLS'] ?? 20)

/** The overlaps between terms of different processes. */
function overlaps(lines: readonly Line[]): string[] {
  const terms = new Map<string, { readonly who: string; readonly from: number; to: number }>()
  for (const { pid, at, term } of lines) {
    if (term === undefined) continue
    const who = `process ${pid}, term ${term}`
    const known = terms.get(who)
    if (known === undefined) terms.set(who, { who, from: at, to: at })
    else known.to = at
  }
  const sorted = [...terms.values()].sort((one, other) => one.from - other.from)
  return sorted.flatMap(({ who, from }, index) => {
    const before = sorted[index - 1]
    return before !== undefined && before.to >= from ? [`${before.who} and ${who}`] : []
  })
}

/** The longest time that a surviving process waited for a reply, in milliseconds. */
function longestGap(lines: readonly Line[]): number {
  const last = new Map<number, number>()
  let longest = 0
  for (const { pid, at, acknowledged } of lines) {
    if (acknowledged === undefined) continue
    longest = Math.max(longest, at - (last.get(pid) ?? at))
    last.set(pid, at)
  }
  return longest
}

/** Reads the lines of a file incrementally as the file grows. */
class Lines {
  readonly all: Line[] = []
  readonly #file: number
  #rest = ''

  constructor(path: string) {
    writeFileSync(path, '')
    this.#file = openSync(path, 'r')
  }

  read(): readonly Line[] {
    const buffer = Buffer.alloc(2 ** 20)
    for (let length = readSync(this.#file, buffer); length > 0; length = readSync(this.#file, buffer)) {
      const lines = `${this.#rest}${buffer.toString('latin1', 0, length)}`.split('\n')
      this.#rest = lines.pop() ?? ''
      for (const line of lines) this.all.push(JSON.parse(line) as Line)
    }
    return this.all
  }
}

describe('a member shared by eight worker processes', () => {
  it(`preserves acknowledged writes and mutual exclusion when the host process is killed ${kills} times`, async () => {
    await withstand(kills, {}, (share) => joinEnsemble({ share, valueEncoding: 'json' }))
  })

  it('survives repeated kills of the host process as part of a three-member ensemble', async () => {
    const ports = await freePorts(3)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const [own = 0, ...others] = ports
    const joining = others.map((port) =>
      joinEnsemble({ listen: { port }, storage: 'memory', peers, valueEncoding: 'json' }),
    )
    await withstand(Math.ceil(kills / 5), { listen: { port: own }, peers }, () => joining[0] as Promise<Coord<unknown>>)
    await Promise.all(joining.map(async (coord) => (await coord).close()))
  })

  it('survives repeated kills of the host process when half of the workers run the previous release', async () => {
    const earlier = pathToFileURL(join(installed(lastRelease), 'dist/lib/index.js')).href
    await withstand(Math.ceil(kills / 2), {}, (share) => joinEnsemble({ share, valueEncoding: 'json' }), earlier)
  })

  async function withstand(
    times: number,
    network: Pick<JoinOptions, 'listen' | 'peers'>,
    reader: (share: string) => Promise<Coord<unknown>>,
    earlier = '',
  ): Promise<void> {
    using bundle = await Bundle.of(['test/integration/processes/sharing.ts'])
    using folder = new TempFolder()
    const [directory, file] = [folder.at('coord'), folder.at('lines')]
    const lines = new Lines(file)
    const primary = spawn(
      process.execPath,
      [
        bundle.programOf('test/integration/processes/sharing.ts'),
        directory,
        file,
        `${workers}`,
        JSON.stringify(network),
        earlier,
      ],
      { stdio: 'inherit' },
    )
    const killed = new Set<number>()
    try {
      for (let from = 0; ; from = lines.all.length) {
        // Half of the workers must write through the new host before it is killed, also by the final SIGTERM.
        let host: number | undefined
        const writers = new Set<number>()
        while (host === undefined || writers.size < workers / 2) {
          await sleep(50)
          for (const { pid, acknowledged, host: seen } of lines.read().slice(from)) {
            if (seen !== undefined && !killed.has(seen)) host = seen
            if (acknowledged !== undefined && !killed.has(pid)) writers.add(pid)
          }
        }
        await sleep(200)
        if (killed.size === times) break
        process.kill(host, 'SIGKILL')
        killed.add(host)
      }
    } finally {
      await kill(primary, 'SIGTERM')
    }
    const all = [...lines.read()].sort((one, other) => one.at - other.at)
    assert.deepEqual(
      all.filter(({ failure }) => failure !== undefined),
      [],
    )
    assert.deepEqual(overlaps(all), [])
    const coord = await reader(directory)
    await coord.sync()
    const { children } = await coord.getChildren('/log')
    const written = await Promise.all(children.map(async (name) => (await coord.getData(`/log/${name}`)).data))
    await coord.close()
    const acknowledged = all.flatMap((line) => line.acknowledged ?? [])
    assert.equal(new Set(written).size, written.length, 'a write was applied twice')
    assert.deepEqual(
      acknowledged.filter((value) => !written.includes(value)),
      [],
    )
    const terms = new Set(all.flatMap(({ term }) => term ?? [])).size
    console.log(
      `      ${acknowledged.length} writes, ${terms} terms; the longest gap between two answers was ${Math.round(longestGap(all))} ms`,
    )
  }
})

describe('a member shared between processes, under process and disk failures', () => {
  afterEach(killStarted)
  const folder = folderFor('each')
  let share = ''

  beforeEach(() => {
    share = folder.at('coord')
  })

  it('names the remedy in its first report if its directory is a copy of one that is in use', async () => {
    await using _original = await joinEnsemble({ share })
    const copy = folder.at('copy')
    mkdirSync(copy, { mode: 0o700 })
    await copyInUse(join(share, 'store'), join(copy, 'store'))
    const message = /it is a copy: stop that process, or delete the copied directory/
    await rejectsWithCause({ message }, (joinTimeoutMs) => joinEnsemble({ share: copy, joinTimeoutMs }))
  })

  /**
   * Ways to lose the directory. The copy predates the lock, so it lacks either the holder's session or its lock node.
   */
  const losses: readonly (readonly [how: string, lose: (copy: string) => void])[] = [
    ['was deleted', () => rmSync(share, { recursive: true })],
    [
      'was replaced by an older copy',
      (copy) => {
        rmSync(share, { recursive: true })
        renameSync(copy, share)
      },
    ],
  ]
  for (const [how, lose] of losses) {
    it(`does not grant a lock to two holders at once after its data directory ${how}`, () => outlasts(lose))
  }

  async function outlasts(lose: (copy: string) => void): Promise<void> {
    const timeoutMs = 4000
    const host = await started(share)
    await using holder = await joinEnsemble({ share, sessionTimeoutMs: timeoutMs })
    const copy = folder.at('copy')
    mkdirSync(copy, { mode: 0o700 })
    await copyInUse(join(share, 'store'), join(copy, 'store'))
    const lock = await holder.lock('/lock')
    lose(copy)
    await kill(host)
    // The CLI may reach the next host before that host serves any process.
    const command = ['lock', '--share', share, '/lock', '--timeout', '60', '--', 'true']
    const tool = (async () => {
      for (;;) {
        const code = await run(command, {}, { out: () => {}, error: () => {} })
        // There is no quorum until the next host has opened its store.
        if (code !== exits.lockNoQuorum) return [code, lock.held] as const
      }
    })()
    await using coord = await joinEnsemble({ share })
    const next = await coord.lock('/lock')
    // The next host waits until the holder knows that its session is lost.
    assert.equal(lock.held, false)
    await next.release()
    assert.deepEqual(await tool, [0, false])
  }

  it('does not grant a lock to two holders at once after its data directory was moved away and back', async () => {
    const [away, timeoutMs] = [folder.at('away'), 10_000]
    await using coord = await joinEnsemble({ share, sessionTimeoutMs: 4000 })
    await coord.create('/before')
    renameSync(share, away)
    // The processes continue in a new directory and acquire locks there.
    await until('the new directory is in use', async () => !(await coord.exists('/before').catch(() => true)))
    const holder = await started(share, `await coord.lock('/lock')`, { sessionTimeoutMs: timeoutMs })
    holder.kill('SIGSTOP')
    const since = performance.now()
    rmSync(share, { recursive: true })
    renameSync(away, share)
    await until('the original directory is in use', () => coord.exists('/before').catch(() => undefined))
    await using lock = await coord.lock('/lock')
    assert.ok(lock.held)
    const tookMs = performance.now() - since
    await kill(holder)
    assert.ok(tookMs >= timeoutMs, `${tookMs} ms`)
  })

  it('emits a warning when its store is deleted while in use', async () => {
    await using coord = await joinEnsemble({ share, sessionTimeoutMs: 2000 })
    const warned = once(coord.member, 'warning')
    rmSync(join(share, 'store'), { recursive: true })
    assert.match(`${(await warned)[0]}`, /was deleted or replaced while/)
  })

  it('lets the host process close even if another process is suspended', async () => {
    const host = await joinEnsemble({ share })
    const stopped = await started(share)
    const other = await started(share)
    stopped.kill('SIGSTOP')
    await host.close()
    await using coord = await joinEnsemble({ share })
    assert.ok([other.pid, process.pid].includes(coord.member.pid))
    await Promise.all([kill(stopped), kill(other)])
  })

  it('reports a read-only or full disk, and resumes without data loss once space is available', async function () {
    const mount = `mount -t tmpfs -o size=12m,mode=700 tmpfs ${folder.path}`
    const namespace = (command: string): string[] => ['--mount', 'sh', '-c', `${mount} && ${command}`]
    // Mounting needs a privileged user.
    requireNamespaces(this)
    const { status, stdout } = spawnSync(
      'unshare',
      namespace(`exec ${process.execPath} --import tsx test/integration/processes/full-disk.ts ${folder.path}`),
      { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] },
    )
    assert.deepEqual([status, stdout], [0, 'nothing is lost\n'])
  })

  it('reports locks as lost while the host process is suspended, and recovers when that process resumes', async () => {
    const host = await started(share)
    await using coord = await joinEnsemble({ share, sessionTimeoutMs: 5000 })
    const lock = await coord.lock('/lock')
    host.kill('SIGSTOP')
    await until('the lock is lost', () => lock.signal.aborted)
    assert.equal(lock.held, false)
    const reason = `process ${host.pid}, which hosts the member, is not responding`
    await until(reason, () => coord.explain().reason.startsWith(reason))
    // A process that never reached the host reports the same reason.
    const late = { code: 'COORD_TIMEOUT', message: new RegExp(reason) }
    await rejectsWithCause(late, (joinTimeoutMs) => joinEnsemble({ share, joinTimeoutMs }))
    host.kill('SIGCONT')
    assert.equal((await coord.lock('/lock')).held, true)
    await kill(host)
  })
})
