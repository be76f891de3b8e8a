/**
 * Checks that no query of the public API reports "unknown" as "no" in a process that has lost its quorum while the
 * other members continue. Every new method whose name looks like a query needs a row here.
 */
import assert from 'node:assert/strict'
import { CoordError } from '../../../lib/base/errors.ts'
import { Client } from '../../../lib/coord/client.ts'
import { Coord } from '../../../lib/coord/coord.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { Cache, TreeCache } from '../../../lib/recipes/config/cache.ts'
import { Counter } from '../../../lib/recipes/counters/counter.ts'
import { Names, WatchedName } from '../../../lib/recipes/counters/names.ts'
import { GroupView } from '../../../lib/recipes/groups/group.ts'
import { Job } from '../../../lib/recipes/jobs/job.ts'
import { Jobs } from '../../../lib/recipes/jobs/jobs.ts'
import { KeyValue } from '../../../lib/recipes/key-value/key-value.ts'
import { Election } from '../../../lib/recipes/locks/election.ts'
import { Held, Lock } from '../../../lib/recipes/locks/held.ts'
import { MultiLock } from '../../../lib/recipes/locks/lock.ts'
import { Semaphore } from '../../../lib/recipes/locks/semaphore.ts'
import { Queue } from '../../../lib/recipes/queues/queue.ts'
import { RateLimit } from '../../../lib/recipes/rate-limits/rate-limit.ts'
import { Schedule } from '../../../lib/recipes/schedules/schedule.ts'
import { ServiceView } from '../../../lib/recipes/services/service-view.ts'
import { SubmittedTask, Worker, Workers } from '../../../lib/recipes/workers/workers.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'

const classes = {
  Cache,
  Client,
  Coord,
  Counter,
  Election,
  GroupView,
  Held,
  Job,
  Jobs,
  Lock,
  MultiLock,
  Names,
  KeyValue,
  Operator,
  Queue,
  RateLimit,
  Schedule,
  Semaphore,
  ServiceView,
  SubmittedTask,
  TreeCache,
  WatchedName,
  Worker,
  Workers,
}

/** Matches the names of methods and properties that query state. */
const question =
  /^(?:(?:try|is|can|may|has)[A-Z]\w*|claim|compareAndSet|counts|failed|held|history|leader|locks?|lockStatus|remove|requestRelease|resolve|sessions|size|stale|status|term)$/

type Ensemble = TestEnsemble<3, unknown>
type Ask = (a: Coord<unknown>, prepared: Prepared) => unknown

/** Queries that must reject with an outage error, immediately or after the request timeout. */
const rejecting: Readonly<Record<string, Ask>> = {
  'Client.tryLock': (a) => a.tryLock('/free'),
  'Client.tryLock on a lock that was held before the outage': (a) => a.tryLock('/held'),
  'Client.claim': (a) => a.claim('nightly'),
  'Client.requestRelease': (a) => a.requestRelease('/taken-later'),
  'Counter.compareAndSet': (a) => a.counter('/count').compareAndSet(7, 8),
  'Queue.tryTake': (a) => a.queue('/jobs').tryTake(),
  'Queue.tryTake on a priority queue': (a) => a.priorityQueue('/jobs').tryTake(),
  'Queue.remove': (a, { item }) => a.queue('/items').remove(item),
  'KeyValue.get': (a) => a.keyValue('codes').get('ann'),
  'RateLimit.tryTake': (a) => a.rateLimit('logins', { limit: 1, perMs: 3_600_000 }).tryTake('ann'),
  'Semaphore.tryAcquire': (a) => a.semaphore('/seats', 1).tryAcquire(),
}

/** Local reads, which may be stale, and must reject once the member has detected the loss of its quorum. */
const local: Readonly<Record<string, Ask>> = {
  'Client.lockStatus': (a) => a.lockStatus('/held'),
  'Names.resolve': (a) => a.names('/names').resolve('free'),
  'Job.status': (a) => a.jobs('mails').job('first').status(),
  'Job.tryCancel': (a) => a.jobs('mails').job('first').tryCancel(),
  'Job.tryRetry': (a) => a.jobs('mails').job('first').tryRetry(),
  'Jobs.counts': (a) => a.jobs('mails').counts(),
  'Jobs.failed': (a) => a.jobs('mails').failed(),
  'Queue.size': (a) => a.queue('/items').size(),
  'RateLimit.status': (a) => a.rateLimit('logins', { limit: 1, perMs: 3_600_000 }).status('bob'),
  'Schedule.history': (_, { schedule }) => schedule.history(),
  'Workers.status': (a) => a.workers('/tasks').status(),
}

