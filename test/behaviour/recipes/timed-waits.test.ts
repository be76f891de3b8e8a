/** What a call leaves behind when its `timeoutMs` elapses. bounded-calls.test.ts checks which calls accept the option. */
import assert from 'node:assert/strict'
import type { Client, CoordError } from '../../../lib/index.ts'
import type { WaitOptions } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const options = { size: 1, seed: 1, valueEncoding: 'json' } as const
const timeout = { code: 'COORD_TIMEOUT' }
const nothing = () => {}

/** Each prepares a call that must wait, and a function that ends the reason. */
const situations: Record<
  string,
  (client: Client) => Promise<[(limit: WaitOptions) => Promise<unknown>, () => Promise<unknown>]>
> = {
  'queue.take': async (client) => [(limit) => client.queue('/a').take(limit), () => client.queue('/a').put(1)],
  'synchronousQueue.take': async (client) => {
    const queue = client.synchronousQueue('/a')
    return [(limit) => queue.take(limit), () => queue.put(1)]
  },
  'rateLimit.take': async (client) => {
    const permits = client.rateLimit('a', { limit: 1, perMs: 3_600_000 })
    await permits.take()
    return [(limit) => permits.take('all', limit), () => permits.reset()]
  },
  'barrier.wait': async (client) => {
    await client.barrier('/a').set()
    return [(limit) => client.barrier('/a').wait(limit), () => client.barrier('/a').remove()]
  },
  'doubleBarrier.enter': async (client) => {
    const barrier = client.doubleBarrier('/a', 2)
    return [(limit) => barrier.enter(limit), () => client.doubleBarrier('/a', 2).enter()]
  },
  'job.result': async (client) => {
    const job = await client.jobs('a').submit(1)
    return [(limit) => job.result(limit), () => client.jobs('a').work(nothing)]
  },
  'task.finished': async (client) => {
    const task = await client.workers('/a').submit(1)
    return [(limit) => task.finished(limit), () => client.workers('/a').work(nothing)]
  },
  runOnce: async (client) => {
    const lock = await client.lock('/once/a/lock')
    return [(limit) => client.runOnce('a', nothing, limit), () => lock.release()]
  },
  'watch.next': async (client) => {
    const watch = client.watch('/a')
    await watch.next()
    return [async (limit) => assert.equal((await watch.next(limit)).value?.type, 'created'), () => client.create('/a')]
  },
}

describe('timeoutMs', () => {
  for (const [name, prepare] of Object.entries(situations))
    it(`ends ${name}, which takes nothing, and succeeds with 0 once it need not wait`, async () => {
      await using ensemble = await createTestEnsemble(options)
      const [coord] = ensemble.coords
      const [wait, unblock] = await ensemble.until(prepare(coord))
      const ephemerals = await ensemble.until(coord.getEphemerals())
      await assert.rejects(wait({ timeoutMs: -1 }), RangeError)
      for (const timeoutMs of [2000, 0]) {
        const began = ensemble.now
        await ensemble.until(assert.rejects(wait({ timeoutMs }), timeout))
        assert.equal(Math.round((ensemble.now - began) / 500) * 500, timeoutMs)
        await ensemble.advance(500)
        assert.deepEqual(await ensemble.until(coord.getEphemerals()), ephemerals)
      }
      const unblocked = unblock()
      await ensemble.advance(3000)
      await ensemble.until(Promise.all([wait({ timeoutMs: 0 }), unblocked]))
    })

  it('does not limit the function of runOnce', async () => {
    await using ensemble = await createTestEnsemble(options)
    const ran = ensemble.coords[0].runOnce('a', () => ensemble.sleep(3000), { timeoutMs: 1000 })
    assert.equal(await ensemble.until(ran), true)
  })

  for (const side of ['put', 'take'])
    it(`fails both ends of a synchronous queue or neither, whenever it elapses in ${side}`, async () => {
      await using ensemble = await createTestEnsemble({ ...options, size: 3, networkDelayMs: 3 })
      const [a, b] = ensemble.coords
      const seen = new Set<string>()
      for (let ms = 1; ms < 100; ms += 3) {
        // The other side arrives while the timeout elapses.
        const begin = async (call: string, run: (timeoutMs: number) => Promise<unknown>): Promise<unknown> =>
          call === side ? run(ms) : ensemble.sleep(40).then(() => run(500))
        const put = begin('put', (timeoutMs) => a.synchronousQueue(`/${ms}`).put(1, { timeoutMs }))
        const take = begin('take', (timeoutMs) => b.synchronousQueue(`/${ms}`).take({ timeoutMs }))
        const ends = [put, take].map((call) =>
          call.then(
            () => 'done',
            ({ code }: CoordError) => code,
          ),
        )
        seen.add((await ensemble.until(Promise.all(ends))).join())
      }
      assert.deepEqual([...seen].sort(), ['COORD_TIMEOUT,COORD_TIMEOUT', 'done,done'])
    })

  it('reports an unknown outcome if a synchronous offer cannot be withdrawn', async () => {
    await using ensemble = await createTestEnsemble({ ...options, size: 3 })
    const [a, b, c] = ensemble.coords
    const put = a.synchronousQueue('/a').put(1, { timeoutMs: 2000 })
    await ensemble.advance(1000)
    ensemble.partition([a], [b, c])
    await ensemble.until(assert.rejects(put, { code: 'COORD_CONNECTION_LOSS' }), 2100)
  })
})

describe('a pending next() of a watch', () => {
  it('may reject before it is awaited', async () => {
    await using ensemble = await createTestEnsemble(options)
    const controller = new AbortController()
    const watch = ensemble.coords[0].watch('/a', { signal: controller.signal })
    await watch.next()
    const next = watch.next()
    await ensemble.advance(10)
    const unhandled: unknown[] = []
    const note = (reason: unknown) => unhandled.push(reason)
    process.on('unhandledRejection', note)
    controller.abort()
    await new Promise(setImmediate)
    process.off('unhandledRejection', note)
    assert.deepEqual(unhandled, [])
    await assert.rejects(next, { name: 'AbortError' })
  })
})
