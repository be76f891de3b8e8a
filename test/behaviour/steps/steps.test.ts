/** Durable steps through the public API. `MEMBER=remote` and `MEMBER=thread` run the tests in the other deployment modes. */
import assert from 'node:assert/strict'
import { type Coord, CREATOR_ALL_ACL } from '../../../lib/index.ts'
import type { Job, JobRun, Jobs, JobWorkOptions } from '../../../lib/recipes/index.ts'
import { withCrashes } from '../../../lib/testing/index.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const day = 86_400_000
const open = () => createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json', durable: true })
const test = testWith(open, 'coords')
type Ensemble = Awaited<ReturnType<typeof open>>
type JobFunction = (value: unknown, run: JobRun) => unknown

async function work(ensemble: Ensemble, jobs: Jobs<unknown>, fn: JobFunction, options: JobWorkOptions = {}) {
  const worker = await ensemble.until(jobs.work(fn, options))
  worker.on('failed', () => {})
  return worker
}

/** Starts a worker, submits the job `x`, and lets the job run for 100 ms. */
async function start(ensemble: Ensemble, jobs: Jobs<unknown>, fn: JobFunction, options?: JobWorkOptions): Promise<Job> {
  await work(ensemble, jobs, fn, options)
  const job = await ensemble.until(jobs.submit('value', { id: 'x', keptMs: 100 * day }))
  await ensemble.advance(100)
  return job
}

const timeline = async (ensemble: Ensemble, job: Job): Promise<string[]> =>
  (await ensemble.until(job.steps())).map(({ kind, name, state }) => `${kind} ${name}: ${state}`)

const historiesIn = async (ensemble: Ensemble, coord: Coord<unknown>, queue = 'orders'): Promise<number> =>
  (await ensemble.until(coord.exists(`/jobs/${queue}/steps`)))?.numChildren ?? 0

function decline(): never {
  throw new Error('declined')
}

