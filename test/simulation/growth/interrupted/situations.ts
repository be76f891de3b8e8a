/** The calls that are interrupted. Most are one row with a family (families.ts), and the others return a `Plan`. */

import type { WaitOptions } from '../../../../lib/api/waiting/wait-options.ts'
import type { Client } from '../../../../lib/index.ts'
import { CoordError, type Entities } from '../../../../lib/index.ts'
import type { Firing, Held, JobRun, Schedule } from '../../../../lib/recipes/index.ts'
import { codeOf } from '../../../support/outcomes.ts'
import { entityOptions } from '../../../support/public-calls.ts'
import { allowed } from './exceptions.ts'
import {
  acquiring,
  awaiting,
  close,
  competing,
  drain,
  electing,
  handingOver,
  limiting,
  listening,
  nothing,
  opening,
  release,
  taking,
  updating,
  working,
  writing,
} from './families.ts'
import type { Situation } from './trial.ts'

const jobsOf = (client: Client) => client.jobs('j')
const tasksOf = (client: Client) => client.workers('/w')
const lock = (client: Client, options?: WaitOptions) => client.lock('/l', options)
const lease = (client: Client, options?: WaitOptions) => client.semaphore('/s', 1).acquire(options)
const register = (client: Client, options?: WaitOptions, weight = 9) =>
  client.services.register('s', { address: 'h', port: 1, weight }, options)
const put = (client: Client, path: string, value: number): Promise<unknown> =>
  client.setData(path, value).catch(() => client.create(path, value, { parents: true }).catch(nothing))

/** Runs `prepare` in `a` first, for example so that the recipe's parent nodes exist. */
const after =
  (prepare: (a: Client) => Promise<unknown>, situation: Situation): Situation =>
  (scene) =>
    prepare(scene.a).then(() => situation(scene))

