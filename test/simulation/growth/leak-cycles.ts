/** The cycles of the leak tests. Each uses a recipe with a name that never repeats. */

import type { AnyValue } from '../../../lib/api/values/values.ts'
import { type Client, OPEN_ACL } from '../../../lib/index.ts'
import type { JobWorkOptions } from '../../../lib/recipes/index.ts'
import { sleep } from '../../../lib/system/sleep.ts'
import { aborted, type Work } from '../../behaviour/recipes/fixture.ts'
import { entityOptions } from '../../support/public-calls.ts'

export type Cycle = (client: Client, id: string) => Promise<unknown>
type Abortable = { readonly signal: AbortSignal }

const day = 86_400_000
/** A signal that lives as long as the process. */
export const signal: AbortSignal = new AbortController().signal
const nothing = (): void => {}
const fail = (id: string): Promise<never> => Promise.reject(new Error(`no ${id}`))
export const sleepIn = (client: Client, ms: number): Promise<void> => sleep(client.recipeContext().clock, ms)
const kept = new WeakMap<Client, Map<string, unknown>>()

/** Returns a value that lives as long as the client. */
export function once<T>(client: Client, key: string, make: () => T): T {
  const values = kept.get(client) ?? new Map<string, unknown>()
  if (!values.has(key)) kept.set(client, values.set(key, make()))
  return values.get(key) as T
}

const queueWith = (client: Client, name: string, fn: Work<AnyValue>, options?: JobWorkOptions) =>
  once(client, name, () =>
    client
      .jobs(name)
      .work(fn, { capacity: 50, ...options })
      .then(() => client.jobs(name)),
  )

/** Aborts a call that must still be waiting. */
async function abandon(client: Client, wait: (options: Abortable) => Promise<unknown>): Promise<void> {
  const controller = new AbortController()
  const waiting = wait({ signal: controller.signal }).then(
    () => fail('abort'),
    (error) => {
      if (!controller.signal.aborted) throw error
    },
  )
  await Promise.all([waiting, sleepIn(client, 20).then(() => controller.abort())])
}