describe('a job with steps', () => {
  test('runs each step only once, even though it suspends for an event, a child job and a three-day sleep @slow', async (ensemble, [
    a,
    b,
  ]) => {
    const calls: string[] = []
    const parcels = a.jobs<string, number>('parcels')
    await ensemble.until(b.jobs<string, number>('parcels').work((item) => item.length))
    const job = await start(ensemble, a.jobs('orders'), async (_, run) => {
      const charge: number = await run.step('charge', () => calls.push('charge'))
      const approval = await run.waitFor<string>('approval', { timeoutMs: 7 * day })
      const weight: number = await run.child('ship', parcels, 'book')
      await run.sleep('before the survey', 3 * day)
      await run.step('survey', () => calls.push('survey'))
      return [charge, approval, weight]
    })
    assert.deepEqual(await timeline(ensemble, job), ['step charge: done', 'event approval: waiting'])
    assert.deepEqual(await ensemble.until(a.jobs('orders').counts()), { waiting: 1, running: 0, failed: 0 })
    assert.equal(await ensemble.until(b.jobs('orders').job('x').send('approval', 'finance')), true)
    assert.equal(await ensemble.until(job.send('approval', 'again')), false)
    await ensemble.advance(100)
    await ensemble.skip(3 * day - 1000)
    assert.deepEqual((await timeline(ensemble, job)).slice(2), ['child ship: done', 'sleep before the survey: waiting'])
    assert.deepEqual(await ensemble.until(job.result(), 2000), [1, 'finance', 4])
    assert.deepEqual(calls, ['charge', 'survey'])
    assert.deepEqual([await historiesIn(ensemble, a), await historiesIn(ensemble, a, 'parcels')], [0, 0])
    await ensemble.until(rejectsWith('COORD_NO_NODE', job.send('approval')))
  })

  test('buffers events that are sent before waitFor() is called, and delivers them in order @slow', async (ensemble, [
    a,
  ]) => {
    const job = await ensemble.until(a.jobs('orders').submit('value'))
    for (const name of ['second', 'first']) await ensemble.until(job.send(name, name))
    await work(ensemble, a.jobs('orders'), async (_, run) => {
      await run.step('prepare', () => {})
      return Promise.race([run.waitFor('first'), run.waitFor('second')])
    })
    assert.equal(await ensemble.until(job.result()), 'second')
  })

  test('reports a waitFor() step as done if the event arrived just before the step was recorded', async (ensemble, [
    a,
  ]) => {
    const job = await start(ensemble, a.jobs('orders'), async (_, run) => {
      await a.jobs('orders').job('x').send('approval')
      await run.waitFor('approval')
      await run.waitFor('end')
    })
    assert.deepEqual(await timeline(ensemble, job), ['event approval: done', 'event end: waiting'])
  })

  test('does not accept an event that is sent after waitFor() has timed out', async (ensemble, [a]) => {
    const job = await start(ensemble, a.jobs('orders'), async (_, run) => [
      (await run.waitFor('approval', { timeoutMs: 10 })) ?? 'timeout',
      await run.waitFor('end'),
    ])
    assert.equal(await ensemble.until(job.send('approval', 'late')), false)
    assert.deepEqual(await timeline(ensemble, job), ['event approval: timedOut', 'event end: waiting'])
    await ensemble.until(job.send('end', 1))
    assert.deepEqual(await ensemble.until(job.result()), ['timeout', 1])
  })

  test('resolves sleep() and waitFor() while another step is still running', async (ensemble, [a]) => {
    const winners: unknown[] = []
    const job = await start(ensemble, a.jobs('orders'), async (_, run) => {
      const slow = run.step('slow', () => ensemble.sleep(5000))
      winners.push(await Promise.race([slow, run.sleep('nap', 50).then(() => 'nap')]))
      winners.push(await Promise.race([slow, run.waitFor('stop')]))
    })
    await ensemble.until(job.send('stop', 'stop'))
    await ensemble.advance(100)
    assert.deepEqual(winners, ['nap', 'stop'])
  })

  test('sleeps for the requested duration even if the wall clocks jump forward', async (ensemble, coords) => {
    const job = await start(ensemble, coords[0].jobs('orders'), (_, run) =>
      Promise.all([run.sleep('nap', 10_000), run.waitFor('go')]).then(() => ensemble.now),
    )
    const startedAt = ensemble.now - 100
    for (const coord of coords) ensemble.jumpWallClock(coord, day)
    await ensemble.until(job.send('go'))
    assert.ok(Math.abs(((await ensemble.until(job.result())) as number) - startedAt - 10_000) < 100)
  })

  test("counts attempts per step, and throws a step's error only after its last attempt @slow", async (ensemble, [
    a,
  ]) => {
    const calls: string[] = []
    const job = await start(
      ensemble,
      a.jobs('orders'),
      async (_, run) => {
        await run.step('flaky', () => calls.push('flaky') < 2 && decline())
        return run.step('broken', () => calls.push('broken') && decline()).catch(String)
      },
      { attempts: 2 },
    )
    assert.match(String(await ensemble.until(job.result())), /step "broken" failed: .*declined/)
    assert.deepEqual(calls, ['flaky', 'flaky', 'broken', 'broken'])
  })

  test('resumes from the failed step after retry(), even if that step is in a child job @slow', async (ensemble, [
    a,
  ]) => {
    const calls: string[] = []
    await work(ensemble, a.jobs('parcels'), async (_, run) => {
      await run.step('pack', () => calls.push('pack'))
      return run.step('ship', () => (calls.push('ship') < 4 ? decline() : 'shipped'), { attempts: 1 })
    })
    const job = await start(ensemble, a.jobs('orders'), async (_, run) => {
      await run.step('charge', () => calls.push('charge'))
      return run.child('parcel', a.jobs('parcels'), 1)
    })
    await ensemble.until(rejectsWith('COORD_JOB_FAILED', job.result()))
    assert.deepEqual(await timeline(ensemble, job), ['step charge: done', 'child parcel: failed'])
    await ensemble.until(job.retry())
    assert.equal(await ensemble.until(job.result()), 'shipped')
    assert.deepEqual(calls, ['charge', 'pack', 'ship', 'ship'])
  })

  test('does not rerun a failed step after retry() if a compensating step has already started @slow', async (ensemble, [
    a,
  ]) => {
    const calls: string[] = []
    const job = await start(ensemble, a.jobs('orders'), async (_, run) => {
      try {
        await run.step('ship', () => calls.push('ship') && decline(), { attempts: 1 })
      } catch (error) {
        await run.step('refund', () => calls.push('refund'))
        throw error
      }
    })
    await ensemble.until(job.retry())
    await ensemble.until(rejectsWith('COORD_JOB_FAILED', job.result()))
    assert.deepEqual(calls, ['ship', 'refund'])
  })

  test('restarts from the first step when it is resubmitted with `replace: true`', async (ensemble, [a]) => {
    const seen: unknown[] = []
    await start(ensemble, a.jobs('orders'), async (value, run) => {
      await run.step('note', () => seen.push(value))
      await run.waitFor('never')
    })
    await ensemble.until(a.jobs('orders').submit('other', { id: 'x', replace: true }))
    await ensemble.advance(100)
    assert.deepEqual(seen, ['value', 'other'])
    assert.equal(await historiesIn(ensemble, a), 1)
  })

  test("does not share steps with a dead letter that has the same id, and keeps the dead letter's steps for retry() @slow", async (ensemble, [
    a,
  ]) => {
    const charged: unknown[] = []
    let shipments = 0
    const deadLetter = await start(ensemble, a.jobs('orders'), async (value, run) => {
      const charge = await run.step('charge', () => charged.push(value))
      await run.step('ship', () => ++shipments === 1 && decline(), { attempts: 1 })
      return charge
    })
    await ensemble.until(rejectsWith('COORD_JOB_FAILED', deadLetter.result()))
    const fresh = await ensemble.until(a.jobs('orders').submit('other', { id: 'x' }))
    assert.equal(await ensemble.until(fresh.result()), 2)
    await ensemble.until(deadLetter.retry())
    assert.equal(await ensemble.until(deadLetter.result()), 1)
    assert.deepEqual([charged, shipments], [['value', 'other'], 3])
  })

  test('fails a step permanently if its result cannot be stored', async (ensemble, [a]) => {
    let calls = 0
    const job = await start(ensemble, a.jobs('orders'), (_, run) => run.step('big', () => `${++calls}`.repeat(2e6)))
    await assert.rejects(ensemble.until(job.result()), /exceeds the limit/)
    assert.equal(calls, 1)
  })

  test('fails the attempt if a step result exceeds the quota, and completes once the quota is removed', async (ensemble, [
    a,
  ]) => {
    await ensemble.until(a.create('/jobs/orders', undefined, { parents: true }))
    await ensemble.until(a.setQuota('/jobs/orders', { hardBytes: 5000 }))
    const job = await start(ensemble, a.jobs('orders'), (_, run) => run.step('big', () => 'x'.repeat(6000)))
    assert.match(`${(await ensemble.until(job.status()))?.error}`, /a quota is exceeded/)
    await ensemble.until(a.deleteQuota('/jobs/orders'))
    assert.equal(await ensemble.until(job.result()), 'x'.repeat(6000))
  })

  test('rejects invalid arguments', async (ensemble, [a, b]) => {
    const job = await start(ensemble, a.jobs('orders'), async (_, run) => {
      await run.step('once', () => {})
      assert.throws(() => run.sleep('once', 1), /is used twice/)
      assert.throws(() => run.step('', () => {}), TypeError)
      assert.throws(() => run.step('x'.repeat(601), () => {}), RangeError)
      assert.throws(() => run.step('a', 1 as never), /must be a function/)
      assert.throws(() => run.sleep('b', Number.NaN), /duration of sleep/)
      assert.throws(() => run.waitFor('c', { timeout: 1 } as never), /timeout/)
      assert.throws(() => run.child('d', 'parcels' as never, 1), /must be a job queue/)
      assert.throws(() => run.child('e', b.jobs('parcels'), 1), /same client/)
      return run.waitFor('end')
    })
    await ensemble.until(rejectsWith('COORD_TOO_LARGE', job.send('end', 'x'.repeat(70_000))))
    await ensemble.until(job.send('end', 'checked'))
    assert.equal(await ensemble.until(job.result()), 'checked')
  })

  test('emits a warning if its handler returns after the job was suspended @slow', async (ensemble, [a]) => {
    const warnings = await warningsDuring(async () => {
      await start(ensemble, a.jobs('orders'), (_, run) => Promise.race([run.waitFor('never'), ensemble.sleep(50)]))
    })
    assert.match(`${warnings[0]?.message}`, /returned after it was suspended/)
  })

  test('runs every step twice with the same idempotency key when wrapped in the withCrashes() test helper @slow', async (ensemble, [
    a,
  ]) => {
    const keys: string[] = []
    const fn: JobFunction = async (_, run) => [
      await run.step('a', ({ key }) => keys.push(key)),
      await run.step('b', ({ key }) => keys.push(key)),
    ]
    const job = await start(ensemble, a.jobs('orders'), withCrashes(fn), { attempts: 1 })
    assert.deepEqual(await ensemble.until(job.result()), [2, 4])
    assert.deepEqual([keys[0] === keys[1], keys[1] === keys[2], keys[2] === keys[3]], [true, false, true])
  })

  test('does not repeat a recorded step if it is cancelled just before it reads its history', async (ensemble, [a]) => {
    let [runs, charges] = [0, 0]
    const job = await start(ensemble, a.jobs('orders'), async (_, run) => {
      runs += 1
      // The reads of the history wait behind this write, and complete before the worker notices the cancellation.
      if (runs === 2) {
        const job = '/jobs/orders/items/x'
        void a.multi([`${job}/run`, job, `/jobs/orders/steps/x@${run.key}/0`].map((path) => ({ type: 'delete', path })))
      }
      await run.step('charge', () => ++charges)
      await run.waitFor('approval')
    })
    await ensemble.until(job.send('approval', true))
    await ensemble.advance(5000)
    assert.deepEqual([runs, charges], [2, 1])
  })

  it("sleeps for the full duration after failovers have set the log's clock back @slow", async () => {
    const networkDelayMs = { min: 20, max: 20 }
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json', networkDelayMs })
    const [a, b, c] = ensemble.coords
    const job = await start(ensemble, a.jobs('orders'), async (_, run) => {
      // A running step keeps the job from being suspended, so one attempt sees the clock before and after.
      void run.step('busy', () => ensemble.sleep(60_000))
      await run.sleep('first', 1)
      await run.step('failovers', async () => {
        // Each new leader continues from the last entry that it received, and so loses one network delay.
        for (let round = 0; round < 20; round += 1) {
          await a.transferLeadership((round % 2 === 0 ? b : c).member.name)
          await a.create(`/round-${round}`)
        }
      })
      const since = ensemble.now
      await run.sleep('second', 1000)
      return ensemble.now - since
    })
    const sleptMs = (await ensemble.until(job.result())) as number
    assert.ok(sleptMs >= 1000, `slept for ${sleptMs} ms`)
  })
})

