/** Jobs under ACLs and quotas, cancellations and retries, and workers that die. */

import assert from 'node:assert/strict'
import { featureLevel } from '../../../lib/core/features.ts'
import { type Coord, CoordError, CREATOR_ALL_ACL } from '../../../lib/index.ts'
import type { JobRun, Jobs, JobWorkOptions } from '../../../lib/recipes/jobs/jobs.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { leaderFirst } from '../../support/coords.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { jobsWith } from './jobs-with.ts'

const open = () => createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
const test = testWith(open, 'coords')

async function work(jobs: Jobs<unknown>, run: (value: unknown, run: JobRun) => unknown, options: JobWorkOptions = {}) {
  const worker = await jobs.work(run, options)
  worker.on('failed', () => {})
  return worker
}

function failIfBad(value: unknown): unknown {
  if (value === 'bad') throw new Error('declined')
  return value
}

describe('a job queue with an ACL', () => {
  /**
   * Returns the queue with an ACL. Its parent nodes already exist with the open ACL, as in a service that added ACLs
   * later.
   */
  async function protect(coord: Coord<unknown>): Promise<Jobs<unknown>> {
    for (const parent of ['items', 'inbox', 'workers', 'ended', 'failed'])
      await coord.create(`/jobs/mails/${parent}`, undefined, { parents: true })
    await coord.addAuth('digest', 'service:password')
    return coord.jobs('mails', { acl: CREATOR_ALL_ACL })
  }

  test('applies the ACL to results, dead letters and retried jobs', async (ensemble, [a, outsider]) => {
    const jobs = await ensemble.until(protect(a))
    await ensemble.until(work(jobs, failIfBad, { attempts: 1 }))
    const first = await ensemble.until(jobs.submit('good', { id: 'good' }))
    for (const id of ['good', 'bad']) {
      await ensemble.advance(100)
      await ensemble.until(jobs.submit(id, { id }))
    }
    await ensemble.advance(100)
    assert.equal(await ensemble.until(first.result()), 'good')
    const { children } = await ensemble.until(outsider.getChildren('/jobs/mails/ended'))
    assert.equal(children.length, 2)
    for (const path of [...children.map((name) => `ended/${name}`), 'failed/bad'])
      await ensemble.until(rejectsWith('COORD_NO_AUTH', outsider.getData(`/jobs/mails/${path}`)))
    await ensemble.until(rejectsWith('COORD_NO_AUTH', outsider.jobs('mails').job('bad').retry()))
    await ensemble.until(jobs.pause())
    await ensemble.until(a.jobs('mails').job('bad').retry())
    await ensemble.until(rejectsWith('COORD_NO_AUTH', outsider.getData('/jobs/mails/items/bad')))
  })

  test('lets an unauthorized client submit its own jobs, but not replace or cancel a protected job', async (ensemble, [
    a,
    b,
  ]) => {
    const jobs = await ensemble.until(protect(a))
    const job = await ensemble.until(jobs.submit('secret', { id: 'x' }))
    const replacing = rejectsWith('COORD_NO_AUTH', b.jobs('mails').submit('forged', { id: 'x', replace: true }))
    await ensemble.until(Promise.all([replacing, b.jobs('mails').submit('own')]))
    await ensemble.until(rejectsWith('COORD_NO_AUTH', b.jobs('mails').job('x').cancel()))
    await ensemble.until(work(jobs, failIfBad))
    assert.equal(await ensemble.until(job.result()), 'secret')
  })

  test('does not count an attempt when a worker lacks permission to read the job', async (ensemble, [a, outsider]) => {
    const jobs = await ensemble.until(protect(a))
    await ensemble.until(work(outsider.jobs('mails'), failIfBad, { attempts: 1 }))
    const job = await ensemble.until(jobs.submit('secret'))
    await ensemble.advance(3500)
    const { failures, error } = (await ensemble.until(job.status())) ?? {}
    assert.equal(failures, 0)
    assert.match(error ?? '', /may not read the job/)
    await ensemble.until(work(jobs, failIfBad))
    assert.equal(await ensemble.until(job.result()), 'secret')
  })

  test('does not apply the ACL to an unprotected job that is submitted together with a protected job', async (ensemble, [
    a,
    b,
  ]) => {
    const jobs = await ensemble.until(protect(a))
    await ensemble.until(Promise.all([a.jobs('mails').submit(1, { id: 'open' }), jobs.submit(2, { id: 'closed' })]))
    await ensemble.until(b.sync())
    assert.equal((await ensemble.until(b.jobs('mails').job('open').status()))?.state, 'waiting')
    await ensemble.until(rejectsWith('COORD_NO_AUTH', b.jobs('mails').job('closed').status()))
  })
})

