/**
 * The rows of the access matrix: every public call, by what it does to the tenant's data. A row's name lists the methods
 * that it calls. The rows run in this order.
 */
import { type Client, OPEN_ACL } from '../../../../lib/index.ts'
import { entityOptions, rows } from '../../../support/public-calls.ts'
import { day, limit, secret, type TenantData } from './tenant-data.ts'

type Options = { readonly signal: AbortSignal }
export type Call = (client: Client<unknown>, options: Options, data: TenantData) => Promise<unknown>
type Calls = Readonly<Record<string, Call>>

async function withHandle<H extends AsyncDisposable | undefined>(
  opening: H | Promise<H>,
  use?: (handle: H) => unknown,
) {
  const handle = await opening
  await using _closed = handle as AsyncDisposable | undefined
  return await use?.(handle)
}

/** Opens a handle, and closes it once it has called back. */
function untilCalled(
  { signal }: Options,
  start: (finish: (value?: unknown) => void) => AsyncDisposable | Promise<AsyncDisposable>,
) {
  let finish: (value?: unknown) => void = () => {}
  const called = new Promise((resolve) => {
    finish = resolve
  })
  signal.addEventListener('abort', () => finish())
  return withHandle(start(finish), () => called.finally(() => signal.throwIfAborted()))
}

async function firstSecret(events: AsyncIterable<object>): Promise<unknown> {
  for await (const event of events) if ('data' in event && event.data === secret) return event
  return undefined
}

/** Takes rows from public-calls.ts, for methods of a handle that the caller must first create in the tenant's root. */
function onOwnHandles(...names: string[]): Calls {
  const callOf =
    (name: string): Call =>
    async (client, options) => {
      const { open, call } = rows.get(name) as NonNullable<ReturnType<typeof rows.get>>
      return call(await open(client.namespace(`/${name}`) as Client, undefined as never), options)
    }
  return Object.fromEntries(names.map((name) => [name, callOf(name)]))
}

const everything = { recursive: true, includeData: true }
const audience = { percent: 5 }
const long = 'x'.repeat(200)

/** These return a value to whoever may read. */
const shows: Calls = {
  'Client.getData': (c) => c.getData('/leaf'),
  'Client.getData, linearizable': (c) => c.getData('/leaf', { consistency: 'linearizable', watch() {} }),
  'Client.getChildren': (c) => c.getChildren('/key-value/k', { limit: 9 }),
  'Client.multiRead': (c) => c.multiRead([{ type: 'getData', path: '/leaf' }]),
  'Session.openStream, Watch.next, Watch.return': (c, o) => firstSecret(c.watch('/node', { ...everything, ...o })),
  'Watch.next, resumed': (c, o, { from }) => firstSecret(c.watch('/', { ...everything, from, ...o })),
  'Topic.subscribe': (c, o, { from }) =>
    untilCalled(o, (finish) => c.topic('/topic').subscribe(finish, { from, ...o })),
  'Topic.subscribe, recursive': (c, o, { from }) =>
    untilCalled(o, (finish) => c.topic('/').subscribe(finish, { from, recursive: true, ...o })),
  'Job.status': (c) => c.jobs('j').job('waiting').status(),
  'Job.result': (c, o) => c.jobs('j').job('done').result(o),
  'Job.steps': (c) => c.jobs('j').job('steps').steps(),
  'Jobs.failed': (c) => c.jobs('j').failed(),
  'Jobs.groups': (c) => c.jobs('j').groups(),
  'JobGroup.list': (c) => c.jobs('j').group(secret).list('waiting'),
  'JobGroup.status': (c) => c.jobs('j').group('paused').status(),
  'Jobs.list, waiting': (c) => c.jobs('j').list('waiting'),
  'Jobs.list, done': (c) => c.jobs('j').list('done'),
  'Jobs.list, failed': (c) => c.jobs('j').list('failed'),
  'KeyValue.get': (c) => c.keyValue('k').get('key'),
  'KeyValue.get, local': (c) => c.keyValue('k').get('key', { consistency: 'session' }),
  'KeyValue.get, between writes': (c) => {
    const store = c.keyValue('k')
    const write = () => store.set('key', 1, { ifEquals: 0 }).catch(() => {})
    return Promise.all([write(), store.get('key'), write()])
  },
  'KeyValue.keys': (c) => c.keyValue('k').keys(),
  'Client.cache': (c, o) => withHandle(c.cache('/config', o), (cache) => cache.value),
  'Cache.revisions': (c, o) => withHandle(c.cache('/config', o), (cache) => cache.revisions()),
  'Client.treeCache': (c, o) => withHandle(c.treeCache('/settings', o), (tree) => tree.entries()),
  'TreeCache.revisions': (c, o) => withHandle(c.treeCache('/settings', o), (tree) => tree.revisions()),
  'Names.resolve': (c) => c.names('/names').resolve('name'),
  'Names.watch': (c, o) => withHandle(c.names('/names').watch('name', o), (view) => view.target),
  'Group.watch': (c, o) => withHandle(c.group('/group').watch(o), (view) => view.members),
  'Services.watch, ServiceView.pick': (c, o) => withHandle(c.services.watch('s', o), (view) => view.pick(o)),
}

