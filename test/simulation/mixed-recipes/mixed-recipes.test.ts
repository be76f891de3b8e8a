/** The recipes of an earlier release and today's work on the same paths, with aborts and partitions. */
import assert from 'node:assert/strict'
import { type CoordError, type Lock, setWarningHandler } from '../../../lib/index.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { type Actor, type Stage, startStage } from './stage.ts'

interface Acquisition {
  readonly actor: Actor
  readonly permits: number
  readonly round: number
  readonly isTry: boolean
  readonly abort: AbortController
  /** Set if enough callers of its session have given up for a surge, in which a call with a signal may be passed. */
  readonly mayBePassed: boolean
  lease?: Lock | undefined
  isOver?: boolean
}

function checkOrder(earlier: Acquisition, later: Acquisition): void {
  if (later.lease === undefined || earlier.mayBePassed) return
  if (earlier.round === later.round) {
    if (earlier.actor === later.actor && !later.isTry) assert.ok(earlier.isOver, "a session's calls were reordered")
    return
  }
  assert.ok(earlier.isOver, 'a waiter was overtaken')
  const mustPrecede = earlier.permits !== later.permits || later.permits === 1
  if (mustPrecede && earlier.lease) assert.ok(earlier.lease.token < later.lease.token, 'tokens are out of order')
}

/** In each round, releases, aborts and new calls race. No lease is released in the round that grants it. */
async function semaphore({ ensemble, actors, problems, below, pick, soon, settle, expectAbort }: Stage): Promise<void> {
  const [fewest, extra] = [pick([1, 2, 3, 5, 8, 12]), pick([0, 0, 0, 3])]
  const calls: Acquisition[] = []
  const leases = (): Lock[] => calls.flatMap(({ lease }) => (lease?.held ? lease : []))
  const waiters = (): Acquisition[] => calls.filter(({ isOver }) => !isOver)
  const acquire = async (round: number): Promise<void> => {
    const [actor, abort] = [pick(actors), new AbortController()]
    const gaveUp = calls.filter((one) => one.actor === actor && one.abort.signal.aborted && one.lease === undefined)
    const [permits, mayBePassed] = [fewest + extra * (actor.id % 2), !actor.isOld && gaveUp.length >= 3]
    const call: Acquisition = { actor, round, abort, permits, mayBePassed, isTry: below(10) === 0 }
    calls.push(call)
    if (below(10) === 0) void soon(40, () => abort.abort())
    const pool = actor.recipes.semaphore(actor.session, '/a/s', call.permits)
    call.lease = await pool[call.isTry ? 'tryAcquire' : 'acquire']({ signal: abort.signal }).catch(expectAbort)
    call.isOver = true
    if (leases().length > fewest + extra) problems.add('more leases than permits')
  }
  const startRound = (round: number): void => {
    const [spreadMs, tenths] = [pick([1, 15, 60]), pick([2, 6, 10, 10])]
    for (const lease of leases()) if (below(10) < tenths) void soon(spreadMs, () => lease.release())
    for (const { abort } of waiters()) if (below(12) === 0) void soon(spreadMs, () => abort.abort())
    for (let left = below(Math.ceil(1.6 * fewest) + 3); left > 0; left -= 1) void soon(spreadMs, () => acquire(round))
  }
  for (let round = 0; round < 8; round += 1) {
    startRound(round)
    await settle()
    for (const [index, later] of calls.entries())
      for (const earlier of calls.slice(0, index)) checkOrder(earlier, later)
    assert.ok(waiters().length === 0 || leases().length >= fewest, 'a call waits although there is room')
  }
  for (const { abort } of calls) abort.abort()
  await ensemble.until(Promise.all(leases().map((lease) => lease.release())))
}

interface Update {
  readonly actor: Actor
  readonly bit: bigint
  readonly isSwap: boolean
  sum?: bigint
  isUnapplied?: boolean
}

async function update({ actors, below, pick, soon }: Stage, path: string, updates: Update[]): Promise<void> {
  const [actor, abort, amount] = [pick(actors), new AbortController(), 2 ** updates.length]
  const own: Update = { actor, bit: BigInt(amount), isSwap: below(8) === 0 }
  updates.push(own)
  const counter = actor.recipes.counter(actor.session, path)
  const options = { signal: pick([abort.signal, undefined]) }
  const swap = async (old: number): Promise<number | undefined> =>
    (await counter.compareAndSet(old, old + amount, options)) ? old + amount : undefined
  const updated = own.isSwap ? counter.get().then(swap) : counter.add(amount, options)
  if (below(8) === 0) void soon(40, () => abort.abort())
  else if (below(12) === 0) abort.abort()
  own.isUnapplied = options.signal?.aborted === true
  try {
    const sum = await updated
    if (sum === undefined) own.isUnapplied = true
    else own.sum = BigInt(sum)
  } catch (error) {
    own.isUnapplied ||= (error as CoordError).notApplied
  }
}

