/**
 * Five processes append edits to documents, while processes crash, pause, are cut off and are redeployed. An edit is
 * either saved before it is confirmed, or only when its document is unloaded. The store and the forwarded requests use
 * timers that pause and die with their process.
 */
import assert from 'node:assert/strict'
import { type Coord, CoordError, type Entities, type Held } from '../../../lib/index.ts'
import { type EntityOwner, sqlGuard } from '../../../lib/recipes/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { createTestEnsemble } from '../../behaviour/modes/mode.ts'
import { capturedWarnings } from '../../support/system-faults.ts'

interface Process {
  readonly coord: Coord<unknown>
  documents?: Entities<Copy>
  state: 'up' | 'closing' | 'down'
  /** The end of its latest fault. */
  troubledUntil: number
  openRequests: number
}

/** A document in the memory of a process. */
interface Copy {
  readonly key: string
  readonly owner: Process
  readonly run: Held
  readonly session: Coord<unknown>['session']
  readonly loadedAt: number
  readonly edits: Set<number>
  calls: number
  isUnloaded: boolean
}

type Counts = Record<'confirmed' | 'failed' | 'loads' | 'moves' | 'fenced', number>

const keys = Array.from({ length: 40 }, (_, index) => `document ${index}`)
const faults = ['crash', 'power loss', 'pause', 'partition'] as const
const deploys = ['close', 'drain and close'] as const