/** These work for whoever may read. */
const reads: Calls = {
  'Client.exists': (c) => c.exists('/leaf'),
  'Client.getAcl': (c) => c.getAcl('/leaf'),
  'Client.getMode': (c) => c.getMode('/leaf'),
  'Client.getAllChildrenNumber': (c) => c.getAllChildrenNumber('/'),
  'Client.getEphemerals': (c) => c.getEphemerals(),
  'Client.getQuota': (c) => c.getQuota('/node'),
  'Client.sync': (c) => c.sync(),
  'Client.awaitZxid': (c, o, { from }) => c.awaitZxid(from, o),
  'Client.addAuth, Client.whoAmI': (c) => c.addAuth('digest', 'owner:wrong').then(() => c.whoAmI()),
  'Client.multi, with a check': (c) => c.multi([{ type: 'check', path: '/leaf' }]),
  'Client.openSession': (c) => withHandle(c.openSession(), (session) => session.getData('/leaf')),
  'Client.addWatch, Client.removeWatches': (c) =>
    c.addWatch('/', 'persistent-recursive', () => {}).then(() => c.removeWatches('/')),
  'Client.lockStatus': (c) => c.lockStatus('/lock'),
  'Jobs.counts': (c) => c.jobs('j').counts(),
  'Jobs.limits': (c) => c.jobs('j').limits(),
  'JobGroup.limits': (c) => c.jobs('j').group('paused').limits(),
  'Queue.size': (c) => c.queue('/queue').size(),
  'Counter.get': (c) => c.counter('/counter').get(),
  'Workers.status': (c) => c.workers('/workers').status(),
  'Barrier.wait': (c, o) => c.barrier('/unset').wait(o),
}

