/**
 * A call of every asynchronous method of the public API. It imports only types from the library, so that it runs on any
 * release.
 */
import type { Client, Coord, JobRun } from '../../lib/index.ts'
import type { TaskRun, WaitOptions } from '../../lib/recipes/index.ts'

type Open<H> = (client: Client, coord: Coord<unknown>) => H | Promise<H>
type Call<H> = (handle: H, options?: WaitOptions) => Promise<unknown>
interface Row {
  readonly open: Open<unknown>
  readonly call: Call<unknown>
}

/** Each call gets its own handle, in its own namespace. A method can have more rows, named `method, situation`. */
export const rows = new Map<string, Row>()

function add<H>(type: string, open: Open<H>, calls: Readonly<Record<string, Call<H>>>): void {
  for (const [method, call] of Object.entries(calls))
    rows.set(`${type}.${method}`, { open, call: call as Call<unknown> })
}

const nothing = () => {}
const close = (handle: { close(): Promise<void> }) => handle.close()
const release = (handle: { release(): Promise<void> }) => handle.release()
const instance = { url: 'http://10.0.0.5:8080' }
export const entityOptions = { address: 'http://a.example', load: String, unload: nothing }
const audience = { percent: 50 }

/** Resolves with the first argument that `start` passes to its callback. The callback runs until its signal aborts. */
function running<R extends { signal: AbortSignal }, H>(start: (callback: (run: R) => Promise<void>) => H) {
  return new Promise<{ run: R; handle: H }>((resolve, reject) => {
    const handle = start((run) => {
      resolve({ run, handle })
      return new Promise((stop) => (run.signal.aborted ? stop() : run.signal.addEventListener('abort', () => stop())))
    })
    Promise.resolve(handle).catch(reject)
  })
}

const runningJob = (client: Client) =>
  running(async (callback: (run: JobRun) => Promise<void>) => {
    const worker = await client.jobs('mails').work((_, run) => callback(run))
    await client.jobs('mails').submit(1)
    return worker
  })

const runningTask = (client: Client) =>
  running(async (callback: (run: TaskRun) => Promise<void>) => {
    const worker = await client.workers('/tasks').work((_, run) => callback(run))
    await client.workers('/tasks').submit(1)
    return worker
  })