describe("recording a job's completion", () => {
  test('does not require permission to submit jobs @slow', async (ensemble, [a, b]) => {
    await ensemble.until(work(a.jobs('mails'), () => ensemble.sleep(1000)))
    const job = await ensemble.until(b.jobs('mails').submit(1))
    await ensemble.until(b.setAcl('/jobs/mails/items', [{ scheme: 'world', id: 'anyone', permissions: 'r' }]))
    await ensemble.advance(2000)
    assert.equal((await ensemble.until(job.status()))?.state, 'done')
  })

  test('succeeds even if a submission in the same batch is rejected', async (ensemble, [a, b]) => {
    // Without an identity, this ACL is invalid.
    const jobs = a.jobs('mails', { acl: CREATOR_ALL_ACL })
    await ensemble.until(a.create('/jobs/mails', undefined, { parents: true }))
    const context = a.recipeContext({ acl: CREATOR_ALL_ACL })
    const rejections: Promise<unknown>[] = []
    const run = (): void => void rejections.push(rejectsWith('COORD_INVALID_ACL', jobs.submit(2)))
    await ensemble.until(work(jobsWith(a, { acl: context.session.acl }), run))
    const job = await ensemble.until(b.jobs('mails').submit(1))
    await ensemble.until(job.result())
    await ensemble.until(Promise.all(rejections))
    assert.equal(rejections.length, 1)
  })

  test('requeues the job with a warning if the write is rejected', async (ensemble, [a, b]) => {
    const { session } = a.recipeContext()
    let isRejecting = true
    const decide: typeof session.decide = (path, request) => {
      const isDone = 'end' in request && (request.end as readonly { outcome: string }[])[0]?.outcome === 'done'
      if (!isDone || !isRejecting) return session.decide(path, request)
      isRejecting = false
      return Promise.reject(new CoordError('COORD_NO_AUTH'))
    }
    const warnings = await warningsDuring(async () => {
      await ensemble.until(work(jobsWith(a, { decide }), failIfBad))
      const job = await ensemble.until(b.jobs('mails').submit(1))
      await ensemble.advance(5000)
      assert.equal((await ensemble.until(job.status()))?.state, 'done')
    })
    assert.match(warnings.map(({ message }) => message).join(), /failed to save a job outcome/)
  })
})

describe('a job queue over its quota @slow', () => {
  test('still allows workers to start, and allows cancel, retry and pause', async (ensemble, [a, b]) => {
    const jobs = a.jobs('mails')
    const before = await ensemble.until(work(jobs, failIfBad, { attempts: 1 }))
    const bad = await ensemble.until(jobs.submit('bad'))
    await ensemble.until(rejectsWith('COORD_JOB_FAILED', bad.result()))
    await ensemble.until(before.close())
    const [kept, cancelled] = await ensemble.until(Promise.all([jobs.submit(1), jobs.submit(2)]))
    await ensemble.until(a.setQuota('/jobs', { hardCount: 1, hardBytes: 1 }))
    await ensemble.until(rejectsWith('COORD_QUOTA_EXCEEDED', jobs.submit(3)))
    await ensemble.until(Promise.all([jobs.pause({ reason: 'full' }), cancelled.cancel(), bad.retry()]))
    const worker = await ensemble.until(work(b.jobs('mails'), (value) => value))
    await ensemble.until(work(b.jobs('empty'), failIfBad))
    assert.equal((await ensemble.until(jobs.counts())).waiting, 2)
    await ensemble.until(jobs.resume())
    assert.deepEqual(await ensemble.until(Promise.all([kept.result(), bad.result()])), [1, 'bad'])
    await ensemble.until(worker.drain())
  })
})

