/** The ways in which each recipe can break, and their repairs. troubles.test.ts runs them. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Coord } from '../../../lib/index.ts'
import type { Operator, Trouble, WorkKind } from '../../../lib/operator/index.ts'
import type { JobRun } from '../../../lib/recipes/jobs/jobs.ts'

export interface Scene {
  readonly coord: Coord<unknown>
  /** Another member, for processes that crash. */
  readonly other: Coord<unknown>
  readonly operator: Operator
  readonly crash: () => void
  readonly restart: () => Promise<Coord<unknown>>
  readonly sleep: (ms: number) => Promise<unknown>
}

export interface Case {
  readonly kind: Trouble['kind']
  readonly text: RegExp
  /** The trouble that the group `acme` must show. */
  readonly ofGroup?: RegExp
  readonly crashes?: true
  /** Breaks the recipe, and resolves with the repair. */
  readonly arrange: (scene: Scene) => Promise<() => unknown>
}

const minute = 60_000
const quiet = <T extends { on(event: 'failed', listener: () => void): unknown }>(emitter: T): T => {
  emitter.on('failed', () => {})
  return emitter
}
const hang = (_: unknown, { signal }: { signal: AbortSignal }): Promise<unknown> => once(signal, 'abort')

/** A function that throws until it is repaired. */
function faulty<A extends unknown[]>(healthy: (...args: A) => unknown = () => {}) {
  let isBroken = true
  return {
    run: (...args: A): unknown => {
      if (isBroken) throw new Error('no disk')
      return healthy(...args)
    },
    repair: (): void => {
      isBroken = false
    },
  }
}

const ordered = { group: 'acme', orderKey: 'a' }
const every5s = { everyMs: 5000 }
const entityOptions = { address: 'http://a.example', load: String, unload: String }

async function failingRepeatingJob({ coord, sleep }: Scene, runMs: number): Promise<() => unknown> {
  const { run, repair } = faulty()
  quiet(await coord.jobs('x').work(() => sleep(runMs).then(() => run())))
  coord
    .jobs('x')
    .schedule('report', every5s, 1)
    .on('missed', () => {})
  await sleep(minute)
  return repair
}

