/**
 * Takes the rules, exceptions and procedures of docs/guides/changing-your-application.md through a deploy and back. The
 * firing that an edit keeps needs a pause between the versions, so behaviour/schedules/edited-schedule.test.ts has it.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type Coord, CREATOR_ALL_ACL, OPEN_ACL } from '../../../lib/index.ts'
import type { TaskRun, Worker } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { type Change, deployAndRollBack, type Fleet, type Process } from './application-fleet.ts'

interface Row extends Change {
  /** The observation in each phase, or a single one for all phases. */
  readonly expected: string
}

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const distinct = (items: readonly unknown[]): string => [...new Set(items.map(String))].sort().join('+') || 'none'
const quiet = async (worker: Promise<Worker>): Promise<unknown> => (await worker).on('failed', () => {})
const fail = (): Promise<never> => Promise.reject(new Error('broken'))
const read = (_value: unknown, run: TaskRun): Promise<unknown> => once(run.signal, 'abort')
const codeOf = ({ code }: { code: string }): string => code.replace('COORD_', '')
const newest = ({ processes }: Fleet): Process => processes.at(-1) as Process
const encoded = ({ coord, version }: Process) => coord.namespace('/', { valueEncoding: version ? 'cbor' : 'json' })

/** Makes a request in each process, the newest first, and observes the distinct results. */
const results = (request: (process: Process, fleet: Fleet) => Promise<unknown>) => async (fleet: Fleet) => {
  const all: unknown[] = []
  for (const process of fleet.processes.toReversed()) all.push(await request(process, fleet).catch(codeOf))
  return distinct(all)
}

/** Observes how many permits all processes get for a new key. */
const permits =
  (optionsOf: (version: number) => { limit: number; perMs: number }) =>
  async ({ processes, ensemble: { now } }: Fleet) => {
    const limits = processes.map(({ coord, version }) => coord.rateLimit('api', optionsOf(version)))
    const granted = await Promise.all(limits.flatMap((limit) => range(5).map(() => limit.tryTake(`${now}`))))
    return granted.filter(Boolean).length
  }

/** Observes how many calls of `work` overlap if each process makes three. */
const overlaps = (guard: (process: Process, work: () => Promise<void>) => Promise<unknown>) => async (fleet: Fleet) => {
  fleet.log.length = 0
  await Promise.all(fleet.processes.flatMap((process) => range(3).map(() => guard(process, () => occupy(fleet)))))
  let running = 0
  return Math.max(...fleet.log.map((change) => (running += change as number)))
}

async function occupy({ ensemble, log }: Fleet): Promise<void> {
  log.push(1)
  await ensemble.sleep(100)
  log.push(-1)
}

async function withLease(coord: Coord<unknown>, size: number, work: () => Promise<void>): Promise<void> {
  await using _lease = await coord.semaphore('/old', size).acquire()
  await work()
}

async function loggedInASecond({ ensemble, log }: Fleet): Promise<string> {
  log.length = 0
  await ensemble.sleep(1000)
  return distinct(log)
}

async function taskIds({ admin }: Fleet): Promise<string> {
  return distinct((await admin.workers('/shards').status()).tasks.map(({ id }) => id.slice(2)))
}

async function setAcls(coord: Coord<unknown>, path: string, acl: typeof OPEN_ACL): Promise<void> {
  try {
    await coord.setAcl(path, acl)
    for (const name of (await coord.getChildren(path)).children) await setAcls(coord, `${path}/${name}`, acl)
  } catch (error) {
    if (Object(error).code !== 'COORD_NO_NODE') throw error
  }
}

const aclOf = (version: number) => (version === 2 ? { acl: CREATOR_ALL_ACL } : {})
const takePermit = ({ coord, version }: Process) =>
  coord.rateLimit('api', { limit: 99, perMs: 60_000, ...aclOf(version) }).tryTake('ann')

