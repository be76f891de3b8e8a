/** A worker that keeps failing leaves retries to the others, and costs healthy work nothing. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Coord } from '../../../lib/index.ts'
import type { JobRun } from '../../../lib/recipes/jobs/jobs.ts'
import type { Worker } from '../../../lib/recipes/workers/worker.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { jobsWith } from './jobs-with.ts'

type Handler = (value: number, run: Pick<JobRun, 'signal'>) => Promise<void>

interface Queue {
  submit(value: number): Promise<unknown>
  work(handler: Handler): Promise<Worker<unknown>>
}

type Kind = (coord: Coord<unknown>, attempts: number) => Queue

const jobsOf =
  (session: object, wrap: (handler: Handler, value: number, run: JobRun) => Promise<void>): Kind =>
  (coord, attempts) => {
    const jobs = jobsWith(coord, session)
    return {
      submit: (value) => jobs.submit(value),
      work: (handler) => jobs.work((value, run) => wrap(handler, value as number, run), { attempts }),
    }
  }

const kinds: Readonly<Record<string, Kind>> = {
  jobs: jobsOf({}, (handler, value, run) => handler(value, run)),
  'jobs with an elected master': jobsOf({ level: 0 }, (handler, value, run) => handler(value, run)),
  steps: jobsOf({}, (handler, value, run) => run.step('send', (step) => handler(value, step))),
  tasks(coord, attempts) {
    const workers = coord.workers<number>('/mails', { attempts })
    return { submit: (value) => workers.submit(value), work: (handler) => workers.work(handler) }
  },
}

/** The value of a job that occupies its worker until the end of the test. */
const endless = -1

/** Starts workers whose successful runs take 200 ms. */
async function open(kind: Kind, attempts: number, count: number, fails: (worker: number, value: number) => boolean) {
  const ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
  const queue = kind(ensemble.coords[0], attempts)
  const seen = { done: [] as number[], failures: 0, dead: 0 }
  const workers: Worker<unknown>[] = []
  for (let index = 0; index < count; index += 1) {
    const worker = await ensemble.until(
      queue.work(async (value, { signal }) => {
        if (value === endless) return void (await once(signal, 'abort'))
        if (fails(index, value)) throw new Error('no database')
        await ensemble.sleep(200)
        seen.done.push(index)
      }),
    )
    worker.on('failed', (_error, _id, _failures, isPermanent) => {
      seen.failures += 1
      if (isPermanent) seen.dead += 1
    })
    workers.push(worker)
  }
  return {
    ensemble,
    workers,
    seen,
    submit: (length: number, first = 0) =>
      ensemble.until(Promise.all(Array.from({ length }, (_, index) => queue.submit(first + index)))),
    async untilEnded(total: number, withinMs: number): Promise<void> {
      const end = ensemble.now + withinMs
      while (seen.done.length + seen.dead < total && ensemble.now < end) await ensemble.advance(250)
      assert.equal(seen.done.length + seen.dead, total)
    },
    [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose](),
  }
}

for (const [name, kind] of Object.entries(kinds))
  describe(`a worker of ${name} that keeps failing`, () => {
    it('makes no dead letters of a backlog', async () => {
      await using queue = await open(kind, 3, 2, (worker) => worker === 0)
      await queue.submit(30)
      await queue.untilEnded(30, 30_000)
      assert.equal(queue.seen.dead, 0)
    })

    it('takes retries again once it has recovered @slow', async () => {
      let isBroken = true
      await using queue = await open(kind, 20, 2, (worker) => worker === 0 && isBroken)
      await queue.submit(100)
      await queue.ensemble.advance(3000)
      isBroken = false
      await queue.untilEnded(100, 20_000)
      assert.ok(queue.seen.done.filter((worker) => worker === 0).length > 20)
    })

    it('resumes with all others after a shared outage @slow', async () => {
      let isDown = true
      await using queue = await open(kind, 20, 3, () => isDown)
      await queue.submit(60)
      await queue.ensemble.advance(5000)
      assert.equal(queue.seen.failures, 180)
      isDown = false
      await queue.untilEnded(60, 6000)
      assert.equal(new Set(queue.seen.done).size, 3)
    })

    for (const attempts of [2, 20])
      it(`does not wait for ever for a worker that hangs, with ${attempts} attempts @slow`, async () => {
        let isDown = true
        await using queue = await open(kind, attempts, 2, () => isDown)
        await queue.submit(1, endless)
        await queue.submit(20)
        await queue.ensemble.advance(5000)
        isDown = false
        await queue.untilEnded(20, attempts === 2 ? 120_000 : 15_000)
        assert.equal(queue.seen.dead, 0)
      })

    it('starts new work at once behind many failing jobs, while the other worker is busy @slow', async () => {
      await using queue = await open(kind, 20, 2, (_, value) => value < 100)
      await queue.submit(1, endless)
      await queue.submit(100)
      await queue.ensemble.advance(5000)
      await queue.submit(1, 100)
      await queue.untilEnded(1, 500)
    })

    for (const [setting, attempts, count, drained] of [
      ['with one attempt', 1, 2, 0],
      ['if it is the only worker', 3, 1, 0],
      ['if the other worker drains', 3, 2, 1],
      ['if all workers fail', 3, 3, 0],
    ] as const)
      it(`delays no dead letter ${setting} @slow`, async () => {
        await using queue = await open(kind, attempts, count, () => true)
        for (const worker of queue.workers.slice(0, drained)) await queue.ensemble.until(worker.drain())
        await queue.submit(60)
        await queue.untilEnded(60, attempts === 1 ? 500 : 4250)
        assert.equal(queue.seen.failures, 60 * attempts)
      })
  })

