/** A job, a task or a schedule run closes the handle that runs it. */
import assert from 'node:assert/strict'
import type { Client, Coord } from '../../../lib/index.ts'
import { jobs, schedule } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { capturedWarnings } from '../../support/system-faults.ts'
import { testWith } from '../../support/with-fixture.ts'

const test = testWith(() => createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' }))

type Callback = (signal: AbortSignal) => Promise<void>
interface Handle {
  close(): Promise<void>
}

/** Each function starts a handle that calls `callback`. The work for one call has been submitted before. */
const recipes: Record<string, (client: Client<unknown>, callback: Callback) => Handle | Promise<Handle>> = {
  job: (client, callback) => client.jobs('mails').work((_, { signal }) => callback(signal)),
  step: (client, callback) => client.jobs('mails').work((_, run) => run.step('send', ({ signal }) => callback(signal))),
  task: (client, callback) => client.workers('/tasks').work((_, { signal }) => callback(signal)),
  'schedule run': (client, callback) => client.schedule('report', { everyMs: 5000 }, ({ signal }) => callback(signal)),
}

const closers: Record<string, (handle: Handle, namespace: Client<unknown>, coord: Coord<unknown>) => Promise<void>> = {
  'its handle': (handle) => handle.close(),
  'its namespace': (_, namespace) => namespace.close(),
  'its coord': (_, __, coord) => coord.close(),
  'its coord with leave()': (_, __, coord) => coord.leave(),
  'its coord with a short timeout': (_, __, coord) => coord.close({ timeoutMs: 1000 }),
  'its coord inside withLock': (_, __, coord) => coord.withLock('/lock', () => coord.close()),
}

describe('closing from a callback @slow', () => {
  let warnings: ReturnType<typeof capturedWarnings>
  beforeEach(() => (warnings = capturedWarnings()))
  afterEach(() => warnings[Symbol.dispose]())

  for (const [recipe, start] of Object.entries(recipes))
    for (const [target, close] of Object.entries(closers).slice(0, recipe === 'job' ? undefined : 3))
      test(`a ${recipe} awaits the close() of ${target}, and is not repeated`, async (ensemble) => {
        const [coord, other] = ensemble.coords
        const [own, others] = [coord.namespace('/app'), other.namespace('/app')]
        await ensemble.until(Promise.all([others.jobs('mails').submit(1), others.workers('/tasks').submit(1)]))
        let [waitedMs, runs, laterRuns] = [Number.NaN, 0, 0]
        const handle: Handle = await ensemble.until(
          Promise.resolve(
            start(own, async () => {
              runs += 1
              await ensemble.sleep(500)
              const began = ensemble.now
              await close(handle, own, coord)
              waitedMs = ensemble.now - began
              await ensemble.sleep(100)
            }),
          ),
        )
        await ensemble.advance(200)
        await ensemble.until(Promise.resolve(start(others, async () => void laterRuns++)))
        await ensemble.advance(40_000)
        const hasLimit = target.includes('coord') || (target === 'its handle' && recipe !== 'schedule run')
        assert.ok(waitedMs < (hasLimit ? 1600 : 10_100), `${waitedMs}`)
        assert.deepEqual([runs, laterRuns > 0], [1, recipe === 'schedule run'])
        assert.equal(coord.state === 'closed', target.includes('coord'))
        assert.doesNotMatch(warnings.messages.join(), /still|waited/)
      })

  for (const [recipe, start] of Object.entries(recipes).slice(0, 3))
    for (const [target, close] of Object.entries(closers).slice(1, 4))
      test(`a ${recipe} that outlasts the close() of ${target} is repeated, not recorded as done`, async (ensemble) => {
        const [coord, other] = ensemble.coords
        const [own, others] = [coord.namespace('/app'), other.namespace('/app')]
        await ensemble.until(Promise.all([others.jobs('mails').submit(1), others.workers('/tasks').submit(1)]))
        const handle: Handle = await ensemble.until(
          Promise.resolve(
            start(own, async () => {
              await ensemble.sleep(500)
              void close(handle, own, coord)
              await new Promise(() => {})
            }),
          ),
        )
        await ensemble.advance(200)
        let laterRuns = 0
        await ensemble.until(Promise.resolve(start(others, async () => void laterRuns++)))
        await ensemble.advance(5000)
        assert.equal(laterRuns, 1)
      })

  test('a job awaits the close() of its own session', async (ensemble) => {
    const [coord] = ensemble.coords
    const session = await ensemble.until(coord.openSession())
    const job = await ensemble.until(coord.jobs('mails').submit(1))
    await ensemble.until(jobs(session, 'mails').work(() => session.close().then(() => 'sent')))
    assert.equal(await ensemble.until(job.result()), 'sent')
  })

  for (const target of ['worker', 'coord'] as const)
    test(`the close() of a ${target} gives a job that does not await it the whole grace period`, async (ensemble) => {
      const [coord] = ensemble.coords
      const order: string[] = []
      const close = (): Promise<void> => (target === 'worker' ? worker.close() : coord.close({ timeoutMs: 30_000 }))
      const worker: Handle = await ensemble.until(
        coord.jobs('mails').work(
          async () => {
            void close().then(() => order.push(`closed in the state ${coord.state}`))
            await ensemble.sleep(15_000)
            order.push('returned')
          },
          { graceMs: 20_000 },
        ),
      )
      await ensemble.until(ensemble.coords[1].jobs('mails').submit(1))
      await ensemble.advance(20_000)
      assert.deepEqual(order, ['returned', `closed in the state ${target === 'worker' ? 'connected' : 'closed'}`])
    })

  test('a job that does not await the close() of its coord has almost the whole timeout', async (ensemble) => {
    const [coord, other] = ensemble.coords
    const order: string[] = []
    await ensemble.until(
      coord.jobs('mails').work(async () => {
        void coord.close({ timeoutMs: 10_000 }).then(() => order.push('closed'))
        await ensemble.sleep(8000)
        order.push('returned')
        return 'sent'
      }),
    )
    const job = await ensemble.until(other.jobs('mails').submit(1))
    assert.equal(await ensemble.until(job.result()), 'sent')
    await ensemble.advance(2000)
    assert.deepEqual(order, ['returned', 'closed'])
  })

  test('a schedule run that does not await close() has seconds to stop', async (ensemble) => {
    const order: string[] = []
    const report = ensemble.coords[0].schedule('report', { everyMs: 5000 }, async () => {
      void report.close().then(() => order.push('closed'))
      await ensemble.sleep(9000)
      order.push('returned')
    })
    await ensemble.advance(20_000)
    assert.deepEqual(order, ['returned', 'closed'])
  })

  test('callers wait for the other jobs but not for each other, and then get their own grace period', async (ensemble) => {
    const [coord] = ensemble.coords
    const mails = coord.jobs<string, string>('mails')
    const order: string[] = []
    const worker: Handle = await ensemble.until(
      mails.work(
        async (kind, { signal }) => {
          await ensemble.sleep(200)
          if (kind === 'slow') await ensemble.sleep(4000)
          else {
            await worker.close()
            order.push('resumed')
            await ensemble.sleep(kind === 'endless' ? 3000 : 1200)
          }
          order.push(`${kind} ${signal.aborted ? 'aborted' : 'done'}`)
          return kind
        },
        { capacity: 3 },
      ),
    )
    const [quick] = await ensemble.until(Promise.all(['quick', 'endless', 'slow'].map((kind) => mails.submit(kind))))
    await ensemble.advance(1000)
    await ensemble.until(worker.close())
    assert.deepEqual(order, ['slow aborted', 'resumed', 'resumed', 'quick done', 'endless aborted'])
    assert.equal(await ensemble.until(quick?.result() ?? Promise.resolve('')), 'quick')
  })

  test('a timer of a finished run waits like any other caller', async (ensemble) => {
    const [coord] = ensemble.coords
    const order: string[] = []
    const report = coord.schedule('report', { everyMs: 5000 }, async () => {
      if (order.push('run') === 1) void ensemble.sleep(6000).then(() => report.close().then(() => order.push('closed')))
      else await ensemble.sleep(4000).then(() => order.push('returned'))
    })
    await ensemble.advance(20_000)
    assert.deepEqual(order, ['run', 'run', 'returned', 'closed'])
  })

  test('a run awaits the close() of a namespace that is already closing', async (ensemble) => {
    const namespace = ensemble.coords[0].namespace('/app')
    let hasReturned = false
    const report = namespace.schedule('report', { everyMs: 5000 }, async () => {
      await ensemble.sleep(3000)
      await namespace.close()
      hasReturned = true
    })
    await ensemble.until(new Promise((resolve) => report.once('fired', resolve)))
    await ensemble.until(namespace.close())
    assert.ok(hasReturned)
  })

  test('an outside caller still waits for a run that has begun to close its namespace', async (ensemble) => {
    const namespace = ensemble.coords[0].namespace('/app')
    const session = await ensemble.until(namespace.openSession())
    let hasReturned = false
    const report = schedule(session, 'report', { everyMs: 5000 }, async () => {
      await namespace.close()
      await ensemble.sleep(5000)
      hasReturned = true
    })
    await ensemble.until(new Promise((resolve) => report.once('fired', resolve)))
    await ensemble.until(namespace.close())
    assert.ok(hasReturned)
  })

  for (const target of ['singleton', 'namespace'] as const)
    test(`a singleton that awaits the close() of its ${target} causes a warning after ten seconds`, async (ensemble) => {
      const namespace = ensemble.coords[0].namespace('/app')
      let giveUp = (): void => {}
      const singleton: Handle = namespace.singleton('mailer', async () => {
        const closed = (target === 'singleton' ? singleton : namespace).close()
        await Promise.race([closed, new Promise<void>((resolve) => (giveUp = resolve))])
      })
      await ensemble.advance(9000)
      assert.doesNotMatch(warnings.messages.join(), /has waited/)
      await ensemble.advance(4000)
      assert.match(warnings.messages.join(), /mailer for 10 s, and close\(\) cannot finish until its callback returns/)
      giveUp()
    })
})