export const cycles: Record<string, Cycle> = {
  'lock, contended': (client, id) =>
    Promise.all(
      [1, 2].map(() =>
        client.withLock(`/locks/order/${id}`, (lock) => lock.signal.addEventListener('abort', () => id), {
          signal,
          timeoutMs: 60_000,
        }),
      ),
    ),
  'lock, wait abandoned': async (client) => {
    await once(client, 'held', () => client.lock('/kept/lock'))
    await client.tryLock('/kept/lock')
    await abandon(client, (options) => client.lock('/kept/lock', options))
  },
  lockAll: async (client, id) => {
    const all = await client.lockAll([`/a/${id}`, `/b/${id}`], { signal })
    all.signal.addEventListener('abort', () => id)
    await all.release()
  },
  semaphore: (client, id) =>
    Promise.all([1, 2].map(async () => (await client.semaphore(`/sem/${id}`, 1).acquire({ signal })).release())),
  'semaphore, one name': async (client) => (await client.semaphore('/sem', 20).acquire({ signal })).release(),
  'runOnce and claim': async (client, id) => {
    await client.runOnce(id, nothing, { keptMs: 1000, signal })
    await client.claim(id, { keptMs: 1000 })
    await client.runOnce(`f${id}`, () => fail(id)).catch(nothing)
  },
  singleton: async (client, id) => {
    let election: { close(): Promise<void> } | undefined
    await new Promise((resolve) => {
      election = client.singleton(id, resolve)
    })
    await election?.close()
  },
  'jobs, unique id and group': async (client, id) =>
    (
      await (
        await queueWith(client, 'q', (v, run) => run.report(v), { timeoutMs: 60_000, runningMaxPerGroup: 1 })
      ).submit(1, { id, group: id, idKeptMs: 1000, keptMs: 3000, signal })
    ).result({ signal }),
  'jobs, unique queue': async (client, id) => {
    const worker = await client.jobs(id).work(nothing, { signal })
    await (await client.jobs(id).submit(1)).result()
    await worker.close()
  },
  'jobs, delayed, replaced, cancelled': async (client, id) => {
    const queue = await queueWith(client, 'q', nothing)
    await once(client, 'first', () => queue.submit(0, { delayMs: day }))
    await queue.submit(1, { id, group: id, delayMs: 30 * day })
    await (await queue.submit(2, { id, replace: true, delayMs: 40 * day })).cancel()
  },
  'jobs, result abandoned': async (client) => {
    const job = await once(client, 'job', () => client.jobs('idle').submit(1))
    await abandon(client, (options) => job.result(options))
  },
  'jobs, dead letters with steps': async (client, id) => {
    const job = await (
      await queueWith(
        client,
        'q',
        async (v, run) => {
          await run.step('a', () => 1)
          await run.step('b', () => fail(v))
        },
        { attempts: 1 },
      )
    ).submit(id)
    await job.result().catch(nothing)
    await job.retry()
    await job.result().catch(nothing)
    await job.cancel()
  },
  'steps, events, children': async (client, id) => {
    const children = await queueWith(client, 'children', () => 1)
    const queue = await queueWith(client, 'q', async (v, run) => {
      await run.step(v, () => 1)
      await run.waitFor('go', { timeoutMs: 30 * day })
      await run.child('c', children, 1)
      void run.child('unawaited', children, 1)
      await run.sleep('s', 5)
    })
    const job = await queue.submit(id)
    await job.send('unread')
    await job.send('go')
    await job.result()
  },
  'steps, cancelled while suspended': async (client) => {
    const job = await (await queueWith(client, 'q', (_, run) => run.sleep('s', 30 * day))).submit(1)
    await sleepIn(client, 50)
    await job.cancel()
  },
  'workers, tasks': async (client) => {
    await once(client, 'w', () => client.workers('/kept/w').work(nothing, { capacity: 50 }))
    await (await client.workers('/kept/w').submit(1)).finished({ signal })
  },
  'entities, unique key': async (client, id) => {
    const rooms = await once(client, 'e', () => client.entities('/kept/e', { ...entityOptions, idleMs: 1 }))
    await rooms.route(`${id}`, () => rooms.use(`${id}`, nothing, { signal }), nothing, { signal })
  },
  'workers, unique path': async (client, id) => {
    const w = client.workers(`/w/${id}`),
      worker = await w.work(nothing)
    await (await w.submit(1)).finished()
    await worker.close()
  },
  'queue, unique path': async (client, id) => {
    const queue = client.queue(`/q/${id}`),
      taken = queue.take({ signal })
    await queue.put(1, { delayMs: 5 })
    await (await taken).done()
  },
  'queue, take abandoned': (client, id) => abandon(client, (options) => client.priorityQueue(`/q/${id}`).take(options)),
  'synchronous queue': (client, id) =>
    Promise.all([client.synchronousQueue(`/s/${id}`).put(1), client.synchronousQueue(`/s/${id}`).take()]),
  barriers: async (client, id) => {
    const b = client.barrier(`/b/${id}`)
    await b.set()
    await Promise.all([b.wait({ signal }), b.remove()])
    const parts = [1, 2].map(() => client.doubleBarrier(`/d/${id}`, 2))
    await Promise.all(parts.map((p) => p.enter()))
    await Promise.all(parts.map((p) => p.leave()))
  },
  topics: async (client, id) => {
    await once(client, 'all', () => client.topic('/rooms').subscribe(nothing, { recursive: true }))
    const s = await client.topic(`/rooms/${id}`).subscribe(nothing, { signal })
    await client.topic(`/rooms/${id}`).publish(1, { signal })
    await s.close()
  },
  'keyValue, long TTL, cleared': async (client, id) => {
    const s = client.keyValue('s')
    await s.set(id, 1, { ttlMs: 100 * day, signal })
    await s.get(id, { signal })
    await s.clear()
  },
  'rate limit, sliding': (client, id) => client.rateLimit('api', { limit: 2, perMs: 1000 }).tryTake(id),
  'rate limit, denied': async (client, id) => {
    for (let i = 0; i < 3; i++) await client.rateLimit('api', { limit: 2, perMs: 1000, window: 'fixed' }).tryTake(id)
  },
  'rate limit, take abandoned': async (client) => {
    const limit = client.rateLimit('quota', { limit: 1, perMs: day })
    await once(client, 'spent', () => limit.take())
    await abandon(client, (options) => limit.take('all', options))
  },
  'caches, opened and closed': async (client, id) => {
    await (await client.cache(`/c/${id}`, { default: 1, signal })).close()
    await (await client.treeCache(`/t/${id}`, { signal })).close()
  },
  'tree cache, keys come and go': async (client, id) => {
    await once(client, 'cache', () => client.treeCache('/t'))
    await client.create(`/t/${id}`, 1, { parents: true })
    await client.delete(`/t/${id}`)
  },
  groups: async (client, id) => {
    await once(client, 'view', () => client.group('/g').watch())
    await (await client.group('/g').join(1, { signal })).leave()
    await (await client.group(`/h/${id}`).join(1)).leave()
  },
  'services, instances come and go': async (client, id) => {
    const view = await once(client, 'view', () => client.services.watch('api', { strategy: 'least-used' }))
    const r = await client.services.register('api', { address: id, port: 1 })
    const picked = await view.pick({ signal })
    view.report(picked)
    picked.release()
    await r.close()
  },
  'services, sticky keys': async (client, id) => {
    await once(client, 'one', () => client.services.register('api', { address: 'a', port: 1 }))
    await (await once(client, 'view', () => client.services.watch('api', { strategy: 'sticky' }))).pick({ key: id })
    await (await client.services.watch(id)).close()
  },
  names: async (client, id) => {
    const names = client.names('/names'),
      view = await names.watch(id)
    await names.bind(id, '/x')
    await names.unbind(id)
    await view.close()
  },
  'namespace per request, never closed': async (client, id) => {
    await once(client, 'w', () => client.namespace('/t').jobs('q').work(nothing, { capacity: 50 }))
    const t = client.namespace('/t')
    await t.withLock(`/l/${id}`, nothing)
    await (await t.jobs('q').submit(1)).result()
    await t.keyValue('s').add('n')
    await t.rateLimit('r', { limit: 1, perMs: 10 }).tryTake('k')
    await t.topic('/t').publish(1)
  },
  'one-time watch, fired': async (client, id) => {
    await client.exists(`/${id}`, { watch: () => {}, signal })
    await client.create(`/${id}`)
    await client.delete(`/${id}`)
  },
  'stream, left with break': async (client, id) => {
    const read = (async () => {
      for await (const _ of client.watch(`/${id}`, { signal })) break
    })()
    await sleepIn(client, 5)
    await client.sync()
    await client.create(`/${id}`)
    await read
    await client.delete(`/${id}`)
  },
  'rejected calls': (client, id) =>
    Promise.allSettled([client.getData(`/${id}`, { watch: () => id }), client.setData(`/${id}`, 1)]),
  'watches, removed': async (client, id) => {
    await client.addWatch(`/${id}`, 'persistent-recursive', () => id, { signal, onGap: () => id })
    await client.exists(`/${id}`, { watch: () => id })
    await client.removeWatches(`/${id}`)
  },
  'stream, abandoned': (client, id) =>
    abandon(client, async (options) => {
      for await (const _ of client.watch(`/${id}`, options));
    }),
  'waits that time out': async (client) => {
    const [view] = await once(client, 'taken', () =>
      Promise.all([
        client.services.watch('none'),
        client.lock('/kept/lock'),
        client.semaphore('/kept/pool', 1).acquire(),
      ]),
    )
    const options = { timeoutMs: 5, signal }
    await Promise.allSettled([
      view.pick(options),
      client.lock('/kept/lock', options),
      client.semaphore('/kept/pool', 1).acquire(options),
    ])
  },
  'stream, polled with a timeout': (client) =>
    once(client, 'quiet', () => client.watch('/quiet'))
      .next({ timeoutMs: 5 })
      .catch(nothing),
  'barriers, abandoned': async (client, id) => {
    await once(client, 'barrier', () => client.barrier('/barrier').set())
    await abandon(client, (options) => client.barrier('/barrier').wait(options))
    await abandon(client, (options) => client.doubleBarrier(`/d/${id}`, 2).enter(options))
  },
  'lock, unique ACL': (client, id) =>
    client.withLock(`/${id}`, nothing, { acl: [...OPEN_ACL, { scheme: 'digest', id: `${id}:x`, permissions: 'r' }] }),
  counters: (client, id) =>
    client
      .counter(`/${id}`)
      .add(1, { signal })
      .then(() => client.delete(`/${id}`)),
  quotas: async (client, id) => {
    await client.setQuota(await client.create(`/${id}`), { hardCount: 5 })
    await client.deleteQuota(`/${id}`)
    await client.delete(`/${id}`)
  },
  'schedule, unique name': async (client, id) => {
    const schedule = client.schedule(id, { everyMs: day }, nothing)
    await sleepIn(client, 50)
    await schedule.close()
    await client.delete(`/schedule/${id}`, { recursive: true })
  },
  'sessions, authenticated and taken over': async (client, id) => {
    const session = await client.openSession()
    await session.addAuth('digest', `${id}:password`)
    await (await client.openSession({ attach: session })).close()
  },
  sessions: async (client, id) => {
    const s = await client.openSession({ signal })
    await s.create(`/${id}`, 1, { mode: 'ephemeral' })
    await s.close()
  },
}