describe('a job handler that no longer owns its job @slow', () => {
  const losses: Record<string, (coord: Coord<unknown>, run: JobRun) => Promise<unknown>> = {
    'its assignment was deleted': (coord, run) => coord.delete(run.path),
    'the job was cancelled': (coord) => coord.jobs('orders').job('x').cancel(),
    'the job was replaced': (coord) => coord.jobs('orders').submit('other', { id: 'x', replace: true }),
  }
  for (const [loss, lose] of Object.entries(losses))
    for (const writes of [false, true])
      test(`cannot record ${writes ? 'a step with step.write' : 'a step'} after ${loss}`, async (ensemble, [a, b]) => {
        const results: unknown[] = []
        await start(ensemble, a.jobs('orders'), async (_, run) => {
          await run.step('first', () => {})
          const result = await run.step('stale', async (step) => {
            if (writes) step.write({ type: 'create', path: '/effect' })
            await b.jobs('orders').pause()
            await lose(b, run)
          })
          results.push(result)
        })
        assert.deepEqual(results, [])
        assert.equal(await ensemble.until(a.exists('/effect')), undefined)
        assert.ok(!(await timeline(ensemble, a.jobs('orders').job('x'))).includes('step stale: done'))
      })

  for (const [loss, lose] of Object.entries(losses))
    test(`cannot commit pending step.write() operations after ${loss}`, async (ensemble, [a, b]) => {
      const { session } = a.recipeContext()
      const multi = session.multi.bind(session)
      let commits = 0
      await start(ensemble, a.jobs('orders'), (_, run) =>
        run.step('stale', async (step) => {
          await b.jobs('orders').pause()
          // A large history outlives the entry that cancels or replaces its job.
          const history = `/jobs/orders/steps/x@${run.key}`
          session.multi = (async (operations, options) => {
            commits += 1
            await lose(b, run)
            await b.create(history, undefined, { parents: true }).catch(() => {})
            return multi(
              operations.filter(({ path }) => !path.startsWith(history)),
              options,
            )
          }) as typeof multi
          step.write({ type: 'create', path: '/effect' })
        }),
      )
      assert.equal(commits, 1)
      assert.equal(await ensemble.until(a.exists('/effect')), undefined)
    })
})