/** Each update adds its own bit, so every sum shows exactly which updates precede it. */
async function counter(stage: Stage): Promise<void> {
  const { ensemble, below, pick, soon, settle } = stage
  const [path, spreadMs, expires] = [pick(['/counter', '/counters/a']), pick([1, 60, 200]), below(3) === 0]
  const updates: Update[] = []
  const all = Array.from({ length: 50 }, () => soon(spreadMs, () => update(stage, path, updates)))
  if (expires) void soon(100, () => ensemble.expireSession(pick(ensemble.coords)))
  await settle()
  await ensemble.until(Promise.all(all), 120_000)
  await ensemble.advance(3000)
  const total = BigInt(await ensemble.until(pick(ensemble.coords).counter(path).get({ consistency: 'linearizable' })))
  assert.ok(!updates.some(({ isUnapplied, bit }) => isUnapplied && total & bit), 'a rejected add was applied')
  const applied = updates.filter((one): one is Update & { sum: bigint } => one.sum !== undefined)
  assert.ok(applied.length > 0)
  for (const [index, { actor, bit, sum }] of applied.entries()) {
    assert.ok(sum & bit && (total & sum) === sum, 'an add was lost or repeated')
    for (const earlier of applied.slice(0, index)) {
      assert.notEqual(!(sum & earlier.bit), !(earlier.sum & bit), 'the sums have no order')
      if (earlier.actor === actor && !earlier.isSwap && !expires) assert.ok(earlier.sum < sum, 'adds were reordered')
    }
  }
}

async function lock({ ensemble, actors, below, pick, soon, settle, expectAbort }: Stage): Promise<void> {
  const holders = new Map<string, Lock>()
  const all = Array.from({ length: 50 }, async (_, index) => {
    await ensemble.sleep(index * 8)
    const { recipes, session } = pick(actors)
    const [path, abort] = [`/orders/${(index >> 1) + below(2)}`, new AbortController()]
    if (below(5) === 0) void soon(20, () => abort.abort())
    const work = (held: Lock): Promise<void> => {
      const last = holders.get(path)
      assert.ok(last === undefined || (!last.held && last.token < held.token), 'two holders, or a smaller token')
      holders.set(path, held)
      return ensemble.sleep(below(20))
    }
    await recipes.withLock(session, path, work, { signal: abort.signal }).catch(expectAbort)
  })
  await ensemble.advance(200)
  await settle()
  await ensemble.until(Promise.all(all))
}

async function queue({ ensemble, actors, below, pick, soon, settle, expectAbort }: Stage): Promise<void> {
  const kind = pick(['queue', 'priorityQueue'] as const)
  const queueOf = ({ recipes, session }: Actor) => recipes[kind](session, '/q')
  const seen: unknown[] = []
  const aborts: AbortController[] = []
  let isOver = false
  const consumers = Array.from({ length: 12 }, async () => {
    for (const own = queueOf(pick(actors)); !isOver; ) {
      const abort = new AbortController()
      aborts.push(abort)
      if (below(5) === 0) void soon(60, () => abort.abort())
      const item = await own.take({ signal: abort.signal }).catch(expectAbort)
      if (item !== undefined) seen.push(item.value)
      await item?.done()
    }
  })
  for (const total of [8, 16, 24]) {
    for (let value = total - 8; value < total; value += 1)
      void soon(pick([1, 50]), () => queueOf(pick(actors)).put(value))
    await settle()
    assert.deepEqual([seen.length, new Set(seen).size], [total, total], 'an item is stuck or was delivered twice')
  }
  isOver = true
  for (const abort of aborts) abort.abort()
  await ensemble.until(Promise.all(consumers))
}