add('Client', (client) => client, {
  addAuth: (client) => client.addAuth('digest', 'ann:secret'),
  addWatch: (client) => client.addWatch('/a', 'persistent', nothing),
  awaitZxid: (client) => client.awaitZxid(2n ** 62n),
  cache: (client, options) => client.cache('/a', options),
  claim: (client) => client.claim('key'),
  create: (client) => client.create('/a'),
  createWithStat: (client) => client.createWithStat('/a'),
  delete: (client) => client.delete('/a', { recursive: true }),
  deleteQuota: (client) => client.deleteQuota('/a'),
  durably: (client) => client.durably(() => client.create('/a')),
  entities: (client, options) => client.entities('/a', { ...entityOptions, ...options }),
  exists: (client) => client.exists('/a'),
  getAcl: (client) => client.getAcl('/a'),
  getAllChildrenNumber: (client) => client.getAllChildrenNumber('/a'),
  getChildren: (client) => client.getChildren('/a'),
  getData: (client) => client.getData('/a'),
  getEphemerals: (client) => client.getEphemerals(),
  getMode: (client) => client.getMode('/a'),
  getQuota: (client) => client.getQuota('/a'),
  lock: (client, options) => client.lock('/a', options),
  lockAll: (client, options) => client.lockAll(['/a', '/b'], options),
  lockStatus: (client) => client.lockStatus('/a'),
  multi: (client) => client.multi([{ type: 'create', path: '/a' }]),
  multiRead: (client) => client.multiRead([{ type: 'getData', path: '/a' }]),
  openSession: (client) => client.openSession(),
  removeWatches: (client) => client.removeWatches('/a'),
  requestRelease: (client) => client.requestRelease('/a'),
  runOnce: (client, options) => client.runOnce('key', nothing, options),
  setAcl: (client) => client.setAcl('/a', [{ scheme: 'world', id: 'anyone', permissions: 'cdrwa' }]),
  setData: (client) => client.setData('/a', 1),
  setQuota: (client) => client.setQuota('/a', { hardCount: 1 }),
  sync: (client) => client.sync(),
  treeCache: (client, options) => client.treeCache('/a', options),
  tryLock: (client) => client.tryLock('/a'),
  whoAmI: (client) => client.whoAmI(),
  withLock: (client, options) => client.withLock('/a', nothing, options),
})
add(
  'Client',
  async (client) => {
    await Promise.all([client.lock('/a'), client.services.register('api', instance), client.openSession()])
    await client.jobs('mails').work(nothing)
    return client
  },
  { close },
)
add('Client', (client) => running((callback) => client.singleton('one', callback)).then(() => client), {
  'close, with a singleton': close,
})
add('Coord', (_, coord) => coord, {
  canStop: (coord) => coord.canStop(),
  reserveStop: (coord) => coord.reserveStop(),
  ready: (coord, options) => coord.ready(options),
  reconfigure: (coord) => coord.reconfigure({ voters: 3 }),
  transferLeadership: (coord) => coord.transferLeadership('b'),
})
add('Session', (client) => client.openSession({ timeoutMs: 600_000 }), {
  close,
  openStream: (session) =>
    session.openStream({ path: '/', recursive: false, includeData: false } as never, nothing as never),
})
add('Transaction', (client) => client.transaction().create('/a'), { commit: (transaction) => transaction.commit() })
add('Watch', (client) => client.watch('/a'), {
  close,
  next: (watch, options) => watch.next(options),
  return: (watch) => watch.return(),
})

add('Lock', (client) => client.lock('/a'), { release })
add('Lock', (client) => client.semaphore('/a', 1).acquire(), { 'release, of a lease': release })
add('MultiLock', (client) => client.lockAll(['/a', '/b']), { release })
add('Semaphore', (client) => client.semaphore('/a', 1), {
  acquire: (semaphore, options) => semaphore.acquire(options),
  resize: (semaphore) => semaphore.resize(2),
  tryAcquire: (semaphore) => semaphore.tryAcquire(),
})
add('Election', (client) => running((callback) => client.elect('/a', { onElected: callback, onLeader: nothing })), {
  close: ({ handle }) => handle.close(),
  resign: ({ handle }) => handle.resign(),
})
add(
  'Election',
  async (client) => {
    await running((callback) => client.elect('/a', callback))
    return client.elect('/a', nothing)
  },
  { 'close, of a waiting candidate': close },
)
add('Schedule', (client) => client.schedule('idle', { everyMs: 3_600_000 }, nothing), {
  close,
  history: (schedule) => schedule.history(),
})
add('Schedule', (client) => running((callback) => client.schedule('busy', { everyMs: 1000 }, callback)), {
  'close, with a running job': ({ handle }) => handle.close(),
})
add('Barrier', (client) => client.barrier('/a'), {
  remove: (barrier) => barrier.remove(),
  set: (barrier) => barrier.set(),
  wait: (barrier, options) => barrier.wait(options),
})
add('DoubleBarrier', (client) => client.doubleBarrier('/a', 2), { enter: (barrier, options) => barrier.enter(options) })
add(
  'DoubleBarrier',
  async (client) => {
    const barrier = client.doubleBarrier('/a', 1)
    await barrier.enter()
    return barrier
  },
  { close, leave: (barrier, options) => barrier.leave(options) },
)

