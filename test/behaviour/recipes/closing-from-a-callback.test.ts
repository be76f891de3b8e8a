/** A job, a task or a schedule run closes the handle that runs it. */
import assert from 'node:assert/strict'
import type { Client, Coord } from '../../../lib/index.ts'
import { jobs, lock, schedule } from '../../../lib/recipes/index.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'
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
  'its coord inside withLock': (_, __, coord) =>
    assert.rejects(
      coord.withLock('/lock', () => coord.close()),
      { code: 'COORD_LOCK_LOST' },
    ),
}

describe('closing from a callback @slow', () => {
  let warnings: ReturnType<typeof capturedWarnings>
  beforeEach(() => (warnings = capturedWarnings()))
  afterEach(() => warnings[Symbol.dispose]())

  for (const [recipe, start] of Object.entries(recipes))
    for (const [target, close] of Object.entries(closers).slice(0, recipe === 'job' ? undefined : 3)) {
      /** Runs `callback` once in the first process, and returns the number of runs that the second one gets. */
      const runOnce = async (
        ensemble: TestEnsemble<3, unknown>,
        callback: (closeOwn: () => Promise<void>, signal: AbortSignal) => Promise<void>,
      ): Promise<number> => {
        const [coord, other] = ensemble.coords
        const [own, others] = [coord.namespace('/app'), other.namespace('/app')]
        await ensemble.until(Promise.all([others.jobs('mails').submit(1), others.workers('/tasks').submit(1)]))
        let [runs, laterRuns] = [0, 0]
        const started = start(own, async (signal) => {
          runs += 1
          await ensemble.sleep(500)
          await callback(() => close(handle, own, coord), signal)
        })
        const handle: Handle = await ensemble.until(Promise.resolve(started))
        await ensemble.advance(200)
        await ensemble.until(Promise.resolve(start(others, async () => void laterRuns++)))
        await ensemble.advance(45_000)
        assert.equal(runs, 1)
        assert.equal(coord.state === 'closed', target.includes('coord'))
        return laterRuns
      }

      test(`a ${recipe} that awaits the close() of ${target} is resumed, and another process takes over`, async (ensemble) => {
        let isResumed = false
        const laterRuns = await runOnce(ensemble, async (closeOwn) => {
          await closeOwn()
          isResumed = true
        })
        assert.ok(isResumed)
        assert.ok(laterRuns > 0)
        if (recipe === 'job' || recipe === 'task') assert.match(warnings.messages.join(), /is still running although/)
      })

      if (target.includes('withLock')) continue
      test(`the close() of ${target} waits for the ${recipe} that has called it to obey its signal`, async (ensemble) => {
        const order: string[] = []
        await runOnce(ensemble, async (closeOwn, signal) => {
          void closeOwn().then(() => order.push('closed'))
          while (!signal.aborted) await ensemble.sleep(10)
          await ensemble.sleep(200)
          order.push('returned')
        })
        assert.deepEqual(order, ['returned', 'closed'])
        assert.doesNotMatch(warnings.messages.join(), /still|waited/)
      })
    }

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

  test('a job closes its own session, and returns', async (ensemble) => {
    const [coord] = ensemble.coords
    const session = await ensemble.until(coord.openSession())
    const job = await ensemble.until(coord.jobs('mails').submit(1))
    await ensemble.until(
      jobs(session, 'mails').work(() => {
        void session.close()
        return 'sent'
      }),
    )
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

  test('a job that exits after the close() of its coord leaves no lock behind', async (ensemble) => {
    const [coord, other] = ensemble.coords
    await ensemble.until(coord.lock('/ledger'))
    await ensemble.until(other.jobs('mails').submit(1))
    await ensemble.until(
      new Promise((resolve) => {
        void coord.jobs('mails').work(async () => {
          void coord.close().then(() => resolve(ensemble.crash(coord, { silently: true })))
          await ensemble.sleep(5000)
        })
      }),
    )
    await ensemble.advance(500)
    assert.ok(await ensemble.until(other.tryLock('/ledger')))
  })

  test('every lock stays until the job that has called close() has returned', async (ensemble) => {
    const [coord, other] = ensemble.coords
    const session = await ensemble.until(coord.openSession())
    const taken = [coord.lock('/a'), coord.namespace('/b').lock('/c'), lock(session, '/d')]
    const locks = await ensemble.until(Promise.all([...taken, coord.semaphore('/e', 1).acquire()]))
    await ensemble.until(
      coord.jobs('mails').work(async () => {
        void coord.close()
        await ensemble.sleep(1700)
        return locks.map(({ held }) => held)
      }),
    )
    const job = await ensemble.until(other.jobs('mails').submit(1))
    assert.deepEqual(await ensemble.until(job.result()), [true, true, true, true])
  })

  for (const caller of ['the run', 'other code'])
    test(`runs do not overlap if ${caller} closes a schedule during a batch of 50 s`, async (ensemble) => {
      const order: string[] = []
      const close = (): void => void first.close().then(() => order.push('closed'))
      const first = ensemble.coords[0].schedule('report', { everyMs: 5000 }, async () => {
        if (caller === 'the run') close()
        await ensemble.sleep(50_000)
        order.push('returned')
      })
      await ensemble.until(new Promise((resolve) => first.once('fired', resolve)))
      if (caller !== 'the run') close()
      ensemble.coords[1].schedule('report', { everyMs: 5000 }, () => order.push('next'))
      await ensemble.advance(60_000)
      const expected = caller === 'the run' ? ['closed', 'returned', 'next'] : ['returned', 'closed', 'next']
      assert.deepEqual(order.slice(0, 3), expected)
      assert.equal(/has waited/.test(warnings.messages.join()), caller === 'the run')
    })

  test('a running job leaves process.emit and the listeners of process alone', async (ensemble) => {
    const events = ['uncaughtExceptionMonitor', 'uncaughtException', 'unhandledRejection']
    const inspect = (): unknown[] => [
      Object.hasOwn(process, 'emit'),
      ...events.map((name) => process.listenerCount(name)),
    ]
    const before = inspect()
    const mails = ensemble.coords[0].jobs('mails')
    await ensemble.until(mails.work(inspect))
    const job = await ensemble.until(mails.submit(1))
    assert.deepEqual(await ensemble.until(job.result()), before)
    assert.deepEqual(before.slice(0, 2), [false, 0])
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

  test('an outside caller still waits for a run that has begun to close its namespace', async (ensemble) => {
    const namespace = ensemble.coords[0].namespace('/app')
    const session = await ensemble.until(namespace.openSession())
    let hasReturned = false
    const report = schedule(session, 'report', { everyMs: 5000 }, async () => {
      void namespace.close()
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