describe('a retry that a failing worker has left to the others', () => {
  it('counts neither as a run nor as a failure, and keeps its error @slow', async () => {
    await using queue = await open(kinds['jobs'] as Kind, 2, 2, () => true)
    await queue.submit(1, endless)
    await queue.submit(20)
    await queue.ensemble.advance(10_000)
    const waiting = await queue.ensemble.until(queue.ensemble.coords[0].jobs('mails').list('waiting'))
    assert.deepEqual(
      waiting.map(({ attempts, failures, error }) => [attempts, failures, error]),
      Array.from({ length: 20 }, () => [1, 1, 'Error: no database']),
    )
  })

  it('runs if an ACL keeps the workers from telling each other that they fail @slow', async () => {
    await using queue = await open(kinds['jobs'] as Kind, 3, 2, () => true)
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'cdr' }] as const
    for (const { id } of queue.workers)
      await queue.ensemble.until(queue.ensemble.coords[0].setAcl(`/jobs/mails/inbox/${id}`, acl))
    await queue.submit(30)
    await queue.untilEnded(30, 4250)
  })

  it("takes no turn of the queue's rate if the healthy worker has failed the job too @slow", async () => {
    // In a quiet queue, one worker gets all new jobs, and the other only the retries of the bad ones.
    await using queue = await open(kinds['jobs'] as Kind, 2, 2, (_, value) => value % 2 === 0)
    const jobs = queue.ensemble.coords[0].jobs('mails')
    await queue.ensemble.until(jobs.setLimits({ rate: { limit: 1, perMs: 500 } }))
    await queue.submit(80)
    await queue.untilEnded(80, 61_000)
  })

  it("takes no turn of the queue's rate when a failing worker returns it unstarted @slow", async () => {
    await using queue = await open(kinds['jobs'] as Kind, 20, 3, (worker) => worker === 2)
    await queue.ensemble.until(queue.ensemble.coords[0].jobs('mails').setLimits({ rate: { limit: 10, perMs: 1000 } }))
    await queue.submit(300)
    await queue.untilEnded(300, 110_000)
  })

  it('soon starts on a healthy worker after a crash, however long the other has been failing @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
    const [a, b, c] = ensemble.coords
    const jobs = a.jobs<number>('mails')
    const hang = (_: unknown, { signal }: JobRun): Promise<unknown> => once(signal, 'abort')
    await ensemble.until(c.jobs('mails').work(hang))
    const crashed = await ensemble.until(jobs.submit(1))
    const healthy = await ensemble.until(b.jobs<number>('mails').work((ms) => ensemble.sleep(ms), { attempts: 99 }))
    healthy.on('failed', () => {})
    await ensemble.until(jobs.submit(320_000))
    const broken = await ensemble.until(jobs.work(() => assert.fail('no database'), { attempts: 99 }))
    broken.on('failed', () => {})
    for (let count = 0; count < 12; count++) await ensemble.until(jobs.submit(1))
    await ensemble.advance(300_000)
    ensemble.crash(c)
    const crashedAt = ensemble.now
    await ensemble.until(crashed.result())
    assert.ok(ensemble.now - crashedAt < 45_000, `${ensemble.now - crashedAt} ms`)
  })

  it('keeps its place among the jobs of its order key in a queue with a rate @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
    const jobs = ensemble.coords[0].jobs<number>('mails')
    await ensemble.until(jobs.setLimits({ rate: { limit: 10, perMs: 1000 } }))
    const done: number[] = []
    for (const fn of [
      () => assert.fail('no database'),
      (value: number) => ensemble.sleep(200).then(() => done.push(value)),
    ])
      (await ensemble.until(jobs.work(fn, { attempts: 4 }))).on('failed', () => {})
    const values = Array.from({ length: 120 }, (_, index) => index)
    for (const value of values) await ensemble.until(jobs.submit(value, { orderKey: `${value % 30}` }))
    // The runs of the failing worker use up most of the rate.
    await ensemble.advance(120_000)
    const byKey = (first: number, second: number): number => (first % 30) - (second % 30)
    assert.deepEqual(done.toSorted(byKey), values.toSorted(byKey))
  })

  it("runs with the policy 'sticky', which never moves a retry @slow", async () => {
    const sticky: Kind = (coord, attempts) => {
      const workers = coord.workers<number>('/mails', { attempts, policy: 'sticky' })
      return { submit: (value) => workers.submit(value), work: (handler) => workers.work(handler) }
    }
    await using queue = await open(sticky, 2, 2, () => true)
    await queue.submit(1, endless)
    await queue.submit(20)
    await queue.untilEnded(20, 2000)
  })
})