add('Services', (client) => client.services, {
  register: (services, options) => services.register('api', instance, options),
  watch: (services, options) => services.watch('api', options),
})
add('ServiceView', (client) => client.services.watch('api'), {
  close,
  pick: (view, options) => view.pick(options),
  'pick, with timeoutMs': (view) => view.pick({ timeoutMs: 5000 }),
})
add('Registration', (client) => client.services.register('api', instance), {
  close,
  drain: (registration, options) => registration.drain(options),
  'drain, with timeoutMs': (registration) => registration.drain({ timeoutMs: 5000 }),
  'drain, with graceMs': (registration) => registration.drain({ graceMs: 1000 }),
  resume: (registration, options) => registration.resume(options),
  'resume, with timeoutMs': (registration) => registration.resume({ timeoutMs: 5000 }),
  update: (registration, options) => registration.update({ weight: 2 }, options),
  'update, with timeoutMs': (registration) => registration.update({ weight: 2 }, { timeoutMs: 5000 }),
})
add('Group', (client) => client.group('/a'), {
  join: (group, options) => group.join(undefined, options),
  watch: (group, options) => group.watch(options),
})
add('GroupView', (client) => client.group('/a').watch(), { close })
add('GroupMembership', (client) => client.group('/a').join(), {
  close,
  leave: (membership) => membership.leave(),
  update: (membership, options) => membership.update(1, options),
  'update, with timeoutMs': (membership) => membership.update(1, { timeoutMs: 5000 }),
})

add('Cache', (client) => client.cache('/a'), {
  cancelRollOut: (cache) => cache.cancelRollOut(),
  close,
  completeRollOut: (cache) => cache.completeRollOut(),
  revisions: (cache) => cache.revisions(),
  rollOut: (cache) => cache.rollOut(1, audience),
  rollback: (cache) => cache.rollback(1),
  set: (cache) => cache.set(1),
  widenRollOut: (cache) => cache.widenRollOut(audience),
})
add('TreeCache', (client) => client.treeCache('/a'), {
  cancelRollOut: (cache) => cache.cancelRollOut(),
  close,
  completeRollOut: (cache) => cache.completeRollOut(),
  publish: (cache) => cache.publish({ b: 1 }),
  revisions: (cache) => cache.revisions(),
  rollOut: (cache) => cache.rollOut({ b: 1 }, audience),
  rollback: (cache) => cache.rollback(1),
  widenRollOut: (cache) => cache.widenRollOut(audience),
})
add('Counter', (client) => client.counter('/a'), {
  add: (counter) => counter.add(),
  compareAndSet: (counter) => counter.compareAndSet(0, 1),
  get: (counter) => counter.get(),
})
add('Names', (client) => client.names('/a'), {
  bind: (names) => names.bind('b', 'c'),
  rebind: (names) => names.rebind('b', 'c'),
  resolve: (names) => names.resolve('b'),
  unbind: (names) => names.unbind('b'),
  watch: (names, options) => names.watch('b', options),
})
add('WatchedName', (client) => client.names('/a').watch('b'), { close })
add('Ids', (client) => client.names('/a').ids(), { next: (ids) => ids.next() })
add('KeyValue', (client) => client.keyValue('a'), {
  add: (store) => store.add('b'),
  clear: (store) => store.clear(),
  delete: (store) => store.delete('b'),
  get: (store) => store.get('b'),
  keys: (store) => store.keys(),
  set: (store) => store.set('b', 1),
})
add('RateLimit', (client) => client.rateLimit('a', { limit: 1, perMs: 3_600_000 }), {
  giveBack: (limit) => limit.giveBack(),
  reset: (limit) => limit.reset(),
  status: (limit) => limit.status(),
  take: (limit, options) => limit.take(undefined, options),
  tryTake: (limit) => limit.tryTake('b'),
  use: (limit) => limit.use('b'),
})
add('RateLimitAnswer', (client) => client.rateLimit('a', { limit: 1, perMs: 3_600_000 }).use('b'), {
  giveBack: (answer) => answer.giveBack(),
})
add('Topic', (client) => client.topic('/a'), {
  publish: (topic) => topic.publish(1),
  subscribe: (topic, options) => topic.subscribe(nothing, options),
})
add('Subscription', (client) => client.topic('/a').subscribe(nothing), { close })