for (const level of [0, featureLevel])
  describe(`a job handle ${level === 0 ? 'with the transactions for ZooKeeper' : 'with job commands'}`, () => {
    const jobsOf = (coord: Coord<unknown>): Jobs<unknown> => jobsWith(coord, { level })

    test('tracks the job across retries by another process', async (ensemble, [a, b, operator]) => {
      let runs = 0
      await ensemble.until(work(jobsWith(a, {}), () => failIfBad(++runs < 3 ? 'bad' : 'good'), { attempts: 1 }))
      const job = await ensemble.until(jobsOf(b).submit(1, { id: 'order' }))
      for (let retries = 0; retries < 2; retries += 1) {
        await ensemble.advance(100)
        assert.equal((await ensemble.until(job.status()))?.state, 'failed')
        await ensemble.until(jobsOf(operator).job('order').retry())
      }
      await ensemble.advance(100)
      assert.equal(await ensemble.until(job.result()), 'good')
      await ensemble.until(jobsOf(b).submit(2, { id: 'order' }))
      await ensemble.advance(100)
      assert.equal((await ensemble.until(job.status()))?.state, 'done')
    })

    test('cancels the job after a retry, but does not cancel a later job with the same id', async (ensemble, [
      a,
      b,
      operator,
    ]) => {
      await ensemble.until(work(jobsOf(a), failIfBad, { attempts: 1 }))
      const job = await ensemble.until(jobsOf(b).submit('bad', { id: 'order' }))
      await ensemble.advance(100)
      await ensemble.until(jobsOf(operator).pause())
      await ensemble.until(jobsOf(operator).job('order').retry())
      if (level !== 0) await ensemble.until(jobsOf(operator).submit('other', { id: 'order', replace: true }))
      assert.equal(await ensemble.until(job.tryCancel()), true)
      await ensemble.until(assert.rejects(job.result(), /cancelled/))
      const later = await ensemble.until(jobsOf(operator).submit('later', { id: 'order' }))
      assert.equal(await ensemble.until(job.tryCancel()), false)
      assert.equal(await ensemble.until(job.tryRetry()), 'absent')
      await ensemble.until(jobsOf(operator).resume())
      assert.equal(await ensemble.until(later.result()), 'later')
    })

    test('cancels a job whose znode has children, or rejects with COORD_NOT_EMPTY if the children cannot be deleted', async (ensemble, [
      a,
    ]) => {
      for (const below of ['checkpoint', 'parts/1']) {
        const job = await ensemble.until(jobsOf(a).submit(1))
        await ensemble.until(a.create(`/jobs/mails/items/${job.id}/${below}`, 1, { parents: true }))
        if (level === 0 && below.includes('/')) await ensemble.until(rejectsWith('COORD_NOT_EMPTY', job.cancel()))
        else assert.equal(await ensemble.until(job.tryCancel()), true)
      }
    })
  })