describe('step.write', () => {
  test("applies its operations once, in the client's namespace @slow", async (ensemble, [a]) => {
    await ensemble.until(a.create('/shop'))
    const fn: JobFunction = (_, run) =>
      run.step('book', (step) => step.write({ type: 'create', path: '/booking', data: { seats: 2 } }))
    const job = await start(ensemble, a.namespace('/shop').jobs('orders'), withCrashes(fn))
    await ensemble.until(job.result())
    assert.deepEqual((await ensemble.until(a.getData('/shop/booking'))).data, { seats: 2 })
  })

  test("resets the job's failure count when the step succeeds, even if the job is then suspended", async (ensemble, [
    a,
  ]) => {
    let calls = 0
    const job = await start(ensemble, a.jobs('orders'), async (_, run) => {
      await run.step('book', (step) => (++calls === 1 ? decline() : step.write({ type: 'create', path: '/booking' })))
      await run.waitFor('go')
    })
    await ensemble.advance(2000)
    assert.deepEqual([calls, (await ensemble.until(job.status()))?.failures], [2, 0])
  })

  test('fails the step if an operation is rejected', async (ensemble, [a]) => {
    const job = await start(ensemble, a.jobs('orders'), (_, run) =>
      run.step('book', (step) => step.write({ type: 'delete', path: '/missing' }), { attempts: 1 }),
    )
    await assert.rejects(ensemble.until(job.result()), /step "book" failed: .*missing/)
  })
})