add('Queue', (client) => client.queue('/a'), {
  put: (queue, options) => queue.put(1, options),
  size: (queue) => queue.size(),
  take: (queue, options) => queue.take(options),
  tryTake: (queue) => queue.tryTake(),
})
add('Queue', async (client) => ({ queue: client.queue('/a'), id: await client.queue('/a').put(1) }), {
  remove: ({ queue, id }) => queue.remove(id),
})
add(
  'QueueItem',
  async (client) => {
    await client.queue('/a').put(1)
    return client.queue('/a').take()
  },
  { done: (item, options) => item.done(options), release },
)
add('SynchronousQueue', (client) => client.synchronousQueue('/a'), {
  put: (queue, options) => queue.put(1, options),
  take: (queue, options) => queue.take(options),
})
add('Workers', (client) => client.workers('/a'), {
  partition: (workers) => workers.partition({ b: 1 }),
  status: (workers) => workers.status(),
  submit: (workers) => workers.submit(1),
  work: (workers, options) => workers.work(nothing, options),
})
add('SubmittedTask', (client) => client.workers('/a').submit(1), {
  cancel: (task) => task.cancel(),
  finished: (task, options) => task.finished(options),
})
add('Worker', (client) => client.workers('/a').work(nothing), { close, drain: (worker) => worker.drain() })
add('Worker', (client) => client.jobs('a').work(nothing), { 'close, of jobs': close })
add('Worker', runningTask, { 'close, with a running task': async ({ handle }) => close(await handle) })
add('Worker', runningJob, { 'close, with a running job': async ({ handle }) => close(await handle) })
add('TaskRun', runningTask, { report: ({ run }) => run.report(1) })
add('Entities', (client) => client.entities('/a', entityOptions), {
  close,
  drain: (entities, options) => entities.drain(options),
  use: (entities, options) => entities.use('b', nothing, options),
})
add(
  'Entities',
  async (client) => {
    const entities = await client.entities('/a', entityOptions)
    await entities.drain()
    return entities
  },
  { route: (entities, options) => entities.route('b', nothing, nothing, options) },
)
add('Jobs', (client) => client.jobs('a'), {
  counts: (jobs) => jobs.counts(),
  failed: (jobs) => jobs.failed(),
  groups: (jobs) => jobs.groups(),
  limits: (jobs) => jobs.limits(),
  list: (jobs) => jobs.list('failed'),
  pause: (jobs) => jobs.pause(),
  resume: (jobs) => jobs.resume(),
  setLimits: (jobs) => jobs.setLimits({ sizeMaxPerGroup: 10 }),
  submit: (jobs) => jobs.submit(1),
  work: (jobs, options) => jobs.work(nothing, options),
})
add('JobGroup', (client) => client.jobs('a').group('b'), {
  cancel: (group) => group.cancel(),
  limits: (group) => group.limits(),
  list: (group) => group.list('failed'),
  pause: (group) => group.pause(),
  resume: (group) => group.resume(),
  retry: (group) => group.retry(),
  setLimits: (group) => group.setLimits({ sizeMax: 10 }),
  status: (group) => group.status(),
})
add('Job', (client) => client.jobs('a').submit(1), {
  cancel: (job) => job.cancel(),
  result: (job, options) => job.result(options),
  retry: (job) => job.retry(),
  send: (job) => job.send('event'),
  status: (job) => job.status(),
  steps: (job) => job.steps(),
})
add('JobRun', async (client) => ({ ...(await runningJob(client)), children: client.jobs('children') }), {
  child: ({ run, children }) => run.child('a', children, 1),
  report: ({ run }) => run.report(1),
  sleep: ({ run }) => run.sleep('a', 1),
  step: ({ run }) => run.step('a', nothing),
  waitFor: ({ run }) => run.waitFor('a'),
})