describe('retrying through a job handle', () => {
  test("retries the handle's own job, but not a later job with the same id", async (ensemble, [a, b]) => {
    const jobs = b.jobs('mails')
    await ensemble.until(work(a.jobs('mails'), failIfBad, { attempts: 1 }))
    const first = await ensemble.until(jobs.submit('good', { id: 'order' }))
    await ensemble.until(first.result())
    const later = await ensemble.until(jobs.submit('bad', { id: 'order' }))
    await ensemble.advance(100)
    await ensemble.until(rejectsWith('COORD_NO_NODE', first.retry()))
    assert.equal(await ensemble.until(first.result()), 'good')
    for (const handle of [jobs.job('order'), later, later]) {
      await ensemble.until(handle.retry())
      await ensemble.advance(100)
    }
    assert.equal((await ensemble.until(later.status()))?.state, 'failed')
  })
})

describe('worker crash handling @slow', () => {
  test('does not count an attempt for jobs that the crashed worker never started', async (ensemble) => {
    const [alive, dead] = leaderFirst(ensemble.coords)
    const attempts: number[] = []
    const options = { attempts: 1, capacity: 10 }
    for (const coord of [dead, alive])
      await ensemble.until(
        work(coord.jobs('mails'), (_, run) => ensemble.sleep(500).then(() => attempts.push(run.attempt)), options),
      )
    ensemble.crash(dead, { silently: true })
    for (let value = 0; value < 6; value += 1) await ensemble.until(alive.jobs('mails').submit(value))
    await ensemble.advance(30_000)
    assert.deepEqual(attempts, [1, 1, 1, 1, 1, 1])
  })

  for (const [attempts, expected] of [
    [1, 1],
    [3, 4],
  ] as const)
    it(`dead-letters a job that always crashes its process after ${expected} runs (attempts: ${attempts}) @slow`, async () => {
      await using ensemble = await open()
      const [submitter] = ensemble.coords
      const job = await ensemble.until(submitter.jobs('mails').submit(1))
      let runs = 0
      while ((await ensemble.until(job.status()))?.state !== 'failed' && runs < 6) {
        const coord = await ensemble.join({ role: 'observer' })
        const crash = (): Promise<never> => {
          runs += 1
          ensemble.crash(coord)
          return new Promise(() => {})
        }
        work(coord.jobs('mails'), crash, { attempts }).catch(() => {})
        await ensemble.advance(20_000)
      }
      assert.equal(runs, expected)
    })
})

describe('job input validation', () => {
  test("rejects an id that would make the job's node paths exceed the length limit", async (ensemble, [a]) => {
    const jobs = a.jobs('mails')
    const longest = 'x'.repeat(0x4000 - '/jobs/mails/inbox//'.length - 32)
    await ensemble.until(rejectsWith('COORD_TOO_LARGE', jobs.submit(1, { id: `${longest}x` })))
    assert.throws(() => jobs.schedule(`${longest}x`, '0 9 * * 1', 1), { code: 'COORD_TOO_LARGE' })
    await ensemble.until(work(jobs, failIfBad, { attempts: 1 }))
    const job = await ensemble.until(jobs.submit('bad', { id: longest }))
    await ensemble.until(rejectsWith('COORD_JOB_FAILED', job.result()))
    assert.equal((await ensemble.until(jobs.failed())).length, 1)
    assert.equal(await ensemble.until(job.tryCancel()), true)
  })

  test('uses the default backoff if retryInMs is not a duration @slow', async (ensemble, [a]) => {
    for (const [index, retryInMs] of [Number.NaN, -1, '5', Number.NEGATIVE_INFINITY].entries()) {
      let runs = 0
      const fail = (_: unknown, run: JobRun): never => {
        runs += 1
        run.retryInMs = retryInMs as number
        throw new Error('status 503')
      }
      const warnings = await warningsDuring(async () => {
        const worker = await ensemble.until(work(a.jobs(`calls-${index}`), fail))
        await ensemble.until(a.jobs(`calls-${index}`).submit(1))
        await ensemble.advance(1500)
        await ensemble.until(worker.close())
      })
      assert.equal(runs, 2)
      assert.match(warnings[0]?.detail ?? '', /retryInMs must be a non-negative number of milliseconds/)
    }
  })
})