/** Version 1 authenticates, and version 2 passes `acl`. */
const addingAnAcl = (
  path: string,
  request: (process: Process) => Promise<unknown>,
  work?: (process: Process) => unknown,
): Row => ({
  deploys: 2,
  async start(process) {
    if (process.version > 0) await process.coord.addAuth('digest', 'payroll:a password')
    await work?.(process)
  },
  async beforeDeploy(from, to, fleet) {
    const { coord } = newest(fleet)
    const parent = path.slice(0, path.lastIndexOf('/'))
    if (to === 0) {
      await setAcls(coord, path, OPEN_ACL)
      await coord.setAcl(parent, OPEN_ACL)
    }
    if (from !== 2) return
    await setAcls(coord, path, CREATOR_ALL_ACL)
    await coord.setAcl(parent, [...CREATOR_ALL_ACL, { scheme: 'world', id: 'anyone', permissions: 'cr' }])
    await assert.rejects(request({ coord: fleet.admin, version: 0 }), { code: 'COORD_NO_AUTH' })
  },
  observe: results(request),
  expected: 'true',
})

/** Version 1 handles the new type, and the last version submits it. */
const addingAJobType = (deploys: number, expected: string): Row => ({
  deploys,
  start: ({ coord, version }) =>
    quiet(coord.jobs('q').work((type) => (type === 'mail' || version > 0 ? 'sent' : fail()), { attempts: 1 })),
  async observe(fleet) {
    const { coord, version } = newest(fleet)
    const jobs = await Promise.all(range(4).map(() => coord.jobs('q').submit(version === deploys ? 'sms' : 'mail')))
    return distinct(await Promise.all(jobs.map((job) => job.result().catch(codeOf))))
  },
  expected,
})

/** The new version leads from 03:30 until 04:30. Observes the hours of all firings so far. */
const movingAFiring = (hours: readonly number[], expected: string): Row => ({
  start({ coord, version }, { admin, ensemble, log }) {
    const wallOf = (client: Coord<unknown>): number => client.recipeContext().clock.wallNow()
    ensemble.jumpWallClock(coord, wallOf(admin) - wallOf(coord))
    coord.schedule('report', `0 ${hours[version]} * * *`, ({ scheduledAt }) => log.push(scheduledAt.getUTCHours()), {
      timeZone: 'UTC',
    })
  },
  async beforeDeploy(from, _to, { admin, ensemble, processes }) {
    for (const coord of [admin, ...processes.map((process) => process.coord)])
      ensemble.jumpWallClock(coord, (from === 0 ? 3.5 : 1) * 3_600_000)
    await ensemble.sleep(11_000)
  },
  observe: ({ log }) => log.join('+') || 'none',
  expected,
})

/** Only the new version has the recipe. Observes whether it runs, and otherwise whether its path exists. */
const removing = (path: string, start: (coord: Coord<unknown>, onRun: () => unknown) => unknown): Row => ({
  start: ({ coord, version }, { log }) => version === 1 && start(coord, () => log.push('runs')),
  async observe(fleet) {
    if ((await loggedInASecond(fleet)) === 'runs') return 'runs'
    return (await fleet.admin.exists(path)) === undefined ? 'none' : 'stored'
  },
  cleanUp: ({ admin }) => admin.delete(path, { recursive: true }),
  expected: 'none runs runs runs stored none',
})

const limitingJobs = (option: 'runningMax' | 'runningMaxPerGroup'): Row => ({
  start: ({ coord, version }, fleet) =>
    coord.jobs('q').work(() => occupy(fleet), { capacity: 5, [option]: version ? 4 : 2 }),
  observe: overlaps(async ({ coord }) => (await coord.jobs('q').submit(1, { group: 'ann' })).result()),
  expected: '2 2 4 2 2',
})

const changingAttempts = (isInStep: boolean, expected: string): Row => ({
  start: ({ coord, version }, { log }) =>
    quiet(
      coord.jobs('q').work(
        (_value, run) => {
          const attempt = (): Promise<never> => {
            log.push('attempt')
            run.retryInMs = 10
            return fail()
          }
          return isInStep ? run.step('car', attempt).catch(() => 'caught') : attempt()
        },
        { attempts: version ? 8 : 2 },
      ),
    ),
  observe: results(async ({ coord }, { log }) => {
    log.length = 0
    const outcome = await (await coord.jobs('q').submit(1)).result().catch(() => 'dead')
    return `${String(outcome)}:${log.length}`
  }),
  expected,
})

const changingAPartition = (newKey: string, expected: string): Row => ({
  async start({ coord, version }) {
    await coord.workers('/shards').work((value, run) => Promise.all([run.report(value), read(value, run)]))
    await coord.workers('/shards').partition(version ? { [newKey]: 'new' } : { a: 'old' })
  },
  observe: async ({ admin }) => distinct((await admin.workers('/shards').status()).tasks.map(({ report }) => report)),
  expected,
})

