/** Failed jobs, steps and tasks are retried in an ensemble whose members run 0.10.0 and the current release. */
import assert from 'node:assert/strict'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { founders, until } from '../sockets/fixture.ts'

type Perform = (run: JobRun, attempt: () => unknown) => unknown

const kinds: Readonly<Record<string, Perform>> = {
  jobs: (_run, attempt) => attempt(),
  steps: (run, attempt) => run.step('send', attempt),
}

/**
 * Runs five jobs with a worker in each process. The first two attempts at each job fail. Returns the processes that
 * attempted each job.
 */
async function runJobs(coords: readonly Coord<unknown>[], queue: string, perform: Perform) {
  const tried: Coord<unknown>[][] = Array.from({ length: 5 }, () => [])
  const workers = await Promise.all(
    coords.map(async (coord) => {
      const fn = (value: unknown, run: JobRun): unknown => {
        run.retryInMs = 1
        return perform(run, () => {
          if ((tried[value as number]?.push(coord) ?? 0) <= 2) throw new Error('no database')
          return value
        })
      }
      return (await coord.jobs(queue).work(fn, { capacity: 10, attempts: 3 })).on('failed', () => {})
    }),
  )
  const jobs = await Promise.all(tried.map((_, index) => (coords[0] as Coord<unknown>).jobs(queue).submit(index)))
  assert.deepEqual(await Promise.all(jobs.map((job) => job.result())), [0, 1, 2, 3, 4])
  await Promise.all(workers.map((worker) => worker.close()))
  return tried
}

it('an ensemble with a member of 0.10.0 retries every job, step and task, whichever release leads', async () => {
  const [first, second] = founders(await freePorts(2))
  const joining = (await released('0.10.0')).joinEnsemble({ ...first, valueEncoding: 'json' })
  await using fresh = await joinEnsemble({ ...second, valueEncoding: 'json' })
  await using old = await joining
  for (const [leader, other] of [
    [old, fresh],
    [fresh, old],
  ] as const) {
    const { name } = leader.member
    if (fresh.member.leader?.name !== name) await fresh.transferLeadership(name)
    await until(`${name} leads`, () => [old, fresh].every(({ member }) => member.leader?.name === name))

    for (const [kind, perform] of Object.entries(kinds)) {
      const tried = await runJobs([leader, other], `${kind}-${name}`, perform)
      for (const attempts of tried) assert.equal(attempts.length, 3)
      // Only a current worker records that it has failed a job, but both dispatchers act on that record.
      const afterFresh = tried.flatMap((attempts) => attempts.filter((_, index) => attempts[index - 1] === fresh))
      assert.ok(afterFresh.length > 0 && afterFresh.every((coord) => coord === old))
    }

    // The first worker becomes the master, and only a current master avoids a worker.
    const tried: Coord<unknown>[] = []
    const work = async (coord: Coord<unknown>) =>
      (await coord.workers(`/${name}`).work(() => assert.ok(tried.push(coord) > 1))).on('failed', () => {})
    await using master = await work(leader)
    await until('the first worker is the master', () => master.isMaster)
    await using _second = await work(other)
    assert.equal(await (await other.workers(`/${name}`).submit(1)).finished(), 'done')
    assert.deepEqual([tried.length, new Set(tried).size], [2, leader === fresh ? 2 : 1])
  }
})