/** Queries for which `true` is a guarantee, so `false` means "no or unknown". */
const certain: Readonly<Record<string, Ask>> = {
  'Coord.canStop': (a) => a.canStop(),
  'Election.isLeader': (_, { election }) => election.isLeader,
  'Election.term': (_, { election }) => election.term !== undefined,
  'Held.held': (_, { lock }) => lock.held,
  'MultiLock.held': (_, { locks }) => locks.held,
  'Operator.mayStop': async (a) => (await new Operator(a).mayStop()).mayStop,
  'Operator.mayStopAll': async (a) => (await new Operator(a).mayStopAll({ members: ['a'] })).mayStop,
  'Schedule.isLeader': (_, { schedule }) => schedule.isLeader,
  'Worker.isMaster': (_, { worker }) => worker.isMaster,
}

/** Views, which keep their last state and must report it as stale. */
const stale: Readonly<Record<string, Ask>> = {
  'Cache.stale': async (_, { views }) => views[0].stale,
  'TreeCache.stale': (_, { views }) => views[1].stale,
  'GroupView.stale': (_, { views }) => views[2].stale,
  'ServiceView.stale': (_, { views }) => views[3].stale,
  'WatchedName.stale': (_, { views }) => views[4].stale,
  'Election.stale': (_, { election }) => election.stale,
  'Election.leader': (_, { election }) => election.stale,
  'Operator.history': async (a) => (await new Operator(a).history('/held')).stale,
  'Operator.lock': async (a) => {
    const { stale, isHeld, holders } = await new Operator(a).lock('/held')
    return stale === true && isHeld === undefined && holders.length === 1
  },
  'Operator.locks': async (a) => {
    const { stale, locks } = await new Operator(a).locks()
    return stale === true && locks.length > 0 && locks.every(({ isHeld }) => isHeld === undefined)
  },
  'Operator.work': async (a) => (await new Operator(a).work()).stale,
  'Operator.sessions': async (a) => (await new Operator(a).sessions()).stale,
}

/** Names that match the pattern but do not query the ensemble. */
const others = [
  'Client.lock',
  // Properties of views, which have their own `stale` flag.
  'GroupView.size',
  'TreeCache.size',
  // State that is local to this process.
  'Client.isOver',
  'Client.isWorking',
  'Client.hasUnansweredCall',
  'Election.isWorking',
  'Held.isHandingOver',
  'Held.hasToldEnd',
  'Held.isOwned',
  'Lock.isWorking',
  'Worker.isWorking',
  'GroupView.isClosed',
  'GroupView.isUpdating',
  'Lock.isReleased',
]

type Prepared = Awaited<ReturnType<typeof prepare>>

/** Gives process `a` locks and views, and then partitions it while the other processes release their locks. */
async function prepare(ensemble: Ensemble) {
  const [a, b, c] = ensemble.coords
  const until = ensemble.until.bind(ensemble)
  const election = a.elect('/election', { onElected() {}, onLeader() {} })
  const schedule = a.schedule('report', { everyMs: 3_600_000 }, () => {})
  const lock = await until(a.lock('/own'))
  const locks = await until(a.lockAll(['/one', '/two']))
  const worker = await until(a.workers('/tasks').work(() => {}))
  const item = await until(b.queue('/items').put('job'))
  const held = [await until(b.lock('/held')), await until(b.semaphore('/seats', 1).acquire())]
  await until(a.sync())
  const views = [
    await until(a.cache('/value')),
    await until(a.treeCache('/values')),
    await until(a.group('/crew').watch()),
    await until(a.services.watch('api')),
    await until(a.names('/names').watch('ledger')),
  ] as const
  await ensemble.advance(1000)
  assert.ok(election.isLeader && schedule.isLeader && worker.isMaster && lock.held && locks.held)
  assert.ok(!election.stale && views.every((view) => !view.stale))
  ensemble.partition([a], [b, c])
  await until(Promise.all(held.map((one) => one.release())))
  await until(b.lock('/taken-later'))
  await until(b.queue('/jobs').put('job'))
  await until(b.counter('/count').add(7))
  return { election, schedule, lock, locks, worker, item, views }
}

