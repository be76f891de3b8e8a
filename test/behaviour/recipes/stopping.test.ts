/** Graceful shutdown: a closing client lets running work finish and accepts no new work. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import type { Held } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'

type Job = (signal: AbortSignal) => Promise<void>
type Begin = (coord: Coord<unknown>, job: Job) => unknown

/** The ways to start a job that must not run in two processes at once. */
const works: Readonly<Record<string, Begin>> = {
  withLock: (coord, job) => coord.withLock('/lock', ({ signal }) => job(signal)),
  'withLock in a namespace': (coord, job) => coord.namespace('/a').withLock('/lock', ({ signal }) => job(signal)),
  singleton: (coord, job) => coord.singleton('migrate', ({ signal }) => job(signal)),
  schedule: (coord, job) => coord.schedule('report', { everyMs: 10_000 }, ({ signal }) => job(signal)),
  'a submitted task': (coord, job) => coord.workers('/tasks').work((_, { signal }) => job(signal)),
  'a task created by workers.partition()': (coord, job) =>
    coord.workers('/sources').work((_, { signal }) => job(signal)),
  'a taken queue item': async (coord, job) => {
    const item = await coord.queue('/items').take()
    await job(item.signal)
    await item.done()
  },
}

/** The kinds of work that are aborted immediately on close, because they usually run indefinitely. */
const endless: readonly string[] = ['singleton', 'schedule', 'a task created by workers.partition()']

/** Starts the same work at `a` and `b`, and closes `a` while the work is running there. */
async function closeDuring(begin: Begin, jobMs: number, timeoutMs?: number) {
  await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
  const [a, b, c] = ensemble.coords
  await ensemble.until(c.workers('/tasks').submit('once'))
  await ensemble.until(c.workers('/sources').partition({ x: 'for ever' }))
  await ensemble.until(c.queue('/items').put('one'))
  const jobs: { by: Coord<unknown>; begun: number; ended?: number; aborted?: number }[] = []
  const job =
    (by: Coord<unknown>): Job =>
    async (signal) => {
      const one: (typeof jobs)[number] = { by, begun: ensemble.now }
      jobs.push(one)
      signal.addEventListener('abort', () => (one.aborted = ensemble.now))
      await ensemble.sleep(jobMs)
      one.ended = ensemble.now
    }
  const start = (coord: Coord<unknown>): void => {
    void (async () => begin(coord, job(coord)))().catch(() => {})
  }
  start(a)
  while (jobs.length === 0) await ensemble.advance(100)
  start(b)
  await ensemble.advance(100)
  const closedAt = ensemble.now
  await ensemble.until(a.close({ timeoutMs }))
  const tookMs = ensemble.now - closedAt
  await ensemble.advance(20_000)
  const [first, ...others] = jobs
  assert.ok(first !== undefined && first.by === a)
  assert.ok(
    others.every(({ by }) => by === b),
    'the closing process begins nothing more',
  )
  return { first, next: others[0], closedAt, tookMs }
}

describe('graceful client shutdown @slow', () => {
  for (const [name, begin] of Object.entries(works)) {
    it(`lets running work finish before another process takes over: ${name}`, async () => {
      const { first, next, closedAt, tookMs } = await closeDuring(begin, 600)
      assert.ok(first.ended !== undefined && (next === undefined || next.begun >= first.ended), 'two at a time')
      assert.equal(first.aborted !== undefined && first.aborted < first.ended, endless.includes(name), 'told to stop')
      assert.ok(first.aborted === undefined || first.aborted >= closedAt)
      assert.ok(tookMs < 1000, `it took ${tookMs} ms`)
      // Completed items and tasks are not run again.
      assert.equal(next === undefined, ['a submitted task', 'a taken queue item'].includes(name))
    })

    it(`aborts and releases running work when the close timeout expires: ${name}`, async () => {
      const { first, next, closedAt, tookMs } = await closeDuring(begin, 15_000, 4000)
      assert.ok(
        first.aborted !== undefined && next !== undefined && first.aborted <= next.begun,
        'the signal comes first',
      )
      assert.ok(endless.includes(name) || first.aborted - closedAt >= 2000, `${first.aborted - closedAt} ms`)
      assert.ok(tookMs < 4001 && next.begun - closedAt <= 14_000, `${tookMs} ms, then ${next.begun - closedAt} ms`)
    })
  }

  it('keeps the client usable for running work, but rejects new work', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 2, valueEncoding: 'json' })
    const [a, b] = ensemble.coords
    await ensemble.until(a.queue('/items').put('one'))
    let hasBegun = false
    const working = a.withLock('/outer', async (lock) => {
      hasBegun = true
      await ensemble.sleep(500)
      await a.withLock('/inner', () => a.counter('/count').add(1))
      await a.queue('/next').put('more')
      await a.multi([{ type: 'create', path: '/done' }], { ifHeld: lock })
    })
    while (!hasBegun) await ensemble.advance(10)
    const waiting = rejectsWith('COORD_CLOSED', a.queue('/empty').take())
    const closing = a.close()
    await ensemble.until(Promise.all([waiting, rejectsWith('COORD_CLOSED', a.queue('/items').tryTake())]))
    assert.throws(() => a.elect('/leader', { onElected() {} }), { code: 'COORD_CLOSED' })
    assert.throws(() => a.schedule('tick', { everyMs: 1000 }, () => {}), { code: 'COORD_CLOSED' })
    await rejectsWith(
      'COORD_CLOSED',
      a.workers('/tasks').work(() => {}),
    )
    await ensemble.until(Promise.all([working, closing]))
    assert.equal(a.state, 'closed')
    await ensemble.until(b.sync())
    assert.ok((await b.exists('/done')) !== undefined)
    assert.equal(await ensemble.until(b.queue('/next').size()), 1)
  })

  it('completes immediately if no work is running, or if a second close() call forces it', async () => {
    await using ensemble = await createTestEnsemble({ size: 2, seed: 3 })
    const [a, b] = ensemble.coords
    const lock: Held = await ensemble.until(a.lock('/lock'))
    void a.close()
    assert.deepEqual([a.state, lock.held], ['closed', false])
    const begun = ensemble.now
    b.singleton('stubborn', () => new Promise(() => {}))
    await ensemble.advance(100)
    const closing = b.close({ timeoutMs: 60_000 })
    assert.equal(b.state, 'connected')
    void b.close({ timeoutMs: 0 })
    await ensemble.until(closing)
    assert.ok(ensemble.now - begun < 1000, `${ensemble.now - begun} ms`)
  })
})