describe('a parent job', () => {
  const endings: Record<string, (coord: Coord<unknown>, id: string) => Promise<unknown>> = {
    'is cancelled': (coord, id) => coord.jobs('parcels').job(id).cancel(),
    'is replaced': (coord, id) => coord.jobs('parcels').submit(2, { id, replace: true }),
    'is deleted': (coord, id) => coord.delete(`/jobs/parcels/items/${id}`),
    'loses its history': (coord) => coord.delete('/jobs/parcels/steps', { recursive: true }),
    'loses its whole queue': (coord) => coord.delete('/jobs/parcels', { recursive: true }),
  }
  for (const [ending, end] of Object.entries(endings))
    test(`stops waiting for a child that ${ending}`, async (ensemble, [a, b]) => {
      const job = await start(ensemble, a.jobs('orders'), (_, run) =>
        run.child('c', a.jobs('parcels'), 1).catch(String),
      )
      const { children } = await ensemble.until(b.getChildren('/jobs/parcels/items'))
      await ensemble.until(end(b, children[0] as string))
      assert.match(String(await ensemble.until(job.result(), 1000)), /cancelled, replaced or deleted/)
    })

  test('reuses the result of a child job that finished while the parent was dead-lettered @slow', async (ensemble, [
    a,
  ]) => {
    let calls = 0
    await work(ensemble, a.jobs('parcels'), () => ensemble.sleep(1000).then(() => ++calls))
    const fn: JobFunction = (_, run) =>
      Promise.all([run.child('c', a.jobs('parcels'), 1), run.step('s', () => calls || decline())])
    const job = await start(ensemble, a.jobs('orders'), fn, { attempts: 1 })
    await ensemble.advance(2000)
    await ensemble.until(job.retry())
    assert.deepEqual(await ensemble.until(job.result()), [1, 1])
  })

  test('submits a child job even if the handler does not await run.child()', async (ensemble, [a]) => {
    const job = await start(ensemble, a.jobs('orders'), (_, run) => void run.child('c', a.jobs('parcels'), 1))
    await ensemble.until(job.result())
    assert.equal((await ensemble.until(a.jobs('parcels').counts())).waiting, 1)
  })

  it('is resumed fewer than 50 times while 1,000 child jobs finish one by one @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [orders, parcels] = [ensemble.coords[0].jobs('orders'), ensemble.coords[0].jobs<number, number>('parcels')]
    let [starts, lastStartedAt, lastEndedAt] = [0, 0, 0]
    const ship = async (value: number): Promise<number> => {
      await ensemble.sleep(50)
      lastEndedAt = ensemble.now
      return value
    }
    await ensemble.until(parcels.work(ship))
    const values = Array.from({ length: 1000 }, (_, index) => index)
    await ensemble.until(
      orders.work((_, run) => {
        starts += 1
        lastStartedAt = ensemble.now
        return Promise.all(values.map((value) => run.child(`${value}`, parcels, value)))
      }),
    )
    const job = await ensemble.until(orders.submit(0))
    assert.deepEqual(await ensemble.until(job.result()), values)
    assert.ok(starts < 50, `${starts} starts`)
    assert.ok(lastStartedAt === lastEndedAt, 'the last child wakes the parent immediately')
  })
})

