/** Tests the counters of a job queue's runs, as exported by the real prom-client. */
import assert from 'node:assert/strict'
import type { Coord } from 'embedded-coord'
import { observe } from 'embedded-coord/adapters/metrics'
import type { TestEnsemble } from 'embedded-coord/testing'
import { AggregatorRegistry, Registry } from 'prom-client'
import { openHooks } from '../../../behaviour/jobs/group-fixture.ts'
import { leaderFirst } from '../../../support/coords.ts'
import { scrape } from './scrape.ts'

async function observed(ensemble: TestEnsemble, coord: Coord<unknown>): Promise<Registry> {
  const registry = new Registry()
  observe(coord, registry)
  coord.jobs('hooks')
  await ensemble.until(scrape(registry))
  await ensemble.advance(100)
  return registry
}

/** Returns a queue's counters. Times are rounded to seconds. */
async function countersIn(ensemble: TestEnsemble, registry: Registry, queue: string): Promise<Record<string, number>> {
  const samples = (await ensemble.until(scrape(registry))).filter(({ labels }) => labels['jobs'] === queue)
  return Object.fromEntries(
    samples.flatMap(({ name, value }) => {
      const [, short] = /_jobs_(?:runs_(\w+)|(wait|run)_seconds)_total$/.exec(name)?.filter(Boolean) ?? []
      return short === undefined ? [] : [[short, Math.round(value)]]
    }),
  )
}

const countersOf = async (ensemble: TestEnsemble, coord: Coord<unknown>, queue = 'hooks') =>
  countersIn(ensemble, await observed(ensemble, coord), queue)

describe("the counters of a job queue's runs", () => {
  it('count the runs, the time since each job was due, and the time that it ran', async () => {
    await using fixture = await openHooks()
    const { ensemble, coord, hooks } = fixture
    await fixture.work(
      async (value, run) => {
        await run.report('half')
        await ensemble.sleep(3000)
        run.retryInMs = 20_000
        assert.equal(value, 'good')
      },
      { capacity: 1, attempts: 2 },
    )
    // Only the second job waits for the worker. A delay and a backoff are no waiting time.
    await ensemble.until(Promise.all([hooks.submit('good'), hooks.submit('bad')]))
    await ensemble.until(hooks.submit('good', { delayMs: 10_000 }))
    await ensemble.advance(40_000)
    assert.deepEqual(await countersOf(ensemble, coord), { started: 4, completed: 2, failed: 2, wait: 3, run: 12 })
  })

  it('count no failure for retryAfter, a suspension or a cancellation', async () => {
    await using fixture = await openHooks()
    const { ensemble, coord, hooks } = fixture
    await fixture.work(
      async (value, run) => {
        if (value === 'sleeps') return run.sleep('an hour', 3_600_000)
        if (value === 'throttled' && run.attempt === 1) throw new Error('status 500')
        if (value === 'throttled' && run.attempt === 2) run.retryAfter(1000)
        return ensemble.sleep(2000)
      },
      { attempts: 5 },
    )
    await ensemble.until(Promise.all([hooks.submit('sleeps'), hooks.submit('throttled')]))
    const job = await ensemble.until(hooks.submit('cancelled'))
    await ensemble.advance(500)
    await ensemble.until(job.cancel())
    await ensemble.advance(10_000)
    assert.deepEqual(await countersOf(ensemble, coord), { started: 5, completed: 1, failed: 1, wait: 0, run: 4 })
  })

  it('count a crash once, and are the same on members that have restarted or restored a snapshot', async () => {
    await using fixture = await openHooks({ size: 3, durable: true, sharesHost: true })
    const { ensemble } = fixture
    const [leader, other, victim] = leaderFirst(ensemble.coords) as [Coord<unknown>, Coord<unknown>, Coord<unknown>]
    await fixture.work(() => new Promise(() => {}), {}, victim.jobs('hooks'))
    const job = await ensemble.until(leader.jobs('hooks').submit('crashes'))
    await ensemble.advance(5000)
    await fixture.work(() => {}, {}, other.jobs('hooks'))
    ensemble.crash(victim)
    await assert.rejects(ensemble.until(job.result()), { code: 'COORD_JOB_FAILED' })
    await ensemble.until((await ensemble.until(leader.jobs('hooks').submit('succeeds'))).result())

    const counters = await countersOf(ensemble, leader)
    assert.deepEqual({ ...counters, run: 0 }, { started: 3, completed: 1, failed: 1, wait: 0, run: 0 })
    assert.ok((counters['run'] as number) >= 5)
    // Replace the log's tail, so that a new member needs a snapshot.
    for (let write = 0; write < 20; write++) await ensemble.until(leader.setData('/', 'x'.repeat(1_000_000)))
    for (const coord of [await ensemble.until(ensemble.restart(victim)), await ensemble.until(ensemble.join())])
      assert.deepEqual(await countersOf(ensemble, coord), counters)
  })

  it('are kept apart for the queues of a namespace, and are not summed over the processes of a shared member', async () => {
    await using fixture = await openHooks()
    const { ensemble, coord } = fixture
    const hooks = coord.namespace<string>('/tenant').jobs<string>('hooks')
    await fixture.work()
    await fixture.work(undefined, {}, hooks)
    await ensemble.until((await ensemble.until(hooks.submit('good'))).result())
    assert.equal((await countersOf(ensemble, coord))['completed'], 0)
    const ofProcess = await ensemble.until((await observed(ensemble, coord)).getMetricsAsJSON())
    const merged = AggregatorRegistry.aggregate([ofProcess, ofProcess] as never) as Registry
    assert.equal((await countersIn(ensemble, merged, '/tenant/jobs/hooks'))['completed'], 1)
  })
})