const jobs: Record<string, Case> = {
  'a dead letter': {
    kind: 'failing',
    text: /^1 job failed: first \(Error: no disk\)/,
    ofGroup: /^1 job failed: first \(Error: no disk\)/,
    arrange: async ({ coord }) => {
      const { run, repair } = faulty()
      quiet(await coord.jobs('x').work(run, { attempts: 1 }))
      const job = await coord.jobs('x').submit(1, { id: 'first', group: 'acme' })
      await job.result().catch(() => {})
      return () => {
        repair()
        return job.retry()
      }
    },
  },
  'a job that keeps failing': {
    kind: 'failing',
    text: /^job first is in backoff after \d failures \(Error: no disk\)/,
    arrange: async ({ coord, sleep }) => {
      const { run, repair } = faulty()
      quiet(await coord.jobs('x').work(run, { attempts: 20 }))
      await coord.jobs('x').submit(1, { id: 'first' })
      await sleep(20_000)
      return repair
    },
  },
  'no worker': {
    kind: 'unattended',
    text: /^1 job is waiting, but there are no workers/,
    arrange: async ({ coord }) => {
      await coord.jobs('x').submit(1)
      return () => coord.jobs('x').work(() => {})
    },
  },
  'a drained worker': {
    kind: 'unattended',
    text: /^1 job is waiting, but all workers are draining/,
    arrange: async ({ coord, operator }) => {
      await coord.jobs('x').work(() => {})
      const [id] = (await coord.getChildren('/jobs/x/workers')).children
      await operator.workAction('/jobs/x', 'drainWorker', { id })
      await coord.jobs('x').submit(1)
      return () => coord.jobs('x').work(() => {})
    },
  },
  'a pause': {
    kind: 'paused',
    text: /^paused by .*: a move/,
    arrange: async ({ coord }) => {
      await coord.jobs('x').pause({ reason: 'a move' })
      return () => coord.jobs('x').resume()
    },
  },
  'a job that hangs': {
    kind: 'blocked',
    text: /^the oldest job, first, has been due for more than ten minutes/,
    arrange: async ({ coord, sleep }) => {
      await coord.jobs('x').work((value, run) => value === 'hang' && hang(value, run), { capacity: 1 })
      const job = await coord.jobs('x').submit('hang', { id: 'first' })
      await sleep(1000)
      await coord.jobs('x').submit('quick')
      await sleep(11 * minute)
      return () => job.cancel()
    },
  },
  'the rate of the queue': {
    kind: 'blocked',
    text: /^the queue has reached its rate/,
    arrange: async ({ coord }) => {
      await coord.jobs('x').setLimits({ rate: { limit: 1, perMs: 60 * minute } })
      await coord.jobs('x').work(() => {})
      for (const value of [1, 2]) await coord.jobs('x').submit(value)
      return () => coord.jobs('x').setLimits({})
    },
  },
  'an order key behind a dead letter': {
    kind: 'blocked',
    text: /^later jobs wait for the failed job first \(Error: no disk\)/,
    arrange: async ({ coord }) => {
      const { run, repair } = faulty()
      quiet(await coord.jobs('x').work(run, { attempts: 1 }))
      const job = await coord.jobs('x').submit(1, { id: 'first', orderKey: 'a' })
      await coord.jobs('x').submit(2, { orderKey: 'a' })
      return () => {
        repair()
        return job.retry()
      }
    },
  },
  'a paused group': {
    kind: 'paused',
    text: /^1 group is paused: acme \(paused by .*: a move\)/,
    ofGroup: /^paused by .*: a move/,
    arrange: async ({ coord }) => {
      await coord.jobs('x').group('acme').pause({ reason: 'a move' })
      return () => coord.jobs('x').group('acme').resume()
    },
  },
  'a group behind a dead letter': {
    kind: 'blocked',
    text: /^1 group is blocked: acme \(later jobs wait for the failed job first \(Error: no disk\)\)/,
    ofGroup: /^later jobs wait for the failed job first \(Error: no disk\)/,
    arrange: async ({ coord }) => {
      const { run, repair } = faulty()
      quiet(await coord.jobs('x').work(run, { attempts: 1 }))
      const job = await coord.jobs('x').submit(1, { id: 'first', ...ordered })
      await coord.jobs('x').submit(2, ordered)
      return () => {
        repair()
        return job.retry()
      }
    },
  },
  'a group behind a backoff': {
    kind: 'blocked',
    text: /^1 group is blocked: acme \(later jobs wait for job z, which is in backoff after \d failures? \(Error: no disk\)\)/,
    ofGroup: /^later jobs wait for job z, which is in backoff/,
    arrange: async ({ coord, sleep }) => {
      const { run, repair } = faulty()
      quiet(await coord.jobs('x').work(run, { attempts: 20 }))
      // The culprit sorts after the jobs that are examined.
      await coord.jobs('x').submit(1, { id: 'z', ...ordered })
      for (let count = 0; count < 12; count += 1) await coord.jobs('x').submit(2, ordered)
      await sleep(20_000)
      return repair
    },
  },
  'a group behind a job that is running its retry': {
    kind: 'blocked',
    text: /^1 group is blocked: acme \(later jobs wait for job first, which is being retried after 1 failure/,
    arrange: async ({ coord, sleep }) => {
      quiet(
        await coord.jobs('x').work((value, run) => (value === 2 || run.attempt > 1 ? sleep(15_000) : assert.fail())),
      )
      await coord.jobs('x').submit(1, { id: 'first', ...ordered })
      await coord.jobs('x').submit(2, ordered)
      await sleep(5000)
      return () => {}
    },
  },
  'a group at its rate': {
    kind: 'blocked',
    text: /^1 group is blocked: acme \(it has reached its rate\)/,
    ofGroup: /^it has reached its rate/,
    arrange: async ({ coord }) => {
      await coord.jobs('x').setLimits({ ratePerGroup: { limit: 1, perMs: 60 * minute } })
      await coord.jobs('x').work(() => {})
      for (const value of [1, 2]) await coord.jobs('x').submit(value, { group: 'acme' })
      return () => coord.jobs('x').setLimits({})
    },
  },
  'a group that has called retryAfter': {
    kind: 'blocked',
    text: /^1 group is blocked: acme \(job first has called retryAfter\)/,
    ofGroup: /^job first has called retryAfter/,
    arrange: async ({ coord }) => {
      await coord.jobs('x').work((_, run: JobRun) => run.attempt === 1 && run.retryAfter(60 * minute))
      await coord.jobs('x').submit(1, { id: 'first', group: 'acme' })
      return () => coord.jobs('x').group('acme').resume()
    },
  },
  'a repeating job that always fails': {
    kind: 'failing',
    text: /^the repeating job report is failing: the last \d+ runs failed: Error: no disk/,
    arrange: (scene) => failingRepeatingJob(scene, 0),
  },
}

const queue: Record<string, Case> = {
  'no consumer': {
    kind: 'unattended',
    text: /^1 item is waiting, but there are no consumers/,
    arrange: async ({ coord }) => {
      await coord.queue('/x').put(1)
      return () => coord.queue('/x').take()
    },
  },
  'a consumer that hangs': {
    kind: 'blocked',
    text: /^1 item is waiting, and the oldest has been due for more than ten minutes/,
    arrange: async ({ coord, sleep }) => {
      for (const value of [1, 2]) await coord.queue('/x').put(value)
      await coord.queue('/x').take()
      await sleep(11 * minute)
      return () => coord.queue('/x').take()
    },
  },
}

const schedule: Record<string, Case> = {
  'a function that throws': {
    kind: 'failing',
    text: /^the last \d+ runs failed: Error: no disk/,
    arrange: async ({ coord, sleep }) => {
      const { run, repair } = faulty()
      quiet(coord.schedule('x', every5s, () => run()))
      await sleep(20_000)
      return repair
    },
  },
  'a run that hangs': {
    kind: 'blocked',
    text: /^the last run has not ended/,
    arrange: async ({ coord, sleep }) => {
      const released = new AbortController()
      coord.schedule('x', every5s, () => released.signal.aborted || hang(1, released)).on('missed', () => {})
      await sleep(2 * minute)
      return () => released.abort()
    },
  },
  'a crash during a run': {
    kind: 'failing',
    text: /^the outcome of the last run is unknown/,
    crashes: true,
    arrange: async ({ coord, other, operator, sleep, crash }) => {
      other.schedule('x', '0 3 29 2 *', () => new Promise(() => {}))
      await sleep(1000)
      quiet(coord.schedule('x', '0 3 29 2 *', () => {}))
      await operator.workAction('/schedule/x', 'runSchedule')
      await sleep(15_000)
      crash()
      await sleep(minute)
      return () => operator.workAction('/schedule/x', 'runSchedule')
    },
  },
  'no process': {
    kind: 'unattended',
    text: /^no process is running this schedule/,
    arrange: async ({ coord, sleep }) => {
      const first = coord.schedule('x', every5s, () => {})
      await sleep(1000)
      await first.close()
      return () => coord.schedule('x', every5s, () => {})
    },
  },
  'a pause': {
    kind: 'paused',
    text: /^paused by .*: a move/,
    arrange: async ({ coord, operator, sleep }) => {
      coord.schedule('x', every5s, () => {})
      await sleep(1000)
      await operator.workAction('/schedule/x', 'pauseSchedule', { reason: 'a move' })
      return () => operator.workAction('/schedule/x', 'resumeSchedule')
    },
  },
  'a damaged record': {
    kind: 'failing',
    text: /^its record is damaged: delete \/schedule\/x\/record/,
    arrange: async ({ coord, sleep }) => {
      quiet(coord.schedule('x', every5s, () => {}))
      await sleep(1000)
      await coord.setData('/schedule/x/record', 'damaged')
      return () => coord.delete('/schedule/x/record')
    },
  },
  'a repeating job that always fails': {
    kind: 'failing',
    text: /^the last \d+ runs failed: Error: no disk/,
    arrange: (scene) => failingRepeatingJob(scene, 0),
  },
  'a repeating job that is replaced as soon as it fails': {
    kind: 'failing',
    text: /^the last \d+ runs failed: Error: no disk/,
    arrange: (scene) => failingRepeatingJob(scene, 7000),
  },
  'a repeating job that has become a dead letter': {
    kind: 'failing',
    text: /^the last \d+ runs failed: Error: no disk/,
    arrange: async ({ coord, sleep }) => {
      const { run, repair } = faulty()
      quiet(await coord.jobs('x').work(run, { attempts: 1 }))
      coord.jobs('x').schedule('report', every5s, 1)
      await sleep(20_000)
      return () => {
        repair()
        return coord.jobs('x').job('report').retry()
      }
    },
  },
  'a repeating job in a paused queue': {
    kind: 'paused',
    text: /^its job is waiting, because the queue is paused by .*: a move/,
    arrange: async ({ coord, sleep }) => {
      await coord.jobs('x').pause({ reason: 'a move' })
      await coord.jobs('x').work(() => {})
      coord.jobs('x').schedule('report', every5s, 1)
      await sleep(20_000)
      return () => coord.jobs('x').resume()
    },
  },
  'a repeating job without a worker': {
    kind: 'unattended',
    text: /^its job is waiting, but there are no workers/,
    arrange: async ({ coord, sleep }) => {
      coord.jobs('x').schedule('report', every5s, 1)
      await sleep(20_000)
      return () => coord.jobs('x').work(() => {})
    },
  },
  'a repeating job that hangs': {
    kind: 'blocked',
    text: /^the next run is overdue, because the previous job has not ended/,
    arrange: async ({ coord, sleep }) => {
      const released = new AbortController()
      await coord.jobs('x').work(() => released.signal.aborted || hang(1, released))
      coord
        .jobs('x')
        .schedule('report', every5s, 1)
        .on('missed', () => {})
      await sleep(2 * minute)
      return () => released.abort()
    },
  },
  'a repeating job whose worker is always busy': {
    kind: 'blocked',
    text: /^its job is waiting, and the previous one was still waiting/,
    arrange: async ({ coord, sleep }) => {
      await coord.jobs('x').work((value, run) => value === 'hang' && hang(value, run), { capacity: 1 })
      const job = await coord.jobs('x').submit('hang')
      coord.jobs('x').schedule('report', every5s, 1)
      await sleep(20_000)
      return () => job.cancel()
    },
  },
}

const workers: Record<string, Case> = {
  'a failed task': {
    kind: 'failing',
    text: /^1 task failed: k-march \(Error: no disk\)/,
    arrange: async ({ coord, operator }) => {
      const { run, repair } = faulty()
      const tasks = coord.workers('/x', { attempts: 1 })
      quiet(await tasks.work(run))
      await tasks.submit(1, { id: 'march' })
      return () => {
        repair()
        return operator.workAction('/x', 'retryTask')
      }
    },
  },
  'no worker': {
    kind: 'unattended',
    text: /^1 task is waiting, but there are no workers/,
    arrange: async ({ coord }) => {
      await coord.workers('/x').submit(1)
      return () => coord.workers('/x').work(() => {})
    },
  },
  'a task that keeps failing': {
    kind: 'failing',
    text: /^1 task keeps failing: k-march \(Error: no disk\)/,
    arrange: async ({ coord, sleep }) => {
      const { run, repair } = faulty()
      const tasks = coord.workers('/x')
      quiet(await tasks.work(run))
      await tasks.submit(1, { id: 'march' })
      await sleep(12 * minute)
      return () => {
        repair()
        return sleep(12 * minute)
      }
    },
  },
  'more partitions than capacity': {
    kind: 'blocked',
    text: /^1 task is waiting, but the capacity of all workers is taken by partitions/,
    arrange: async ({ coord }) => {
      await coord.workers('/x').partition({ europe: 1, asia: 2 })
      await coord.workers('/x').work(hang, { capacity: 1 })
      return () => coord.workers('/x').work(hang)
    },
  },
  'a task that hangs': {
    kind: 'blocked',
    text: /^1 task is waiting, but the capacity of all workers is taken by tasks that have run for more than ten/,
    arrange: async ({ coord, sleep }) => {
      await coord.workers('/x').work(hang, { capacity: 1 })
      for (const value of [1, 2]) await coord.workers('/x').submit(value)
      await sleep(11 * minute)
      return () => coord.workers('/x').work(() => {})
    },
  },
  'a partition that keeps crashing its worker': {
    kind: 'failing',
    text: /^the workers of 1 partition keep crashing: k-europe/,
    crashes: true,
    arrange: async ({ coord, other, crash, restart, sleep }) => {
      await coord.workers('/x').partition({ europe: 1 })
      for (let crashes = 0, member = other; ; crashes += 1) {
        await new Promise((resolve) => void member.workers('/x').work((value, run) => hang(resolve(value), run)))
        await sleep(1000)
        if (crashes === 2) return () => sleep(6 * minute)
        crash()
        member = await restart()
      }
    },
  },
  ...Object.fromEntries(
    Object.entries({ 'at once': 0, 'after most of its time': 4 * minute }).map(([when, runMs]): [string, Case] => [
      `a partition that always fails ${when}`,
      {
        kind: 'failing',
        text: /^1 partition keeps failing: k-europe \(Error: no disk\)/,
        arrange: async ({ coord, sleep }) => {
          const { run, repair } = faulty(hang)
          await coord.workers('/x').partition({ europe: 1 })
          quiet(await coord.workers('/x').work((value, task) => sleep(runMs).then(() => run(value, task))))
          await sleep(2 * minute + 10.5 * runMs)
          // A partition has recovered once a run has lasted five minutes.
          return () => {
            repair()
            return sleep(6 * minute)
          }
        },
      },
    ]),
  ),
}

const entities: Record<string, Case> = {
  'no owner': {
    kind: 'unattended',
    text: /^serves no keys: there are no owners/,
    arrange: async ({ coord }) => {
      await (await coord.entities('/x', entityOptions)).close()
      return () => coord.entities('/x', entityOptions)
    },
  },
  'a load that always throws': {
    kind: 'failing',
    text: /^load keeps failing at http:\/\/a\.example: Error: no disk/,
    arrange: async ({ coord }) => {
      const { run, repair } = faulty()
      const rooms = await coord.entities('/x', { ...entityOptions, load: () => run() })
      for (const key of ['a', 'b', 'c']) await rooms.use(key, String).catch(() => {})
      return () => {
        repair()
        return rooms.use('a', String)
      }
    },
  },
  'an owner that never starts its partitions': {
    kind: 'blocked',
    text: /^48 partitions are not served: http:\/\/b\.example has not started its share/,
    arrange: async ({ coord, sleep }) => {
      await coord.entities('/x', entityOptions)
      const id = 'b'.repeat(32)
      const record = { name: 'http://b.example', capacity: null, isDraining: false }
      await coord.create(`/x/workers/${id}`, record, { mode: 'ephemeral' })
      await coord.create(`/x/inbox/${id}`)
      await sleep(2 * minute)
      return () => coord.delete(`/x/workers/${id}`)
    },
  },
}

const address = { address: '127.0.0.1', port: 80 }

const service: Record<string, Case> = {
  'a drained instance': {
    kind: 'unattended',
    text: /^takes no requests: all instances are draining/,
    arrange: async ({ coord }) => {
      const instance = await coord.services.register('x', address)
      await instance.drain()
      return () => instance.resume()
    },
  },
  'a closed instance': {
    kind: 'unattended',
    text: /^takes no requests: there are no instances/,
    arrange: async ({ coord }) => {
      await (await coord.services.register('x', address)).close()
      return () => coord.services.register('x', address)
    },
  },
  'an instance that crashed before its node was deleted': {
    kind: 'unattended',
    text: /^takes no requests: there are no instances/,
    crashes: true,
    arrange: async ({ coord, other, crash, sleep }) => {
      await other.services.register('x', address)
      await sleep(1000)
      crash()
      while ((await coord.exists('/services/x').catch(() => true)) !== undefined) await sleep(10_000)
      return () => coord.services.register('x', address)
    },
  },
}

const configuration: Record<string, Case> = {
  'a damaged rollout': {
    kind: 'failing',
    text: /^no process can read the rollout in \/x\/\.rollout/,
    arrange: async ({ coord }) => {
      await using flags = await coord.treeCache('/x')
      await flags.publish({ colour: 1 })
      await flags.rollOut({ colour: 2 }, { percent: 10 })
      await coord.setData('/x/.rollout', 'damaged')
      return () => coord.delete('/x/.rollout')
    },
  },
}

export const cases: Record<WorkKind, Record<string, Case>> = {
  jobs,
  queue,
  schedule,
  workers,
  entities,
  service,
  configuration,
}