describe('a job with steps and an ACL', () => {
  test('does not let unauthorized clients read its step results or send it events', async (ensemble, [a, outsider]) => {
    await ensemble.until(a.addAuth('digest', 'service:password'))
    const [orders, parcels] = ['orders', 'parcels'].map((name) => a.jobs(name, { acl: CREATOR_ALL_ACL })) as [
      Jobs<unknown>,
      Jobs<unknown>,
    ]
    await work(ensemble, parcels, () => 'shipped')
    const job = await start(ensemble, orders, async (_, run) => [
      await run.step('book', (step) => {
        step.write({ type: 'create', path: '/booking' })
        return 'secret'
      }),
      await run.child('c', parcels, 1),
      await run.waitFor('approval'),
    ])
    const { children } = await ensemble.until(a.getChildren('/jobs/orders/steps'))
    await ensemble.until(rejectsWith('COORD_NO_AUTH', outsider.getData(`/jobs/orders/steps/${children[0]}/0`)))
    await ensemble.until(rejectsWith('COORD_NO_AUTH', outsider.jobs('orders').job('x').send('approval', 'forged')))
    await ensemble.until(job.send('approval', 'yes'))
    assert.deepEqual(await ensemble.until(job.result()), ['secret', 'shipped', 'yes'])
  })

  test('fails its attempt instead of repeating a step whose record is unreadable', async (ensemble, [a]) => {
    let calls = 0
    const job = await start(ensemble, a.jobs('orders'), async (_, run) => {
      await run.step('charge', () => ++calls)
      await run.waitFor('go')
    })
    const { children } = await ensemble.until(a.getChildren('/jobs/orders/steps'))
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'a' }]
    await ensemble.until(a.setAcl(`/jobs/orders/steps/${children[0]}/0`, acl))
    await ensemble.until(job.send('go'))
    await ensemble.advance(100)
    assert.deepEqual([calls, (await ensemble.until(job.status()))?.failures], [1, 1])
  })
})