/** Producers and consumers of both releases keep a channel busy. */
async function channel({ ensemble, actors, below, pick, soon, settle, expectAbort }: Stage): Promise<void> {
  const channels = actors.map(({ recipes, session }) => recipes.synchronousQueue(session, '/c'))
  const [confirmed, taken] = [new Set<unknown>(), [] as unknown[]]
  const stop = new AbortController()
  const consumers = Array.from({ length: pick([2, 6]) }, async () => {
    for (const own = pick(channels); !stop.signal.aborted; ) {
      const value = await own.take({ signal: stop.signal }).catch(expectAbort)
      if (value !== undefined) taken.push(value)
      await ensemble.sleep(below(10))
    }
  })
  const produce = async (lane: number): Promise<void> => {
    const own = pick(channels)
    for (let value = 10 * lane; value < 10 * (lane + 1); value += 1)
      await own.put(value).then(() => confirmed.add(value))
  }
  const produced = Promise.all([0, 1, 2, 3].map((lane) => soon(50, () => produce(lane))))
  await settle()
  await ensemble.until(produced)
  await ensemble.advance(1000)
  stop.abort()
  await ensemble.until(Promise.all(consumers))
  assert.deepEqual([taken.length, new Set(taken)], [40, confirmed], 'a value was lost or delivered twice')
}

/** The waiting calls of a single consumer receive the items in the order of the calls. */
async function batch({ ensemble, actors, below, pick }: Stage): Promise<void> {
  const kind = pick(['queue', 'priorityQueue'] as const)
  const { recipes, session } = actors.at(-1) as Actor
  const producer = pick(ensemble.coords)[kind]('/q')
  const takes = Array.from({ length: 8 }, () => recipes[kind](session, '/q').take())
  await ensemble.advance(500)
  for (const index of takes.keys()) {
    void producer.put(index)
    await ensemble.advance(below(4))
  }
  const items = await ensemble.until(Promise.all(takes))
  assert.deepEqual(
    items.map(({ value }) => value),
    [...takes.keys()],
  )
  await ensemble.until(Promise.all(items.map((item) => item.done())))
}

/** Each task requests several leases together, and maybe a lock. Release 0.9.0 can deadlock on several paths. */
async function together({ ensemble, actors, below, pick }: Stage): Promise<void> {
  const [permits, pauseMs] = [pick([1, 2, 4]), pick([1, 30, 200])]
  // Members of 0.8.0 do not create missing parents with the waiter, so the first calls would not be side by side.
  for (const path of ['/a/line', '/b/line', '/c'])
    await ensemble.until(ensemble.coords[0].create(path, undefined, { parents: true }))
  const loops = actors.map(async ({ recipes, session, isOld }) => {
    for (let round = 0; round < 6; round += 1) {
      await ensemble.sleep(below(pauseMs))
      const requests = Array.from({ length: 1 + below(permits) }, () =>
        recipes.semaphore(session, '/a', permits).acquire(),
      )
      if (!isOld && below(3) > 0) requests.push(recipes.semaphore(session, '/b', 1).acquire())
      if (!isOld && below(3) === 0) requests.push(recipes.lock(session, '/c'))
      const all = await Promise.all(requests)
      await ensemble.sleep(below(20))
      await Promise.all(all.map((held) => held.release()))
    }
  })
  await assert.doesNotReject(ensemble.until(Promise.all(loops)), 'the tasks wait for each other')
}

/** A single consumer that polls with short timeouts receives small and large items in order, without failures. */
async function polling({ ensemble, actors, below, pick }: Stage): Promise<void> {
  const kind = pick(['queue', 'priorityQueue'] as const)
  const { recipes, session } = actors.at(-1) as Actor
  const values = Array.from({ length: 12 }, (_, index) => `${index}`.padEnd(pick([0, 0, 5000])))
  const produce = async (): Promise<void> => {
    for (const value of values) await ensemble.sleep(below(60)).then(() => ensemble.coords[0][kind]('/q').put(value))
  }
  const consume = async (): Promise<void> => {
    for (let index = 0; index < values.length; ) {
      const item = await recipes[kind](session, '/q')
        .take({ timeoutMs: pick([3, 10, 30, 200]) })
        .catch((error: CoordError) => assert.equal(error.code, 'COORD_TIMEOUT'))
      if (item === undefined) continue
      assert.deepEqual([item.value, item.failures], [values[index++], 0])
      await item.done()
    }
  }
  await ensemble.until(Promise.all([produce(), consume()]))
}

describe('the recipes of two releases on the same path', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const [name, check] of Object.entries({ semaphore, counter, lock, queue, channel, batch, together, polling }))
    for (const seed of seedsToRun(3))
      it(`${name}, seed ${seed}`, async () => {
        const stage = await startStage(seed)
        await using ensemble = stage.ensemble
        await check(stage)
        await ensemble.advance(1000)
        assert.deepEqual([...stage.problems], [])
        for (const { session } of stage.actors) assert.deepEqual(await ensemble.until(session.getEphemerals()), [])
      })
})