/** The calls that are made without a quorum. Those that use `once` have opened their handle before the outage. */
export const outageCalls: Record<string, (client: Client, id: string, options: Abortable) => Promise<unknown>> = {
  create: async (client, id, options) => client.create(`/${id}`, 1, options),
  'read with a watch': async (client, id, options) => client.getData(`/${id}`, { ...options, watch: () => id }),
  stream: async (client, id, options) => client.watch(`/${id}`, options)[Symbol.asyncIterator]().next(),
  openSession: async (client, _, options) => (await client.openSession(options)).close(),
  withLock: async (client, id, options) => client.withLock(`/${id}`, nothing, { ...options, timeoutMs: 1000 }),
  tryLock: async (client, id, options) => client.tryLock(`/${id}`, options),
  lockAll: async (client, id, options) => (await client.lockAll([`/${id}`, '/all'], options)).release(),
  acquire: async (client, id, options) => client.semaphore(`/${id}`, 1).acquire(options),
  tryAcquire: async (client, id, options) => client.semaphore(`/${id}`, 1).tryAcquire(options),
  runOnce: async (client, id, options) => client.runOnce(id, nothing, options),
  claim: async (client, id, options) => client.claim(id, options),
  singleton: async (client, id, options) => {
    const election = client.singleton(id, nothing)
    await aborted(options.signal)
    await election.close()
  },
  schedule: async (client, id, options) => {
    const schedule = client.schedule(id, { everyMs: day }, nothing)
    await aborted(options.signal)
    await schedule.close()
  },
  'submit a job': async (client, id, options) => client.jobs('idle').submit(id, options),
  'submit beside a worker': async (client, id, options) =>
    (await queueWith(client, 'busy', () => sleepIn(client, 41_000))).submit(id, options),
  result: async (client, _, options) =>
    (await once(client, 'job', () => client.jobs('idle').submit(1))).result(options),
  send: async (client, id, options) =>
    (await once(client, 'job', () => client.jobs('idle').submit(1))).send('event', id, options),
  'work on jobs': async (client, id, options) => client.jobs(id).work(nothing, options),
  'submit a task': async (client, id, options) => client.workers('/tasks').submit(id, options),
  finished: async (client, _, options) =>
    (await once(client, 'task', () => client.workers('/tasks').submit(1))).finished(options),
  'work on tasks': async (client, id, options) => client.workers(`/${id}`).work(nothing, options),
  put: async (client, id, options) => client.queue('/queue').put(id, options),
  take: async (client, _, options) => client.queue('/queue').take(options),
  tryTake: async (client, _, options) => {
    await once(client, 'item', () => client.queue('/queue').put(1))
    await (await client.queue('/queue').tryTake(options))?.release()
  },
  'synchronous put': async (client, id, options) => client.synchronousQueue(`/${id}`).put(1, options),
  'synchronous take': async (client, id, options) => client.synchronousQueue(`/${id}`).take(options),
  barrier: async (client, id, options) => client.barrier(`/${id}`).wait(options),
  'double barrier': async (client, id, options) => client.doubleBarrier(`/${id}`, 2).enter(options),
  counter: async (client, _, options) => client.counter('/counter').add(1, options),
  publish: async (client, id, options) => client.topic('/topic').publish(id, options),
  subscribe: async (client, id, options) => (await client.topic(`/${id}`).subscribe(nothing, options)).close(),
  'set a key': async (client, id, options) => client.keyValue('store').set(id, 1, options),
  'get a key': async (client, id, options) => client.keyValue('store').get(id, options),
  'use a permit': async (client, id, options) => client.rateLimit('api', { limit: 1, perMs: 1000 }).use(id, options),
  'wait for a permit': async (client, id, options) =>
    client.rateLimit('api', { limit: 1, perMs: 1000 }).take(id, options),
  'wait for a shared permit': async (client, _, options) =>
    client.rateLimit('api', { limit: 1, perMs: day }).take('all', options),
  cache: async (client, id, options) => (await client.cache(`/${id}`, { ...options, default: 1 })).close(),
  'tree cache': async (client, id, options) => (await client.treeCache(`/${id}`, options)).close(),
  'join a group': async (client, id, options) => client.group(`/${id}`).join(1, options),
  'update a membership': async (client, id, options) =>
    (await once(client, 'member', () => client.group('/group').join(1))).update(id, options),
  'watch a group': async (client, _, options) => (await client.group('/group').watch(options)).close(),
  register: async (client, id, options) => client.services.register('api', { address: id, port: 1 }, options),
  pick: async (client, _, options) => (await once(client, 'view', () => client.services.watch('none'))).pick(options),
  bind: async (client, id, options) => client.names('/names').bind(id, '/x', options),
}
