/** Test cases for barriers, counters, names and ids, shared by all stages. */
import assert from 'node:assert/strict'
import { rejectsWith } from '../../../integration/sockets/fixture.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { observed } from '../fixture.ts'
import type { OpenStage } from '../stage.ts'
import { untilChildCount } from './conditions.ts'

export function coordinationCases(open: OpenStage): void {
  const test = testWith(() => open({ size: 1 }), 'clients')

  describe('a barrier', () => {
    it('blocks all waiters until it is removed, even across session expiry', async () => {
      await using stage = await open({ size: 3, seed: 1, sessionTimeoutMs: 4_000 })
      const [a, b, c] = stage.clients
      await a.barrier('/gate').set()
      await a.barrier('/gate').set()
      await stage.until(Promise.all([b.sync(), c.sync()]))
      const waiting = [b, c].map((coord) => observed(coord.barrier('/gate').wait()))
      await stage.quiet(1_000)
      const { id } = b.session
      await stage.expireSession(b)
      await stage.within(20_000, () => assert.notEqual(b.session.id, id))
      await stage.quiet(1_000)
      assert.ok(!waiting.some(({ isDone }) => isDone))
      await a.barrier('/gate').remove()
      await a.barrier('/gate').remove()
      await stage.until(Promise.all(waiting))
      await stage.until(b.barrier('/gate').wait())
    })

    test('rejects a wait whose signal aborts', async (stage, [a]) => {
      await a.barrier('/gate').set()
      const abort = new AbortController()
      const waiting = a.barrier('/gate').wait({ signal: abort.signal })
      await stage.quiet(10)
      abort.abort(new Error('enough'))
      await assert.rejects(waiting, { name: 'AbortError' })
    })

    test('rejects a pending wait() when the client closes', async (stage) => {
      const namespace = stage.clients[0].namespace('/app')
      await namespace.barrier('/gate').set()
      const waiting = rejectsWith('COORD_CLOSED', namespace.barrier('/gate').wait())
      await stage.quiet(10)
      await namespace.close()
      await waiting
    })
  })

  describe('a double barrier', () => {
    it('makes participants enter and leave together over several rounds', async () => {
      await using stage = await open({ size: 3, seed: 2, networkDelayMs: { min: 1, max: 9 } })
      const barriers = stage.clients.map((coord) => coord.doubleBarrier('/start', 3))
      for (let round = 0; round < 3; round++) {
        let inside = 0
        const entering = barriers.map((barrier) => barrier.enter().then(() => (inside += 1)))
        assert.equal(inside, 0)
        await stage.until(Promise.all(entering))
        let left = 0
        const leaving = barriers.slice(0, 2).map((barrier) => barrier.leave().then(() => (left += 1)))
        await stage.quiet(2_000)
        assert.equal(left, 0, 'a participant left while another was inside')
        await stage.until(Promise.all([...leaving, barriers[2]?.leave()]))
      }
      await stage.until(stage.clients[0].sync())
      await stage.within(0, async () => assert.equal((await stage.clients[0].exists('/start'))?.numChildren ?? 0, 0))
    })

    it('does not count a participant that died before the barrier opened', async () => {
      await using stage = await open({ size: 3, seed: 3, sessionTimeoutMs: 4_000 })
      const [a, b, c] = stage.clients
      let inside = 0
      const enter = (coord: typeof a) =>
        coord
          .doubleBarrier('/start', 2)
          .enter()
          .then(
            () => (inside += 1),
            () => {},
          )
      void enter(c)
      const members = async (): Promise<number> => {
        await a.sync()
        return (await a.exists('/start/round'))?.numChildren ?? 0
      }
      await stage.within(100, async () => assert.equal(await members(), 1))
      stage.crash(c)
      await stage.within(30_000, async () => assert.equal(await members(), 0))
      const first = enter(a)
      await stage.quiet(5_000)
      assert.equal(inside, 0)
      await stage.until(Promise.all([first, enter(b)]))
      assert.equal(inside, 2)
    })

    it('lets the remaining participants leave when one dies, and blocks again in the next round', async () => {
      await using stage = await open({ size: 3, seed: 4, sessionTimeoutMs: 4_000 })
      const [a, b, c] = stage.clients
      const [one, two] = [a.doubleBarrier('/start', 2), b.doubleBarrier('/start', 2)]
      await stage.until(Promise.all([one.enter(), two.enter()]))
      const leaving = one.leave()
      stage.crash(b)
      await stage.until(leaving)
      const entering = observed(c.doubleBarrier('/start', 2).enter())
      await stage.quiet(20_000)
      assert.equal(entering.isDone, false)
      await stage.until(Promise.all([entering, one.enter()]))
    })

    it('does not admit a new participant to a round whose participants have all lost their sessions', async () => {
      await using stage = await open({ size: 3, seed: 5 })
      const [a, b, c] = stage.clients
      const [one, two] = [a.doubleBarrier('/start', 2), b.doubleBarrier('/start', 2)]
      await stage.until(Promise.all([one.enter(), two.enter()]))
      await stage.expireSession(a)
      await stage.expireSession(b)
      await untilChildCount(stage, c, '/start/round', 0, 5_000)
      const entering = observed(c.doubleBarrier('/start', 2).enter())
      await stage.quiet(5_000)
      assert.equal(entering.isDone, false)
      await stage.until(Promise.all([one.leave(), two.leave()]))
      await stage.until(Promise.all([entering, one.enter()]))
    })

    test('rejects a pending enter() when the barrier is closed', async (stage, [a]) => {
      const barrier = a.doubleBarrier('/start', 2)
      const entering = rejectsWith('COORD_CLOSED', barrier.enter())
      await stage.within(10, async () => assert.equal((await a.exists('/start/round'))?.numChildren, 1))
      await stage.until(barrier.close())
      await stage.until(entering)
      await untilChildCount(stage, a, '/start', 0)
    })

    test('removes a participant whose enter() is aborted', async (stage, [a]) => {
      const abort = new AbortController()
      const entering = a.doubleBarrier('/start', 2).enter({ signal: abort.signal })
      await stage.within(10, async () => assert.equal((await a.exists('/start/round'))?.numChildren, 1))
      abort.abort()
      await assert.rejects(entering, { name: 'AbortError' })
      await stage.within(10, async () => assert.equal((await a.exists('/start'))?.numChildren ?? 0, 0))
      assert.throws(() => a.doubleBarrier('/start', 0), RangeError)
    })
  })

  describe('a counter', () => {
    it('counts each concurrent addition exactly once', async () => {
      await using stage = await open({ size: 3, seed: 5, networkDelayMs: { min: 1, max: 9 } })
      const counters = stage.clients.map((coord) => coord.counter('/hits'))
      const sums = await stage.until(
        Promise.all(counters.flatMap((counter) => Array.from({ length: 20 }, () => counter.add(2)))),
      )
      assert.equal(new Set(sums).size, 60)
      assert.equal(Math.max(...sums), 120)
      const count = await stage.linearizable(stage.clients[0], (consistency) =>
        stage.clients[0].counter('/hits').get({ consistency }),
      )
      assert.equal(count, 120)
    })

    it('evaluates compareAndSet() against the latest value even if the local replica is stale', async () => {
      await using stage = await open({ size: 3, seed: 6 })
      const [a, b] = stage.clients
      assert.equal(await a.counter('/stock').get(), 0)
      assert.equal(await stage.until(a.counter('/stock').compareAndSet(0, 5)), true)
      assert.equal(await stage.until(b.counter('/stock').compareAndSet(0, 6)), false)
      assert.equal(await stage.until(b.counter('/stock').compareAndSet(5, 4)), true)
      assert.equal(await stage.until(a.counter('/stock').add(-4)), 0)
    })

    it('rejects arguments and stored values that are not safe integers', async () => {
      await using stage = await open({ size: 1, valueEncoding: 'utf8' })
      const [a] = stage.clients
      await assert.rejects(a.counter('/hits').add(0.5), RangeError)
      await assert.rejects(a.counter('/hits').compareAndSet('0' as never, 1), TypeError)
      await a.counter('/hits').add(Number.MAX_SAFE_INTEGER)
      await assert.rejects(a.counter('/hits').add(), RangeError)
      await a.create('/text', 'none')
      await rejectsWith('COORD_BAD_DATA', a.counter('/text').add())
    })
  })

  describe('the name service', () => {
    it('binds, rebinds, resolves and watches names', async () => {
      await using stage = await open({ size: 3, seed: 7 })
      const [a, b] = stage.clients
      const names = a.names('/names')
      await names.bind('ledger', '/ledgers/7')
      await names.bind('ledger', '/ledgers/7')
      await rejectsWith('COORD_NODE_EXISTS', names.bind('ledger', '/ledgers/8'))
      await b.sync()
      const watched = await stage.until(b.names('/names').watch('ledger'))
      const changes: unknown[] = []
      watched.on('change', (target, previous) => changes.push([previous, target]))
      assert.equal(watched.target, '/ledgers/7')
      await rejectsWith('COORD_BAD_VERSION', names.rebind('ledger', '/ledgers/9', { from: '/ledgers/8' }))
      await names.rebind('ledger', '/ledgers/9', { from: '/ledgers/7' })
      await stage.within(10, () => assert.equal(watched.target, '/ledgers/9'))
      // `from` is compared with the target at the time of the write, not of the read.
      const { session } = a.recipeContext()
      const original = session.getData.bind(session)
      let isFirst = true
      session.getData = (async (...given: Parameters<typeof original>) => {
        const read = await original(...given)
        if (isFirst) {
          isFirst = false
          await names.unbind('ledger')
          await names.bind('ledger', '/ledgers/9')
        }
        return read
      }) as typeof session.getData
      await names.rebind('ledger', '/ledgers/10', { from: '/ledgers/9' })
      isFirst = true
      await rejectsWith('COORD_BAD_VERSION', names.rebind('ledger', '/ledgers/11', { from: '/ledgers/10' }))
      session.getData = original as typeof session.getData
      assert.equal(await names.resolve('ledger'), '/ledgers/9')
      // Without the sync, the watcher could still have this target from the first rebind.
      await stage.until(b.sync())
      await stage.within(10, () => assert.equal(watched.target, '/ledgers/9'))
      await names.unbind('ledger')
      await names.unbind('ledger')
      await stage.within(10, () =>
        assert.deepEqual(
          [changes[0], changes.at(-1)],
          [
            ['/ledgers/7', '/ledgers/9'],
            ['/ledgers/9', undefined],
          ],
        ),
      )
      assert.equal(await names.resolve('ledger'), undefined)
      await rejectsWith('COORD_NO_NODE', names.rebind('ledger', '/x'))
      await assert.rejects(names.bind('.ids', '/x'), TypeError)
      await watched.close()
    })

    it('generates unique ids from reserved blocks, so that most ids need no write', async () => {
      await using stage = await open({ size: 3, seed: 8 })
      const sources = stage.clients.map((coord) => coord.names('/names').ids({ block: 10 }))
      const ids = await stage.until(
        Promise.all(sources.flatMap((source) => Array.from({ length: 25 }, () => source.next()))),
      )
      assert.equal(new Set(ids).size, 75)
      assert.ok(
        ids.every((id) => id >= 1 && id <= 90),
        ids.join(),
      )
      // Nine blocks: the first reservation created the counter, and each later reservation updated it.
      await stage.until(stage.clients[0].sync())
      assert.ok(((await stage.clients[0].exists('/names/.ids'))?.version ?? 99) <= 8)
    })
  })
}