/** Runs the queries and returns each result or error. */
async function answersTo<K extends string>(
  asks: Readonly<Record<K, Ask>>,
  afterMs: number,
): Promise<Record<K, unknown>> {
  await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
  const prepared = await prepare(ensemble)
  await ensemble.advance(afterMs)
  const answers = Object.entries<Ask>(asks).map(async ([name, ask]) => {
    const answer = async (): Promise<unknown> => ask(ensemble.coords[0], prepared)
    return [name, await answer().catch((error: unknown) => error)] as const
  })
  return Object.fromEntries(await ensemble.until(Promise.all(answers))) as Record<K, unknown>
}

function requireOutages(answers: Readonly<Record<string, unknown>>): void {
  for (const [name, answer] of Object.entries(answers)) {
    assert.ok(answer instanceof CoordError, `${name} answered ${JSON.stringify(answer)}`)
    assert.match(answer.code, /^COORD_(?:NO_QUORUM|CONNECTION_LOSS)$/, name)
  }
}

const allOf = (asks: Readonly<Record<string, Ask>>, answer: boolean) =>
  Object.fromEntries(Object.keys(asks).map((name) => [name, answer]))

describe('the public API without a quorum @slow', () => {
  // Run each query alone, because a local read would wait behind a write of the same session.
  for (const [name, ask] of Object.entries(rejecting))
    it(`rejects ${name} even if it is called before the member detects the outage`, async () =>
      requireOutages(await answersTo({ [name]: ask }, 0)))

  it('rejects calls whose result requires consensus, such as tryLock() and compareAndSet()', async () =>
    requireOutages(await answersTo(rejecting, 30_000)))

  it('rejects local reads once the outage is detected', async () => requireOutages(await answersTo(local, 30_000)))

  it('returns false from safety checks such as canStop()', async () =>
    assert.deepEqual(await answersTo(certain, 30_000), allOf(certain, false)))

  it('marks caches and watchers as stale', async () =>
    assert.deepEqual(await answersTo(stale, 30_000), allOf(stale, true)))

  it('rejects every short call within one request timeout, regardless of queueing and of when the outage began', async () => {
    const calls: Readonly<Record<string, (a: Coord<unknown>) => Promise<unknown>>> = {
      'Client.lockStatus': (a) => a.lockStatus('/held'),
      'Counter.add': (a) => a.counter('/count').add(1),
      'Jobs.submit': (a) => a.jobs('mails').submit(1),
      'Queue.put': (a) => a.queue('/jobs').put(1),
      'Topic.publish': (a) => a.topic('/news').publish(1),
      'Workers.submit': (a) => a.workers('/tasks').submit(1),
      ...rejecting,
    }
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
    const prepared = await prepare(ensemble)
    const settled: Promise<readonly [name: string, ms: number]>[] = []
    for (const pauseMs of [0, 4000, 5500, 20_000]) {
      await ensemble.advance(pauseMs)
      const began = ensemble.now
      const ended = (name: string) => () => [name, ensemble.now - began] as const
      // Issue many calls at once, because some recipes queue calls beyond a concurrency limit.
      for (const [name, ask] of Object.entries<Ask>(calls))
        for (let count = 0; count < (/add|submit/.test(name) ? 250 : 1); count += 1) {
          const answer = (async () => ask(ensemble.coords[0], prepared))()
          settled.push(answer.then(() => assert.fail(`${name} has an answer`), ended(`${name} after ${pauseMs} ms`)))
        }
    }
    const late = (await ensemble.until(Promise.all(settled))).filter(([, ms]) => ms > 10_500)
    assert.deepEqual(late, [])
  })

  it('attributes a lock timeout to the missing quorum, not to another holder', async () => {
    const { error } = await answersTo({ error: (a) => a.lock('/free', { timeoutMs: 3000 }) }, 30_000)
    assert.ok(error instanceof CoordError && error.code === 'COORD_TIMEOUT')
    assert.match(error.message, /no quorum/)
  })

  it('is covered by a test case for every query method', () => {
    const known = new Set([
      ...Object.keys({ ...rejecting, ...local, ...certain, ...stale }).map((name) => name.split(' ')[0]),
      ...others,
    ])
    const forgotten = Object.entries(classes).flatMap(([name, { prototype }]) =>
      Object.getOwnPropertyNames(prototype)
        .filter((method) => question.test(method) && !known.has(`${name}.${method}`))
        .map((method) => `${name}.${method}`),
    )
    assert.deepEqual(forgotten, [])
  })
})
