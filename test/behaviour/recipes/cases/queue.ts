/** Test cases for queues, shared by all stages. */
import assert from 'node:assert/strict'
import { rejectsWith } from '../../../integration/sockets/fixture.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { observed, onCall } from '../fixture.ts'
import type { OpenStage } from '../stage.ts'
import { untilChildCount, untilReconnected } from './conditions.ts'

export function queueCases(open: OpenStage): void {
  const test = testWith(() => open({ size: 1, valueEncoding: 'json' }), 'clients')

  describe('a queue', () => {
    it('delivers each item once, in FIFO order', async () => {
      await using stage = await open({ size: 3, seed: 1, valueEncoding: 'json' })
      const [a, b] = stage.clients
      const queue = a.queue('/jobs')
      for (const value of ['one', 'two', 'three']) await queue.put(value)
      await b.sync()
      assert.equal(await b.queue('/jobs').size(), 3)
      const taken: unknown[] = []
      for (let count = 0; count < 3; count++) {
        const item = await stage.until(b.queue('/jobs').take())
        assert.equal(item.attempt, 1)
        taken.push(item.value)
        await item.done()
        await item.done()
        await item.release()
      }
      assert.deepEqual(taken, ['one', 'two', 'three'])
      assert.equal(await b.queue('/jobs').tryTake(), undefined)
      assert.equal(await b.queue('/jobs').size(), 0)
    })

    it("redelivers a dead consumer's item with a higher attempt number and fencing token", async () => {
      await using stage = await open(
        { size: 3, seed: 2, valueEncoding: 'json', sessionTimeoutMs: 4_000 },
        { expiringClient: 1 },
      )
      const [a, b, c] = stage.clients
      await a.queue('/jobs').put('work')
      await b.sync()
      const first = await stage.until(b.queue('/jobs').take())
      const waiting = c.queue('/jobs').take()
      stage.cutOff(b)
      const second = await stage.until(waiting)
      assert.deepEqual([second.value, second.attempt, first.held, first.signal.aborted], ['work', 2, false, true])
      assert.ok(second.token > first.token)
      stage.heal()
      await untilReconnected(stage, b, 5_000)
      await rejectsWith('COORD_LOCK_LOST', first.done())
      assert.throws(() => first.assertHeld(), { code: 'COORD_LOCK_LOST' })
      await second.done()
    })

    test('redelivers an item that is released or disposed of', async (stage, [a]) => {
      const queue = a.queue('/jobs')
      await queue.put('work')
      await (await queue.take()).release()
      {
        await using item = await queue.take()
        assert.equal(item.attempt, 2)
      }
      const third = await queue.take()
      assert.equal(third.attempt, 3)
      assert.ok(third.held)
      await third.done()
      await untilChildCount(stage, a, '/jobs/taken', 0, 0)
    })

    it('wakes only one of many waiting consumers when an item is added', async () => {
      await using stage = await open({ size: 1, seed: 3, valueEncoding: 'json' })
      const [a] = stage.clients
      const consumers = Array.from({ length: 50 }, () => a.queue('/jobs').take())
      await stage.within(100, async () => assert.equal((await a.exists('/jobs/line'))?.numChildren, 50))
      // Every woken consumer lists the items, so the number of listings measures the wake-ups.
      let listings = 0
      onCall(
        a.recipeContext().session,
        'getChildren',
        (path: string) => (listings += path.endsWith('/jobs/items') ? 1 : 0),
      )
      await a.queue('/jobs').put('work')
      const first = await stage.until(Promise.race(consumers))
      await stage.quiet(100)
      assert.equal(first.value, 'work')
      // Only the consumer that took the item and its successor in the wait queue may list.
      assert.ok(listings <= 4, `${listings} listings for one put with 50 waiters`)
      for (let count = 1; count < 50; count++) await a.queue('/jobs').put(count)
      const all = await stage.until(Promise.all(consumers))
      assert.equal(new Set(all.map(({ value }) => value)).size, 50)
      // The empty container may already have been deleted.
      await stage.within(0, async () => assert.equal((await a.exists('/jobs/line'))?.numChildren ?? 0, 0))
    })

    it("cleans up the consumer's nodes no matter when take() is aborted", async () => {
      await using stage = await open({
        size: 3,
        seed: 4,
        valueEncoding: 'json',
        networkDelayMs: { min: 5, max: 20 },
      })
      const [a, b] = stage.clients
      await stage.until(a.queue('/jobs').put('work'))
      await stage.until(b.sync())
      // Create the parent nodes first, so that the aborts hit the claim itself.
      const earlier = await stage.until(b.queue('/jobs').take())
      await stage.until(earlier.release())
      for (let ms = 0; ms < 150; ms += 7) {
        const abort = new AbortController()
        const taking = b.queue('/jobs').take({ signal: abort.signal })
        await stage.quiet(ms)
        abort.abort(new Error('enough'))
        const item = await stage.until(taking.catch((error: Error) => assert.equal(error.name, 'AbortError')))
        if (item !== undefined) await stage.until(item.release())
        await stage.within(500, async () => {
          assert.equal((await b.exists('/jobs/taken'))?.numChildren ?? 0, 0, `after ${ms} ms`)
          assert.equal((await b.exists('/jobs/line'))?.numChildren ?? 0, 0)
        })
      }
      const item = await stage.until(b.queue('/jobs').take())
      assert.equal(item.value, 'work')
    })

    test('delivers an undecodable item, so that it can be discarded', async (_, [a]) => {
      await a.namespace('/', { valueEncoding: 'utf8' }).queue('/jobs').put('no json')
      const item = await a.queue('/jobs').take()
      assert.throws(() => item.value, { code: 'COORD_BAD_DATA' })
      await item.done()
      assert.equal(await a.queue('/jobs').size(), 0)
    })

    test('ignores nodes under its path that are not queue items', async (stage, [a]) => {
      for (const folder of ['items', 'taken', 'line', 'delayed'])
        for (const name of ['a note', `${folder}-0000000000`])
          await a.create(`/jobs/${folder}/${name}`, folder, { parents: true })
      for (const queue of [a.queue('/jobs'), a.priorityQueue('/jobs')]) {
        assert.deepEqual([await queue.size(), await queue.tryTake()], [0, undefined])
        await queue.put('work')
        const later = await queue.put('later', { delayMs: 60_000 })
        assert.equal(await queue.size(), 2)
        const item = await stage.until(queue.take())
        assert.equal(item.value, 'work')
        await item.done()
        await queue.remove(later)
      }
    })

    test('lets a namespaced consumer make a write conditional on still holding an item (ifHeld)', async (stage) => {
      const orders = stage.clients[0].namespace<number>('/orders')
      await orders.queue('/jobs').put(7)
      const item = await orders.queue('/jobs').take()
      await orders.multi([{ type: 'create', path: '/result', data: 1 }], { ifHeld: item })
      await item.done()
      await rejectsWith('COORD_LOCK_LOST', orders.multi([{ type: 'delete', path: '/result' }], { ifHeld: item }))
    })

    test('delivers the lowest priority number first, and FIFO within a priority', async (stage) => {
      const queue = stage.clients[0].priorityQueue('/jobs')
      for (const [value, priority] of [
        ['d', 10],
        ['b', 2],
        ['c', 2],
        ['a', 0],
      ] as const)
        await queue.put(value, { priority })
      const values: unknown[] = []
      for (let count = 0; count < 4; count++) {
        const item = await queue.take()
        values.push(item.value)
        await item.done()
        if (count === 1) await queue.put('urgent')
      }
      assert.deepEqual(values, ['a', 'b', 'urgent', 'c'])
      await assert.rejects(queue.put('x', { priority: -1 }), RangeError)
      await assert.rejects(stage.clients[0].queue('/q').put('x', { priority: 1 }), TypeError)
    })
  })

  describe('a synchronous queue', () => {
    it('delivers each value of busy producers once, and leaves no node behind', async () => {
      await using stage = await open({ size: 3, seed: 5, valueEncoding: 'json' })
      const [a, b, c] = stage.clients
      const values = Array.from({ length: 24 }, (_, index) => index)
      const [left, taken] = [[...values], [] as number[]]
      const from = a.synchronousQueue('/hand')
      const produce = async (): Promise<void> => {
        while (left.length > 0) await from.put(left.shift())
      }
      const consume = async (client: typeof b): Promise<void> => {
        for (let count = 0; count < 6; count += 1) taken.push((await client.synchronousQueue('/hand').take()) as number)
      }
      await stage.until(Promise.all([produce(), produce(), produce(), ...[b, b, c, c].map(consume)]))
      assert.deepEqual(
        taken.toSorted((x, y) => x - y),
        values,
      )
      // A write follows the deletions of the receipts.
      await stage.until(a.create('/done'))
      for (const folder of ['offers', 'receipts', 'line'])
        assert.equal((await stage.until(a.exists(`/hand/${folder}`)))?.numChildren ?? 0, 0, folder)
    })

    it('resolves put() only after a consumer has taken the value', async () => {
      await using stage = await open({ size: 3, seed: 5, valueEncoding: 'json' })
      const [a, b] = stage.clients
      const putting = observed(a.synchronousQueue('/hand').put('value'))
      await stage.quiet(5_000)
      assert.equal(putting.isDone, false)
      assert.equal(await stage.until(b.synchronousQueue('/hand').take()), 'value')
      await stage.until(putting)
      const taking = b.synchronousQueue('/hand').take()
      await stage.quiet(100)
      await stage.until(a.synchronousQueue('/hand').put('next'))
      assert.equal(await stage.until(taking), 'next')
    })

    it('withdraws the pending value of a producer that aborted or died', async () => {
      await using stage = await open(
        { size: 3, seed: 6, valueEncoding: 'json', sessionTimeoutMs: 4_000 },
        { expiringClient: 1 },
      )
      const [a, b, c] = stage.clients
      const abort = new AbortController()
      const given = a.synchronousQueue('/hand').put('given up', { signal: abort.signal })
      const lost = b.synchronousQueue('/hand').put('lost')
      await stage.within(100, async () => {
        await c.sync()
        assert.equal((await c.exists('/hand/offers'))?.numChildren, 2)
      })
      abort.abort()
      await assert.rejects(given, { name: 'AbortError' })
      stage.cutOff(b)
      await stage.until(rejectsWith('COORD_CONNECTION_LOSS', lost))
      // The container of the offers is deleted some time after its last child.
      await stage.within(30_000, async () => assert.equal((await c.exists('/hand/offers'))?.numChildren ?? 0, 0))
    })
  })
}