/** These add nodes or bytes, so a full quota rejects them. */
const grows: Calls = {
  'Client.create': (c) => c.create('/node/a', 1),
  'Client.create, ephemeral': (c) => c.create('/node/b', 1, { mode: 'ephemeral-sequential' }),
  'Client.create, a container': (c) => c.create('/node/c', 1, { mode: 'container' }),
  'Client.create, with a TTL': (c) => c.create('/node/d', 1, { mode: 'persistent-ttl', ttlMs: day }),
  'Client.createWithStat, with parents': (c) => c.createWithStat('/node/x/y/z', 1, { parents: true }),
  'Client.setData': (c) => c.setData('/leaf', long),
  'Client.durably, Transaction.commit': (c) => c.durably(() => c.transaction().create('/node/e').commit()),
  'Client.withLock, Client.multi': (c, o) =>
    c.withLock('/own', (ifHeld) => c.multi([{ type: 'create', path: '/node/held' }], { ifHeld }), o),
  'Jobs.submit': (c) => c.jobs('j').submit(1, { id: 'new', idKeptMs: day }),
  'Jobs.submit, to a new queue': (c) => c.jobs('new').submit(1),
  'Jobs.submit, replacing': (c) => c.jobs('j').submit(long, { id: 'waiting', replace: true }),
  'Jobs.setLimits': (c) => c.jobs('paused').setLimits({ sizeMaxPerGroup: 20 }),
  'JobGroup.setLimits': (c) => c.jobs('j').group('other').setLimits({ sizeMax: 20 }),
  'JobGroup.pause': (c) => c.jobs('j').group('other').pause(),
  'Job.send': (c) => c.jobs('j').job('steps').send('go'),
  'JobRun.step, JobRun.child, JobRun.sleep, JobRun.waitFor, JobRun.report': (c, o) =>
    untilCalled(o, (finish) =>
      c.jobs('flow').work(async (value, run) => {
        if (value === 1) return
        await run.step('a', (step) => step.write({ type: 'create', path: '/node/step' }))
        await run.child('b', c.jobs('flow'), 1)
        await Promise.race([run.sleep('c', 1), run.waitFor('d')])
        await run.report(1).then(finish)
      }, o),
    ),
  'KeyValue.set': (c) => c.keyValue('k').set('new', 1, { ifAbsent: true }),
  'KeyValue.set, with a TTL': (c) => c.keyValue('k').set('key', long, { ttlMs: day }),
  'KeyValue.add': (c) => c.keyValue('k').add('n', 1000),
  'RateLimit.tryTake': (c) => c.rateLimit('r', limit).tryTake('new'),
  'Topic.publish': (c) => c.topic('/topic').publish(long),
  'Topic.publish, to a new topic': (c) => c.topic('/topic/a/b').publish(1),
  'Queue.put': (c) => c.queue('/queue').put(1),
  'Queue.put, delayed': (c) => c.priorityQueue('/later').put(1, { delayMs: day }),
  'SynchronousQueue.put, SynchronousQueue.take': (c, o) =>
    Promise.all([c.synchronousQueue('/channel').put(1, o), c.synchronousQueue('/channel').take(o)]),
  'Client.lock, Lock.release': async (c, o) => (await c.lock('/l1', o)).release(),
  'Client.tryLock': (c) => withHandle(c.tryLock('/l1')),
  'Client.lockAll, MultiLock.release': async (c, o) => (await c.lockAll(['/l1', '/l2'], o)).release(),
  'Client.requestRelease': (c) => c.requestRelease('/lock', { reason: long }),
  'Semaphore.acquire': (c, o) => withHandle(c.semaphore('/semaphore', 3).acquire(o)),
  'Semaphore.tryAcquire': (c) => withHandle(c.semaphore('/semaphore', 3).tryAcquire()),
  'Semaphore.resize': (c) => c.semaphore('/semaphore', 3).resize(400),
  'Counter.compareAndSet': (c) => c.counter('/counter').compareAndSet(7, 70),
  'Counter.add': (c) => c.counter('/counter').add(1000),
  'Names.bind': (c) => c.names('/names').bind('new', 'x'),
  'Names.rebind': (c) => c.names('/names').rebind('name', long),
  'Ids.next': (c) => c.names('/names').ids().next(),
  'Cache.widenRollOut': (c, o) => withHandle(c.cache('/config', o), (cache) => cache.widenRollOut({ percent: 50 })),
  'Cache.completeRollOut': (c, o) => withHandle(c.cache('/config', o), (cache) => cache.completeRollOut()),
  'Cache.set': (c, o) => withHandle(c.cache('/config', o), (cache) => cache.set(1)),
  'Cache.rollback': (c, o) => withHandle(c.cache('/config', o), (cache) => cache.rollback(1)),
  'Cache.rollOut': (c, o) => withHandle(c.cache('/config', o), (cache) => cache.rollOut(long, audience)),
  'TreeCache.widenRollOut': (c, o) =>
    withHandle(c.treeCache('/settings', o), (tree) => tree.widenRollOut({ percent: 50 })),
  'TreeCache.completeRollOut': (c, o) => withHandle(c.treeCache('/settings', o), (tree) => tree.completeRollOut()),
  'TreeCache.publish': (c, o) => withHandle(c.treeCache('/settings', o), (tree) => tree.publish({ b: 1 })),
  'TreeCache.rollback': (c, o) => withHandle(c.treeCache('/settings', o), (tree) => tree.rollback(1)),
  'TreeCache.rollOut': (c, o) => withHandle(c.treeCache('/settings', o), (tree) => tree.rollOut({ a: long }, audience)),
  'Group.join': (c, o) => withHandle(c.group('/group').join(1, o)),
  'Services.register': (c, o) => withHandle(c.services.register('s', { url: 'http://127.0.0.1:2' }, o)),
  'Workers.submit': (c) => c.workers('/workers').submit(1),
  'Workers.work, TaskRun.report, SubmittedTask.finished': (c, o) =>
    withHandle(
      c.workers('/workers').work((_, run) => run.report(1), o),
      async () => (await c.workers('/workers').submit(2)).finished(o),
    ),
  'Client.entities, Entities.route, Entities.use, Entities.drain': (c, o) =>
    withHandle(c.entities('/entities', { ...entityOptions, ...o }), async (entities) => {
      const here = () => entities.use('key', String)
      await entities.route('key', here, here, o)
      await entities.drain(o)
    }),
  'Client.claim': (c) => c.claim('new'),
  'Client.runOnce': (c, o) => c.runOnce('new', () => {}, o),
  'Barrier.set': (c) => c.barrier('/new').set(),
  'DoubleBarrier.enter': (c, o) => withHandle(c.doubleBarrier('/double', 1), (barrier) => barrier.enter(o)),
  'Election.resign': (c, o) =>
    untilCalled(o, (finish) => {
      const election = c.singleton('one', () => void election.resign().then(finish, finish))
      return election
    }),
  'Schedule.history': (c, o) =>
    untilCalled(o, (finish) => {
      const schedule = c.schedule('tick', { everyMs: 1000 }, (): Promise<void> => schedule.history().then(finish))
      return schedule
    }),
  ...onOwnHandles('Registration.drain', 'Registration.resume', 'Registration.update', 'DoubleBarrier.leave'),
  ...onOwnHandles('GroupMembership.leave', 'GroupMembership.update'),
  ...onOwnHandles('Workers.partition', 'SubmittedTask.cancel', 'Worker.drain'),
}