export const situations: Readonly<Record<string, Situation>> = {
  'lock, new path': acquiring('wait', (a, options) => a.lock('/orders/1', options)),
  'lock, used path': after((a) => lock(a).then(release), acquiring('wait', lock)),
  'lock, taken': acquiring('wait', lock, lock),
  'lock, shared': acquiring('wait', (a, options) => a.lock('/l', { ...options, shared: true }), lock),
  'lock, busy': competing(1, lock),
  tryLock: acquiring('signal', (a, options) => a.tryLock('/l', options)),
  'tryLock, taken': acquiring('signal', (a, options) => a.tryLock('/l', options), lock),
  lockAll: acquiring('wait', (a, options) => a.lockAll(['/k', '/l'], options), lock),
  withLock: async ({ a, b, callback, expect }) => {
    const blocker = await lock(b)
    let hasRun = false
    const action = callback(({ held }: Held) => {
      hasRun = true
      expect(held, 'the function starts without its lock')
    })
    return {
      takes: 'wait',
      mayOverrun: () => allowed('releaseWaits', hasRun),
      call: (options) => a.withLock('/l', action, options),
      grant: () => blocker.release(),
      rivals: { 'same call': () => a.withLock('/l', action) },
      check: () => lock(b),
    }
  },
  'lock.release': async ({ a, b }) => {
    const held = await lock(a)
    const rivals = { release: () => held.release(), lock: () => lock(a, { timeoutMs: 0 }).then(release) }
    return { call: rivals.release, rivals, check: () => lock(b) }
  },
  onReleaseRequested: async ({ a, b, callback }) => {
    const held = await lock(a)
    held.onReleaseRequested(callback(nothing))
    const end = () => held.release()
    return { call: () => b.requestRelease('/l').then(() => b.sync()), rivals: { release: end }, end }
  },
  'semaphore, new path': acquiring('wait', lease),
  'semaphore, used path': after((a) => lease(a).then(release), acquiring('wait', lease)),
  'semaphore, full': acquiring('wait', lease, lease),
  'semaphore, busy': competing(2, (client, options) => client.semaphore('/s', 2).acquire(options)),
  'semaphore.tryAcquire': acquiring('signal', (a, options) => a.semaphore('/s', 1).tryAcquire(options)),
  elect: electing((client, onElected, onLeader) => client.elect('/e', { onElected, onLeader }), true),
  singleton: electing((client, run) => client.singleton('s', run)),
  runOnce: ({ a, b, callback, expect }) => {
    let runs = 0
    const run = ({ held }: Held): void => {
      runs += 1
      expect(held, 'the function starts without its lock')
    }
    return {
      takes: 'wait',
      stores: true,
      mayOverrun: () => allowed('releaseWaits', runs > 0),
      call: (options) => a.runOnce('k', callback(run), options),
      rivals: { 'same call': () => a.runOnce('k', run) },
      check: async ({ code }) => {
        await b.runOnce('k', run)
        if (['done', 'COORD_TIMEOUT', 'ABORT_ERR'].includes(code)) expect(runs === 1, `there are ${runs} runs`)
      },
    }
  },
  'barrier.wait': async ({ a, b, expect }) => {
    await b.barrier('/b').set()
    let removed: Promise<void> | undefined
    return {
      takes: 'wait',
      call: (options) =>
        a
          .barrier('/b')
          .wait(options)
          .then(() => expect(removed, 'passes a barrier that is set')),
      grant: () => (removed = b.barrier('/b').remove()),
    }
  },
  'doubleBarrier.enter': ({ a, b, expect }) => {
    const [own, other] = [a.doubleBarrier('/d', 2), b.doubleBarrier('/d', 2)]
    let entered: Promise<string> | undefined
    const enter = (options?: WaitOptions) => own.enter(options).then(() => expect(entered, 'enters alone'))
    return {
      takes: 'wait',
      call: enter,
      grant: () => {
        entered = codeOf(other.enter())
      },
      rivals: { close: () => own.close(), 'close and enter': () => own.close().then(() => enter()) },
      end: () => Promise.all([own.close(), other.close()]),
    }
  },
  'doubleBarrier.leave': async ({ a, b, expect }) => {
    const [own, other] = [a.doubleBarrier('/d', 2), b.doubleBarrier('/d', 2)]
    await Promise.all([own.enter(), other.enter()])
    let left: Promise<void> | undefined
    let isClosed = false
    const close = (): Promise<void> => {
      isClosed = true
      return own.close()
    }
    const leave = async (options?: WaitOptions): Promise<void> => {
      const wasClosed = isClosed
      await own.leave(options)
      expect(left ?? allowed('closedParticipant', wasClosed), 'leaves while another participant works')
    }
    return {
      takes: 'wait',
      call: leave,
      grant: () => (left = other.leave()),
      rivals: { close, leave },
    }
  },
  'queue.take, new path': taking('queue', 'take'),
  'queue.take, used path': after(
    (a) =>
      a
        .queue('/q')
        .put(0)
        .then(() => drain(a.queue('/q'))),
    taking('queue', 'take'),
  ),
  'queue.take, empty': taking('queue', 'take', { isLate: true }),
  'queue.take, delayed': taking('queue', 'take', { delayMs: 30 }),
  'queue.take, priority': taking('priorityQueue', 'take'),
  'queue.take, busy': async (scene) => {
    await Promise.all([1, 2].map((value) => scene.b.queue('/q').put(value)))
    const plan = await competing(2, (client, options) => client.queue('/q').take(options))(scene)
    return {
      ...plan,
      check: async () => scene.expect((await drain(scene.b.queue('/q'))).length === 2, 'an item is lost'),
    }
  },
  'queue.tryTake': taking('queue', 'tryTake'),
  'queue.put': writing(
    (a, options) => a.queue('/q').put(1, options),
    (b) => b.queue('/q').size(),
  ),
  'item.done': async ({ a, b, expect, fault }) => {
    await a.queue('/q').put(1)
    const item = await a.queue('/q').take()
    return {
      takes: 'wait',
      mayFailInOutage: allowed('itemReturns', fault.losesSession),
      call: (options) => item.done(options),
      rivals: { done: () => item.done(), release: () => item.release() },
      check: async ({ code }) => {
        const mayReturn = code !== 'done' && allowed('itemReturns', fault.losesSession || fault.closes)
        expect((await drain(b.queue('/q'))).length === 0 || mayReturn, 'the item returns')
      },
    }
  },
  'channel.take, ready': handingOver('take'),
  'channel.take, empty': handingOver('take', true),
  'channel.put': handingOver('put'),
  'rateLimit.take': limiting('take'),
  'rateLimit.tryTake': limiting('tryTake'),
  claim: writing(
    (a, options) => a.claim('k', options),
    async (b) => !(await b.claim('k')),
  ),
  'counter.add': writing(
    (a, options) => a.counter('/c/d').add(1, options),
    (b) => b.counter('/c/d').get(),
  ),
  'counter.add, busy': ({ a, b, expect }) => {
    // Each add has its own decimal digit.
    const adds: Promise<string>[] = []
    const add = (client: Client, options?: WaitOptions): Promise<number> => {
      const added = client.counter('/c').add(10 ** adds.length, options)
      adds.push(
        added.then(
          () => '1',
          ({ notApplied }) => (notApplied ? '0' : '[01]'),
        ),
      )
      return added
    }
    return {
      takes: 'signal',
      stores: true,
      call: (options) => [add(b), add(a), add(a, options), add(a)][2]!,
      end: () => Promise.all(adds),
      check: async () => {
        const digits = (await Promise.all(adds)).reverse().join('')
        const sum = String(await b.counter('/c').get()).padStart(adds.length, '0')
        expect(new RegExp(digits).test(sum), `the sum is ${sum}, not ${digits}`)
      },
    }
  },
  'names.bind': writing(
    (a, options) => a.names('/n').bind('k', 'v', options),
    async (b) => (await b.names('/n').resolve('k')) === 'v',
  ),
  'names.rebind': after(
    (a) => a.names('/n').bind('k', 'u'),
    writing(
      (a, options) => a.names('/n').rebind('k', 'v', { ...options, from: 'u' }),
      async (b) => (await b.names('/n').resolve('k')) === 'v',
    ),
  ),
  'ids.next': writing(
    (a, options) => a.names('/n').ids().next(options),
    async (b) => (await b.names('/n').ids().next()) > 1,
  ),
  'keyValue.add': writing(
    (a, options) => a.keyValue('s').add('k', 1, options),
    async (b) => (await b.keyValue('s').get('k')) ?? 0,
  ),
  'cache.set': writing(
    (_, options, cache) => cache.set(1, options),
    async (b) => (await (await b.cache('/c')).revisions()).length,
    (a: Client) => a.cache('/c'),
  ),
  'jobs.submit': writing(
    (a, options) => jobsOf(a).submit(1, options),
    async (b) => (await jobsOf(b).counts()).waiting,
  ),
  'workers.partition': writing(
    (a, options) => tasksOf(a).partition({ k: 1 }, options),
    async (b) => (await tasksOf(b).status()).tasks.length,
  ),
  entities: ({ a, b }) => ({
    takes: 'wait',
    stores: true,
    call: (options) => a.entities('/e', { ...entityOptions, ...options }),
    end: (rooms) => (rooms as Entities<string> | undefined)?.close(),
    check: async () => {
      await using rooms = await b.entities('/e', { ...entityOptions, address: 'b' })
      await rooms.route('k', nothing, () => Promise.reject(new CoordError('COORD_NOT_OWNER')))
    },
  }),
  cache: opening(
    (a, options) => a.cache('/c', options),
    (b) => put(b, '/c', 1),
    (view) => view.value === 1,
  ),
  treeCache: opening(
    (a, options) => a.treeCache('/c', options),
    (b) => put(b, '/c/k', 1),
    (view) => view.get('k') === 1,
  ),
  'names.watch': opening(
    (a, options) => a.names('/n').watch('k', options),
    (b) => b.names('/n').bind('k', 'v'),
    (view) => view.target === 'v',
  ),
  'group.join': opening(
    (a, options) => a.group('/g').join(0, options),
    (b) => b.group('/g').join(1),
    (view) => view.members.some(({ data }) => data === 1),
  ),
  'services.watch': opening(
    (a, options) => a.services.watch('s', options),
    register,
    (view) => view.instances.length === 1,
  ),
  'services.register': opening(register, nothing, () => true),
  'topic.subscribe': opening(
    async (a, options) => {
      const seen: unknown[] = []
      return Object.assign(await a.topic('/t').subscribe((message) => seen.push(message), options), { seen })
    },
    (b) => b.topic('/t').publish(1),
    ({ seen }) => seen.length === 1,
  ),
  'view.pick': async ({ a, b }) => {
    const view = await a.services.watch('s')
    const end = () => view.close()
    return {
      takes: 'wait',
      call: (options) => view.pick(options),
      grant: () => register(b),
      rivals: { close: end },
      end,
    }
  },
  'watch.next': async ({ a, b, expect }) => {
    const watch = a.watch('/n')
    await watch.next()
    return {
      takes: 'wait',
      stores: true,
      call: (options) => watch.next(options),
      grant: () => b.create('/n'),
      rivals: { close: () => watch.close() },
      end: async (first?: IteratorResult<{ readonly type: string }>) => {
        const { done, value } = first ?? (await watch.next())
        expect(done || value.type === 'created', 'the event is lost')
        await watch.close()
      },
    }
  },
  'registration.update': updating(
    register,
    (handle, weight, options) => handle.update({ weight }, options),
    async (b) => (await b.services.watch('s')).instances.map(({ weight }) => weight),
  ),
  'membership.update': updating(
    (a) => a.group('/g').join(0),
    (handle, data, options) => handle.update(data, options),
    async (b) => (await b.group('/g').watch()).members.map(({ data }) => data),
  ),
  'topic listener': listening(
    (a, listener) => a.topic('/t').subscribe(listener),
    (b, value) => b.topic('/t').publish(value),
  ),
  'cache listener': listening(
    async (a, listener) => (await a.cache('/c')).on('change', listener),
    (b, value) => put(b, '/c', value),
  ),
  'group listener': listening(
    async (a, listener) => (await a.group('/g').watch()).on('joined', ({ data }) => listener(data)),
    (b, value) => b.group('/g').join(value),
  ),
  'service listener': listening(
    async (a, listener) => (await a.services.watch('s')).on('added', ({ weight }) => listener(weight)),
    (b, value) => register(b, {}, value),
  ),
  'jobs.work': working(jobsOf, 'start'),
  'job run': working(jobsOf, 'run'),
  'job step': working<JobRun>(jobsOf, 'run', (run, { sleep, expect }) =>
    run.step('s', ({ signal }) => {
      expect(!signal.aborted, 'a step starts after it has ended')
      return sleep(1)
    }),
  ),
  'job retry': async ({ a, b, callback, sleep, expect }) => {
    const worker = await jobsOf(a).work((_, run) => {
      run.retryInMs = 0
      if (run.failures === 0) throw new Error('the first attempt fails')
      return callback(() => expect(run.held, 'a run starts after it has ended'))()
    })
    const end = () => worker[Symbol.asyncDispose]()
    return {
      stores: true,
      call: () =>
        jobsOf(b)
          .submit(1)
          .then(() => sleep(30)),
      rivals: { dispose: end },
      end,
    }
  },
  'job.result': awaiting(jobsOf),
  'workers.work': working(tasksOf, 'start'),
  'task run': working(tasksOf, 'run'),
  'task.finished': awaiting(tasksOf),
  schedule: async ({ a, b, callback, sleep, expect, fault }) => {
    await sleep(1960 - (b.recipeContext().clock.wallNow() % 1000))
    let isClosing = false
    const fired = new Set<number>()
    const fire = ({ scheduledAt, held }: Firing): void => {
      expect(!fired.has(+scheduledAt), 'a firing starts twice')
      expect(
        held || allowed('abortedFiring', fault.closes || isClosing || fault.losesSession),
        'a firing starts aborted',
      )
      fired.add(+scheduledAt)
    }
    let schedule: Schedule
    const end = async (): Promise<void> => {
      isClosing = true
      await schedule.close()
      isClosing = false
    }
    return {
      stores: true,
      call: () => {
        schedule = a.schedule('s', { everyMs: 1000 }, callback(fire)).on('fired', callback(nothing))
        return sleep(48)
      },
      rivals: { close: end },
      end,
      check: () => new Promise((done) => b.schedule('s', { everyMs: 1000 }, (firing) => done(fire(firing)))),
    }
  },
  openSession: ({ a, fault }) => ({
    takes: 'signal',
    mayLeaveSession: allowed('emptySession', fault.aborts),
    call: (options) => a.openSession(options),
    end: close,
  }),
}