const limitOf = results(async ({ coord, version }) => {
  const parse = (value: unknown): unknown => (version > 0 || typeof value === 'number' ? value : assert.fail())
  await using cache = await coord.cache('/limit', { parse, default: 5 })
  cache.on('invalid', () => {})
  return cache.value
})

const rows: Readonly<Record<string, Row>> = {
  'an option leaves with its process': {
    observe: permits((version) => ({ limit: version ? 4 : 2, perMs: 60_000 })),
    expected: '2 4 4 4 2',
  },
  'a renamed lock has two holders': {
    observe: overlaps(({ coord, version }, work) => coord.withLock(`/lock-${version}`, work)),
    expected: '1 2 1 2 1',
  },
  'a renamed schedule fires in both versions': {
    start: ({ coord, version }, { log }) =>
      coord.schedule(`tick-${version}`, { everyMs: 1000 }, () => log.push(version)).on('missed', () => {}),
    observe: loggedInASecond,
    expected: '0 0+1 1 0+1 0',
  },

  'the lowest runningMax applies': limitingJobs('runningMax'),
  'the lowest runningMaxPerGroup applies': limitingJobs('runningMaxPerGroup'),
  'the lower attempts end a job': changingAttempts(false, 'dead:2 dead:2 dead:8 dead:2 dead:2'),
  'the lower attempts fail a step into its catch': changingAttempts(
    true,
    'caught:2 caught:2 caught:8 caught:2 caught:2',
  ),
  "the master's policy and the lower attempts apply to tasks": {
    start: ({ coord, version }, { log }) =>
      quiet(
        coord
          .workers('/tasks', version ? { attempts: 3, policy: 'sticky' } : { attempts: 2 })
          .work(() => log.push(coord) && fail()),
      ),
    async observe({ admin, log }) {
      log.length = 0
      await (await admin.workers('/tasks').submit(1)).finished()
      return `${log.length}-on-${new Set(log).size}`
    },
    expected: '2-on-2 2-on-2 3-on-1 2-on-1 2-on-2',
  },
  'the last list of partitions wins': {
    start: ({ coord, version }) => coord.workers('/shards').partition(version ? { a: 1 } : { a: 1, b: 2 }),
    observe: taskIds,
    expected: 'a+b a a a+b a+b',
  },
  'a partition follows its last value': changingAPartition('a', 'old new new old old'),
  "a new key changes a partition's value": changingAPartition('a2', 'old new new old old'),
  'resize overrides the permits of every version': {
    beforeDeploy: (from, _to, { admin }) => from === 0 && admin.semaphore('/old', 2).resize(3),
    observe: overlaps(({ coord, version }, work) => withLease(coord, version ? 1 : 2, work)),
    cleanUp: ({ admin }) => admin.setData('/old', undefined),
    expected: '2 3 3 3 3 2',
  },
  'a semaphore on a new path ignores a lock': {
    observe: overlaps(({ coord, version }, work) =>
      version ? withLease(coord, 1, work) : coord.withLock('/lock', work),
    ),
    expected: '1 2 1 2 1',
  },
  'both periods of a rate limit are granted': {
    observe: permits((version) => ({ limit: 2, perMs: version ? 30_000 : 60_000 })),
    expected: '2 4 2 4 2',
  },
  'a schedule and its repeating job both fire': {
    start({ coord, version }, { log }) {
      const times = { everyMs: 1000 }
      const schedule = version ? coord.jobs('q').schedule('tick', times, 1) : coord.schedule('tick', times, () => {})
      schedule.on('fired', () => log.push(version)).on('missed', () => {})
    },
    observe: loggedInASecond,
    expected: '0 0+1 1 0+1 0',
  },

  'a job type that is added in one deploy fails on old workers': addingAJobType(
    1,
    'sent JOB_FAILED+sent sent JOB_FAILED+sent sent',
  ),
  'a job type is added in two deploys': addingAJobType(2, 'sent'),
  'a value changes its shape in two deploys': {
    deploys: 2,
    observe: results(async ({ coord, version }) => {
      const users = coord.keyValue('users')
      const user = (await users.get('1')) ?? 'ann'
      await users.set('1', version === 2 ? { name: 'ann' } : 'ann')
      return version > 0 ? (Object(user).name ?? user) : user
    }),
    expected: 'ann',
  },
  'a busy queue is renamed in three deploys': {
    deploys: 3,
    async start({ coord, version }, { log }) {
      for (const name of [...(version < 3 ? ['mails'] : []), ...(version > 0 ? ['messages'] : [])])
        await coord.jobs(name).work(async (_value, run) => {
          await run.sleep('pause', 4000)
          log.push('sent')
        })
    },
    async beforeDeploy(_from, to, { admin, ensemble }) {
      while (to === 0 || to === 3) {
        const { waiting, running } = await admin.jobs(to === 3 ? 'mails' : 'messages').counts()
        if (waiting + running === 0) return
        await ensemble.sleep(500)
      }
    },
    observe: results(
      async ({ coord, version }) =>
        (await coord.jobs(version < 2 ? 'mails' : 'messages').submit(1, { delayMs: 4000 })).isNew,
    ),
    async cleanUp({ ensemble, log }) {
      await ensemble.sleep(10_000)
      assert.equal(log.length, 26, 'two jobs from each of 13 phases')
    },
    expected: 'true',
  },
  'a lock is renamed in two deploys': {
    deploys: 2,
    observe: overlaps(({ coord, version }, work) => {
      const inner = version > 0 ? () => coord.withLock('/new', work) : work
      return version < 2 ? coord.withLock('/old', inner) : inner()
    }),
    expected: '1',
  },
  'a lock becomes a semaphore in two deploys': {
    deploys: 2,
    observe: overlaps(({ coord, version }, work) => {
      const inner = version > 0 ? () => withLease(coord, 1, work) : work
      return version < 2 ? coord.withLock('/lock', inner) : inner()
    }),
    expected: '1',
  },
  'an ACL that is added in one deploy locks the old version out, also after the rollback': {
    start: ({ coord, version }) => version > 0 && coord.addAuth('digest', 'payroll:a password'),
    observe: results(({ coord, version }) => takePermit({ coord, version: 2 * version })),
    async cleanUp({ admin }) {
      await admin.addAuth('digest', 'payroll:a password')
      await setAcls(admin, '/limits/api', OPEN_ACL)
    },
    expected: 'true NO_AUTH+true true NO_AUTH+true NO_AUTH true',
  },
  'a rate limit gets an ACL in two deploys': addingAnAcl('/limits/api', takePermit),
  'a job queue gets an ACL in two deploys': addingAnAcl(
    '/jobs/salaries',
    async ({ coord, version }) => (await coord.jobs('salaries', aclOf(version)).submit(1)).result(),
    ({ coord, version }) => coord.jobs('salaries', aclOf(version)).work(() => true),
  ),
  'a key-value store gets an ACL in two deploys': addingAnAcl('/key-value/users', async ({ coord, version }) => {
    const users = coord.keyValue('users', aclOf(version))
    await users.set(`${version}`, true)
    return (await users.get('2')) ?? true
  }),

  "a schedule has its leader's times": {
    start: ({ coord, version }, { log }) =>
      coord.schedule('tick', { everyMs: version ? 500 : 1000 }, () => log.push(version)),
    observe: (fleet) => loggedInASecond(fleet).then(() => fleet.log.length),
    expected: '1 1 2 2 1',
  },
  'a firing that moves to a later time runs twice': movingAFiring([3, 4], 'none 3 3 3+4 3+4'),
  'a firing that moves to an earlier time does not run': movingAFiring([4, 3], 'none'),
  'CBOR cannot be rolled back': {
    start: (process, { log }) =>
      (process.version > 0 || log.push('start') === 1) && encoded(process).keyValue('users').set('1', { name: 'ann' }),
    observe: results(async (process) => Object(await encoded(process).keyValue('users').get('1')).name),
    expected: 'ann BAD_DATA+ann ann BAD_DATA+ann BAD_DATA',
  },
  'CBOR in a namespace for new data can be rolled back': {
    observe: results(async ({ coord, version }) => {
      const newData = coord.namespace('/workflows', { valueEncoding: 'cbor' })
      if (version > 0) await newData.keyValue('users').set('1', new Date(0))
      const users = coord.keyValue('users')
      if (version > 0 || (await users.get('1')) === undefined) await users.set('1', 'ann')
      return users.get('1')
    }),
    expected: 'ann',
  },
  'a step whose result is in CBOR rejects after the rollback': {
    start: (process, { log }) =>
      encoded(process)
        .jobs('q')
        .work(async (_value, run) => {
          await run.step('charge', () => ({ cents: 1 })).catch((error) => log.push(codeOf(error)))
          await run.waitFor('packed')
        }),
    beforeDeploy: (from, _to, { admin, ensemble }) =>
      from === 1 &&
      admin
        .jobs('q')
        .submit(1, { id: 'order' })
        .then(() => ensemble.sleep(3000)),
    observe: ({ log }) => distinct(log),
    cleanUp: ({ admin }) => admin.jobs('q').job('order').send('packed'),
    expected: 'none none none none none BAD_DATA',
  },

  'partitions that a version fails run in the other one': {
    async start({ coord, version }) {
      const shards = coord.workers('/shards', { attempts: 2 })
      await quiet(shards.work(version ? fail : read, { capacity: 6 }))
      await shards.partition(Object.fromEntries(range(6).entries()))
    },
    async observe({ admin, ensemble }) {
      // The backoff of a failing partition lasts up to 30 s.
      await ensemble.sleep(45_000)
      return (await admin.workers('/shards').status()).tasks.filter(({ state }) => state === 'running').length
    },
    expected: '6 6 0 6 6',
  },
  'a list of partitions outlives its process': {
    start: ({ coord, version }) => version > 0 && coord.workers('/shards').partition({ a: 1 }),
    observe: taskIds,
    cleanUp: ({ admin }) => admin.delete('/shards', { recursive: true }),
    expected: 'none a a a a none',
  },
  'dead letters stay until they are retried': {
    start: ({ coord, version }) => quiet(coord.jobs('q').work(() => version > 0 && fail(), { attempts: 1 })),
    beforeDeploy: async (from, _to, { admin }) =>
      (await admin.jobs('q').submit(1, { id: `${from}` })).result().catch(codeOf),
    observe: async ({ admin }) => (await admin.jobs('q').counts()).failed,
    cleanUp: ({ admin }) => admin.jobs('q').job('1').retry(),
    expected: '0 0 0 1 1 0',
  },
  'jobs stay in a queue without workers': {
    start: ({ coord, version }) => version > 0 && coord.jobs('q').submit(1),
    observe: async ({ admin }) => (await admin.jobs('q').counts()).waiting,
    cleanUp: ({ admin }) => admin.delete('/jobs/q', { recursive: true }),
    expected: '0 1 2 2 2 0',
  },
  'configuration stays, and the old version uses its default': {
    start: async ({ coord, version }) => version > 0 && (await coord.cache('/limit')).set('high'),
    observe: limitOf,
    cleanUp: async ({ admin }) => (await admin.cache('/limit')).set(10),
    expected: '5 5+high high 5+high 5 10',
  },
  'a rollout stays open': {
    beforeDeploy: async (from, _to, fleet) =>
      from === 1 && (await newest(fleet).coord.cache('/limit')).rollOut(20, { percent: 100 }),
    observe: limitOf,
    cleanUp: async ({ admin }) => (await admin.cache('/limit')).cancelRollOut(),
    expected: '5 5 5 20 20 5',
  },
  'a removed schedule keeps its record': removing('/schedule/tick', (coord, onRun) =>
    coord.schedule('tick', { everyMs: 1000 }, onRun),
  ),
  'a removed repeating job keeps its record': removing('/jobs/q/schedules/a%20tick', (coord, onRun) =>
    coord.jobs('q').schedule('a tick', { everyMs: 1000 }, 1).on('fired', onRun),
  ),
  'a repeating job that comes back submits one job at once': {
    start({ coord, version }, { ensemble, log }) {
      if (log.includes('removed')) ensemble.jumpWallClock(coord, 9 * 86_400_000)
      if (version === 0)
        coord
          .jobs('q')
          .schedule('news', '0 9 * * 1', 1, { timeZone: 'UTC' })
          .on('fired', () => log.push('fired'))
    },
    beforeDeploy: (from, _to, { log }) => from === 1 && log.push('removed'),
    observe: ({ log }) => log.filter((entry) => entry === 'fired').length,
    expected: '0 0 0 1 1',
  },
}

describe('in a rolling deploy of the application and its rollback @slow', () => {
  for (const [title, row] of Object.entries(rows))
    it(title, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
      const observations = await deployAndRollBack(ensemble, row)
      assert.equal(new Set(observations).size === 1 ? observations[0] : observations.join(' '), row.expected)
    })
})
