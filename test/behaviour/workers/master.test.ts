/** How the master handles rejected writes, writes with an unknown outcome, and the loss of its waiter node. */
import assert from 'node:assert/strict'
import { CoordError } from '../../../lib/base/errors.ts'
import type { Coord } from '../../../lib/index.ts'
import { Mirror, type MirrorChange } from '../../../lib/recipes/common/mirror.ts'
import { inSequence } from '../../../lib/recipes/locks/sequences.ts'
import { Master, type PlannedWrite, type WritePlanner } from '../../../lib/recipes/workers/master.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { lateFollower } from '../recipes/late-follower.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

/** A planner that requests these operations until the tree shows that they were applied. */
class Wanted implements WritePlanner {
  readonly hasMore = false
  readonly done = new Set<string>()
  readonly #due = new Map<PlannedWrite, number>()

  constructor(...all: PlannedWrite['operations']) {
    for (const operation of all) this.#due.set({ operations: [operation] }, 0)
  }

  /** Requests an operation at time `at` on the master's clock. */
  want(operation: PlannedWrite['operations'][number], at: number): void {
    this.#due.set({ operations: [operation] }, at)
  }

  take(changes: readonly MirrorChange[]): void {
    for (const { path } of changes) this.done.add(path)
  }

  nextMs(now: number): number | undefined {
    return this.#due.size === 0 ? undefined : Math.max(0, Math.min(...this.#due.values()) - now)
  }

  next(_: number, { now }: { readonly now: number }): readonly PlannedWrite[] {
    const due = [...this.#due].flatMap(([order, at]) => (at <= now ? [order] : []))
    for (const order of due) this.#due.delete(order)
    return due
  }

  retryAt(orders: readonly PlannedWrite[], at: number): void {
    for (const order of orders) {
      if (!this.done.has(order.operations[0]?.path ?? '')) this.#due.set(order, at)
    }
  }
}

function startMaster(host: ReturnType<Coord['recipeContext']>, orders: Wanted): Master {
  const master = new Master(host, {
    paths: { root: '/all', masters: '/all/masters', failed: '/all/failed' },
    planner: () => orders,
    mirror: (onChange) =>
      new Mirror(host, { path: '/all', depth: 1, includes: (path) => path !== '/all/masters', onChange }),
  })
  master.onRegistered()
  return master
}

/** Runs a master with this planner, and resolves with the number of attempts to create the node `good`. */
async function rule(orders: Wanted, isAnswered: boolean): Promise<number> {
  await using ensemble = await createTestEnsemble({ size: 3, seed: 1, networkDelayMs: 5 })
  const [a] = ensemble.coords
  const host = a.recipeContext()
  await ensemble.until(a.create('/all/masters', undefined, { parents: true }))
  const { session } = host
  const multi = session.multi.bind(session)
  let count = 0
  session.multi = ((...args: Parameters<typeof multi>) => {
    const written = multi(...args)
    if (args[0][0]?.path !== '/all/good') return written
    count += 1
    if (isAnswered) return written
    written.catch(() => {})
    return Promise.reject(new CoordError('COORD_CONNECTION_LOSS'))
  }) as typeof multi
  const master = startMaster(host, orders)
  await ensemble.advance(1_000)
  await ensemble.until(master.close())
  return count
}

describe('the elected master of a worker pool', () => {
  it('still commits its other writes when one write in its plan is always rejected', async () => {
    const orders = new Wanted({ type: 'delete', path: '/all/none' }, { type: 'create', path: '/all/good' })
    assert.equal(await rule(orders, true), 1)
    assert.ok(orders.done.has('/all/good'))
  })

  it('determines whether an unacknowledged write was applied before it writes again', async () => {
    const orders = new Wanted({ type: 'create', path: '/all/good' })
    assert.equal(await rule(orders, false), 1)
    assert.ok(orders.done.has('/all/good'))
  })

  it('cannot write after its election node is deleted, even before it learns of the deletion', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [late, other] = await lateFollower(ensemble)
    await ensemble.until(late.create('/all/masters', undefined, { parents: true }))
    await ensemble.advance(1_000)
    const host = late.recipeContext()
    const orders = new Wanted()
    orders.want({ type: 'create', path: '/all/good' }, host.clock.now() + 5_000)
    const masters = [startMaster(host, orders)]
    await ensemble.advance(3_000)
    masters.push(startMaster(other.recipeContext(), new Wanted()))
    await ensemble.advance(1_800)
    const { children } = await ensemble.until(other.getChildren('/all/masters'))
    await ensemble.until(other.delete(`/all/masters/${inSequence(children)[0]}`))
    await ensemble.advance(20)
    assert.deepEqual(
      masters.map(({ isMaster }) => isMaster),
      [true, true],
    )
    await ensemble.advance(2_000)
    assert.equal(await ensemble.until(other.exists('/all/good')), undefined)
    await ensemble.until(Promise.all(masters.map((master) => master.close())))
  })
})

describe('a distant master', () => {
  const start = async () => {
    const fleet = await VirtualFleet.start({
      members: 1,
      delayMs: { min: 10, max: 10 },
      join: { valueEncoding: 'json' },
    })
    const { client } = fleet.connect<unknown>({ valueEncoding: 'json' })
    return Object.assign(fleet, { client, coord: fleet.machine.coord as Coord })
  }

  for (const isElected of [true, false])
    it(`starts tasks while more keep arriving, if it is elected ${isElected ? 'before' : 'meanwhile'}`, async () => {
      await using fleet = await start()
      let started = 0
      const worker = fleet.client.workers('/w').work(() => void started++, { capacity: 20 })
      if (isElected) await fleet.advance(1000)
      for (let task = 0; task < 100; task += 1)
        await fleet.until(Promise.all([fleet.coord.workers('/w').submit(task), fleet.sleep(13)]))
      await fleet.until(worker)
      assert.ok(started > 70, `only ${started} of 100 tasks have started`)
    })

  for (const gapMs of [3, 13, 27, 45])
    it(`never plans from a new snapshot that lacks its last write, with a change every ${gapMs} ms`, async () => {
      await using fleet = await start()
      const planner = new Wanted()
      let [written, known] = [0, 0]
      const missing: number[] = []
      planner.nextMs = () => 17
      planner.next = (_, { now }) => {
        const isNew = planner.done.size > known
        known = planner.done.size
        if (isNew && written > 0 && !planner.done.has(`/all/own-${written}`)) missing.push(written)
        return isNew || Math.round(now) % 3 === 0
          ? [{ operations: [{ type: 'create', path: `/all/own-${++written}` }] }]
          : []
      }
      const master = startMaster(fleet.client.recipeContext(), planner)
      await fleet.advance(500)
      for (let ms = 0; ms < 600; ms += gapMs)
        await fleet.until(Promise.all([fleet.coord.create(`/all/${ms}`), fleet.sleep(gapMs)]))
      await fleet.until(master.close())
      assert.ok(written > 10)
      assert.deepEqual(missing, [])
    })
})