/** With `hasFaults` false, there are only deploys, so no request may fail. Resolves with counts of what has happened. */
export async function runSeed(seed: number, hasFaults: boolean, trace?: (line: string) => void): Promise<Counts> {
  const random = new Random(seed, 'entities')
  using _warnings = capturedWarnings()
  await using ensemble = await createTestEnsemble({
    size: 5,
    seed,
    durable: true,
    valueEncoding: 'json',
    sharesHost: random.chance(0.3),
    sessionTimeoutMs: 4000,
    networkDelayMs: { min: 1, max: random.pick([2, 30]) },
    clockDrift: 0.001,
  })
  const counts = { confirmed: 0, failed: 0, loads: 0, moves: 0, fenced: 0 }
  const problems: string[] = []
  const check = (holds: boolean, problem: string) => void (holds || problems.push(`at ${ensemble.now}: ${problem}`))
  const store = new Map(keys.map((key) => [key, { fence: 0n, edits: new Set<number>() }]))
  const rowOf = (key: string) => store.get(key) ?? assert.fail()
  const latest = new Map<string, Copy>()
  const begun = new Set<number>()
  const confirmed: { edit: number; copy: Copy; isSaved: boolean }[] = []
  const processes = new Map<string, Process>()
  const cutOff = new Set<string>()
  const wait = ({ coord }: Process, maxMs: number) => ensemble.sleep(random.between(1, maxMs), coord)
  /** Whether the copy may have ended without a hand-over. */
  const isExcused = ({ owner, session, loadedAt }: Copy) => owner.troubledUntil >= loadedAt || session.state === 'lost'

  async function load(owner: Process, key: string, run: Held): Promise<Copy> {
    const previous = latest.get(key)
    const { session } = owner.coord
    const copy = {
      key,
      owner,
      run,
      session,
      loadedAt: ensemble.now,
      edits: new Set<number>(),
      calls: 0,
      isUnloaded: false,
    }
    if (previous !== undefined) {
      check(previous.isUnloaded || isExcused(previous), `${key} is loaded before its unload has finished`)
      check(previous.run === run || run.token > previous.run.token, `the token of ${key} has not risen`)
      counts.moves += Number(previous.owner !== owner)
    }
    counts.loads += 1
    latest.set(key, copy)
    try {
      await write(copy, (row) => {
        for (const edit of row.edits) copy.edits.add(edit)
      })
    } catch (error) {
      copy.isUnloaded = true
      throw error
    }
    return copy
  }

  /** The process can be paused between its own check and the store's. */
  async function write({ key, owner, run }: Copy, change: (row: { edits: Set<number> }) => void): Promise<void> {
    const token = BigInt(sqlGuard(run).token)
    await wait(owner, 100)
    const row = rowOf(key)
    counts.fenced += Number(token < row.fence)
    if (token < row.fence) throw new Error('a later owner has written')
    row.fence = token
    change(row)
    await wait(owner, 20)
  }

  const save = (copy: Copy) => write(copy, (row) => Object.assign(row, { edits: new Set(copy.edits) }))

  async function unload(copy: Copy): Promise<void> {
    check(copy.calls === 0 && !copy.isUnloaded, `${copy.key} is unloaded twice, or during a call`)
    if (!failedOnce.has(copy) && random.chance(0.1)) {
      failedOnce.add(copy)
      throw new Error('the store is busy')
    }
    await save(copy)
    copy.isUnloaded = true
  }
  const failedOnce = new WeakSet<Copy>()

  function append({ documents }: Process, key: string, edit: number) {
    return (documents ?? assert.fail('a call has arrived before the start')).use(key, async (copy) => {
      check(latest.get(key) === copy && !copy.isUnloaded, `a former owner of ${key} starts a call`)
      check(!begun.has(edit), `edit ${edit} runs twice`)
      begun.add(edit)
      copy.edits.add(edit)
      copy.calls += 1
      const isSaved = random.chance(0.3)
      await (isSaved ? save(copy) : wait(copy.owner, 200)).finally(() => {
        copy.calls -= 1
      })
      return { edit, copy, isSaved }
    })
  }

  function forward(from: Process, { address, signal }: EntityOwner, key: string, edit: number) {
    const send = async () => {
      await wait(from, 30)
      while (cutOff.has(address) !== cutOff.has(from.coord.member.name)) await wait(from, 1000)
      const to = processes.get(address) ?? assert.fail()
      // The connection is refused.
      if (to.state === 'down' || to.documents === undefined) throw new CoordError('COORD_NOT_OWNER')
      await wait(to, 2)
      try {
        return await append(to, key, edit)
      } finally {
        await wait(from, 30)
      }
    }
    return new Promise<Awaited<ReturnType<typeof append>>>((resolve, reject) => {
      const abort = () => reject(signal.reason)
      signal.addEventListener('abort', abort)
      void send()
        .then(resolve, reject)
        .finally(() => signal.removeEventListener('abort', abort))
    })
  }

  let nextEdit = 0
  async function request(process: Process, key: string): Promise<boolean> {
    const edit = ++nextEdit
    process.openRequests += 1
    try {
      const here = () => append(process, key, edit)
      const answer = await process.documents?.route(key, here, (owner) => forward(process, owner, key, edit))
      confirmed.push(answer ?? assert.fail())
      return true
    } catch (error) {
      const { code } = error as { code?: string }
      // A process that closes without a drain cuts off its own callers.
      if (code === 'COORD_CLOSED' && process.state !== 'up') return false
      check(hasFaults && code !== 'COORD_NOT_OWNER' && code !== 'ERR_ASSERTION', `edit ${edit} fails: ${String(error)}`)
      counts.failed += 1
      return false
    } finally {
      process.openRequests -= 1
    }
  }

  let isEditing = true
  async function start(coord: Coord<unknown>): Promise<void> {
    const process: Process = { coord, state: 'up', troubledUntil: -1, openRequests: 0 }
    const address = coord.member.name
    processes.set(address, process)
    const idleMs = random.pick([300, 5000, 60_000])
    const options = { address, idleMs, unload, load: (key: string, run: Held) => load(process, key, run) }
    process.documents = await ensemble.until(coord.entities('/documents', options))
    const edit = async () => {
      for (; isEditing && process.state === 'up'; await wait(process, 150)) void request(process, random.pick(keys))
    }
    void edit()
  }

  async function disturb(name: string, kind: (typeof faults | typeof deploys)[number]): Promise<void> {
    const process = processes.get(name) ?? assert.fail()
    const { coord } = process
    const ms = random.between(100, 9000)
    trace?.(`${Math.round(ensemble.now)}: ${kind} of ${name}, ${Math.round(ms)} ms`)
    if (kind === 'pause') {
      process.troubledUntil = Math.max(process.troubledUntil, ensemble.now + ms)
      // The next fault may overlap with this one.
      return ensemble.pause(coord, ms)
    }
    if (kind === 'partition') {
      process.troubledUntil = Math.max(process.troubledUntil, ensemble.now + ms)
      const others = [...processes.values()].map(({ coord }) => coord).filter((other) => other !== coord)
      ensemble.partition([coord], others)
      cutOff.add(name)
      await ensemble.advance(ms)
      cutOff.clear()
      return ensemble.heal()
    }
    if (kind === 'crash' || kind === 'power loss') process.troubledUntil = Number.POSITIVE_INFINITY
    else {
      process.state = 'closing'
      if (kind === 'drain and close') await ensemble.until(process.documents?.drain() ?? assert.fail())
      await ensemble.until(coord.close())
      // Like an HTTP server, the process answers the requests that it has accepted.
      process.state = 'down'
      await ensemble.advance(5)
    }
    process.state = 'down'
    ensemble.crash(coord, { silently: kind === 'power loss' })
    await ensemble.advance(random.chance(0.5) ? 0 : ms)
    await start(await ensemble.restart(coord))
  }

  for (const coord of ensemble.coords) await start(coord)
  for (let step = 0; step < 12; step += 1) {
    await ensemble.advance(random.between(0, 4000))
    await disturb(random.pick([...processes.keys()]), random.pick(hasFaults ? [...faults, ...deploys] : deploys))
  }
  isEditing = false
  await ensemble.advance(25_000)

  const survivors = [...processes.values()]
  for (const { openRequests, coord } of survivors) check(openRequests === 0, `requests of ${coord.member.name} hang`)
  for (const key of keys)
    check(survivors.filter(({ documents }) => documents?.owns(key)).length === 1, `${key} has no single owner`)
  const last = survivors.flatMap((process) => keys.map((key) => request(process, key)))
  check((await ensemble.until(Promise.all(last), 2000)).every(Boolean), 'a key is not served again')
  await ensemble.until(Promise.all(survivors.map(({ documents }) => documents?.close() ?? assert.fail())))
  for (const { edit, copy, isSaved } of confirmed) {
    const mayBeLost = !isSaved && !copy.isUnloaded && isExcused(copy)
    check(mayBeLost || rowOf(copy.key).edits.has(edit), `edit ${edit} of ${copy.key} is lost`)
  }
  counts.confirmed = confirmed.length
  trace?.(JSON.stringify(counts))
  assert.deepEqual(problems.slice(0, 5), [], `seed ${seed}`)
  return counts
}