/** These need write access, but work at a full quota. */
const changes: Calls = {
  'Client.setAcl': (c) => c.setAcl('/node/child', OPEN_ACL),
  'Client.setQuota': (c) => c.setQuota('/node', { hardCount: 60 }),
  'Client.deleteQuota': (c) => c.deleteQuota('/node'),
  'Jobs.pause': (c) => c.jobs('j').pause(),
  'Jobs.resume': (c) => c.jobs('paused').resume(),
  'JobGroup.resume': (c) => c.jobs('j').group('paused').resume(),
  'JobGroup.retry': (c) => c.jobs('j').group(secret).retry(),
  'JobGroup.cancel': (c) => c.jobs('j').group(secret).cancel(),
  'Job.retry': (c) => c.jobs('j').job('failed').retry(),
  'Job.cancel': (c) => c.jobs('j').job('waiting').cancel(),
  'Jobs.work': (c, o) => untilCalled(o, (finish) => c.jobs('work').work(finish, o)),
  'RateLimit.status': (c) => c.rateLimit('r', limit).status('key'),
  'RateLimit.take': (c, o) => c.rateLimit('r', limit).take('key', o),
  'RateLimit.use, RateLimitAnswer.giveBack': async (c) => (await c.rateLimit('r', limit).use('key')).giveBack(),
  'RateLimit.giveBack': (c) => c.rateLimit('r', limit).giveBack('key'),
  'RateLimit.reset': (c) => c.rateLimit('r', limit).reset('key'),
  'Queue.remove': (c, _, { itemId }) => c.queue('/queue').remove(itemId),
  'Queue.take, QueueItem.done': async (c, o) => (await c.queue('/queue').take(o)).done(),
  'Queue.tryTake, QueueItem.release': async (c) => (await c.queue('/queue').tryTake())?.release(),
  'KeyValue.delete': (c) => c.keyValue('k').delete('key'),
  'KeyValue.clear': (c) => c.keyValue('k').clear(),
  'Cache.cancelRollOut': (c, o) => withHandle(c.cache('/config', o), (cache) => cache.cancelRollOut()),
  'TreeCache.cancelRollOut': (c, o) => withHandle(c.treeCache('/settings', o), (tree) => tree.cancelRollOut()),
  'Names.unbind': (c) => c.names('/names').unbind('name'),
  'Barrier.remove': (c) => c.barrier('/barrier').remove(),
  'Client.delete': (c) => c.delete('/leaf'),
  'Client.delete, recursive': (c) => c.delete('/tree', { recursive: true }),
  "Client.delete, a lock's holder": (c, _, { holderPath }) => c.delete(holderPath),
}

export const callsByEffect: Readonly<Record<'shows' | 'reads' | 'grows' | 'changes', Calls>> = {
  shows,
  reads,
  grows,
  changes,
}
