/** Scaling cases for the recipes, each measured at sizes N and 3N. */
import type { Client } from 'embedded-coord'
import { Counter } from '../../lib/recipes/counters/counter.ts'
import { alone, atOnce, type Case, each, overNodes, withKeys } from './case.ts'

const nothing = (): void => {}

/** A case that picks a service instance N times. */
const picks = (
  name: string,
  strategy: 'round-robin' | 'least-used' | 'weighted' | 'sticky',
  instances: (count: number) => number,
): Case => ({
  name,
  size: 1000,
  prepare: async (coord, count) => {
    const register = (index: number) => coord.services.register('api', { address: '127.0.0.1', port: 1 + index })
    await each(instances(count), register)
    const view = await coord.services.watch('api', { strategy })
    return () => each(count, async (index) => (await view.pick({ key: `${index}` })).release())
  },
})

/** A case that starts all calls in one event-loop turn, unlike `each`, which starts 500 at a time. */
const together = (name: string, begin: (coord: Client<string>, index: number) => unknown): Case =>
  alone(`started in one tick: ${name}`, 300, (coord, count) =>
    Promise.all(Array.from({ length: count }, (_, index) => begin(coord, index))),
  )

export const recipes: readonly Case[] = [
  together('group.join', (coord) => coord.group('/group').join('')),
  together('openSession', (coord) => coord.openSession()),
  together('many uncontended locks', (coord, index) => coord.lock(`/l${index}`)),
  together('elect, one leader', (coord) => {
    return new Promise((onLeader) => coord.elect('/one', { onElected: nothing, onLeader }))
  }),
  alone('lock: many waiters', 300, (coord, count) => each(count, async () => (await coord.lock('/lock')).release())),
  alone('lock: many uncontended locks', 500, (coord, count) =>
    each(count, async (index) => (await coord.lock(`/l${index}`)).release()),
  ),
  alone('semaphore', 200, (coord, count) =>
    each(count, async () => (await coord.semaphore('/permits', 10).acquire()).release()),
  ),
  alone('rateLimit: one use of each key', 33_334, withKeys),
  alone('topic: one message to each of many topics', 1000, (coord, count) =>
    each(count, (index) => coord.topic(`/users/${index}`).publish('')),
  ),
  {
    name: 'topic: single messages beside many subscriptions',
    size: 3334,
    prepare: async (coord, count) => {
      let onMessage = nothing
      await each(count, (index) => coord.topic(`/users/${index}`).subscribe(() => onMessage()))
      return async () => {
        for (let sent = 0; sent < count; sent += 1)
          await Promise.all([
            new Promise<void>((resolve) => (onMessage = resolve)),
            coord.topic('/users/0').publish(''),
          ])
      }
    },
  },
  alone('topic: many subscriptions, and one message for each', 1000, async (coord, count) => {
    const received: Promise<void>[] = []
    await each(count, (index) => {
      let onMessage = nothing
      received.push(new Promise((resolve) => (onMessage = resolve)))
      return coord.topic(`/users/${index}`).subscribe(() => onMessage())
    })
    await each(count, (index) => coord.topic(`/users/${index}`).publish(''))
    await Promise.all(received)
  }),
  alone('counter', 1000, async (coord, count) => {
    const counter = coord.counter('/counter')
    await each(count, () => counter.add(1))
  }),
  alone('queue: put, then take and done', 300, async (coord, count) => {
    const queue = coord.queue('/queue')
    await each(count, (index) => queue.put(`${index}`))
    for (let index = 0; index < count; index += 1) await (await queue.take()).done()
  }),
  {
    name: 'queue: the first take',
    size: 10_000,
    prepare: async (coord, count) => {
      const queue = coord.queue('/queue')
      await each(count, (index) => queue.put(`${index}`))
      return async () => (await queue.take()).done()
    },
  },
  alone('priorityQueue: put, then take and done', 200, async (coord, count) => {
    const queue = coord.priorityQueue('/queue')
    await each(count, (index) => queue.put(`${index}`, { priority: index % 7 }))
    for (let index = 0; index < count; index += 1) await (await queue.take()).done()
  }),
  alone('names: ids', 5000, async (coord, count) => {
    const ids = coord.names('/names').ids({ block: 100 })
    await each(count, () => ids.next())
  }),
  overNodes('treeCache: open, change and close', 1000, async (coord, count) => {
    const cache = await coord.treeCache('/nodes')
    await each(count, (index) => coord.setData(`/nodes/${index}`, 'other'))
    await cache.close()
  }),
  alone('group: join and leave', 200, async (coord, count) => {
    const group = coord.group('/group')
    for (let index = 0; index < count; index += 1) await (await group.join('')).leave()
  }),
  // Every group member tracks all the others.
  alone('group: many concurrent members', 300, async (coord, count) => {
    const group = coord.group('/group')
    const crew: AsyncDisposable[] = []
    await each(count, async () => crew.push(await group.join('')))
    await each(count, (index) => crew[index]?.[Symbol.asyncDispose]())
  }),
  alone('services: register and close', 300, async (coord, count) => {
    const registered: { close(): Promise<void> }[] = []
    const instance = (index: number) => ({ address: '127.0.0.1', port: 1 + index })
    await each(count, async (index) => registered.push(await coord.services.register('api', instance(index))))
    await each(count, (index) => registered[index]?.close())
  }),
  alone('barrier: many waiters', 1000, async (coord, count) => {
    const barrier = coord.barrier('/barrier')
    await barrier.set()
    const waiting = each(Math.min(count, atOnce), () => barrier.wait())
    const others = Array.from({ length: Math.max(0, count - atOnce) }, () => barrier.wait())
    await barrier.remove()
    await Promise.all([waiting, ...others])
  }),
  alone('barriers: double, enter and leave', 150, async (coord, count) => {
    const parts = Array.from({ length: count }, () => coord.doubleBarrier('/both', count))
    await Promise.all(parts.map((part) => part.enter()))
    await Promise.all(parts.map((part) => part.leave()))
  }),
  alone('lockAll', 100, async (coord, count) => {
    const paths = Array.from({ length: count }, (_, index) => `/l${index}`)
    await (await coord.lockAll(paths)).release()
  }),
  alone('semaphore: a lease for each', 200, async (coord, count) => {
    const semaphore = coord.semaphore('/permits', count)
    await each(count, () => semaphore.acquire())
  }),
  alone('counter: an object for each change', 500, (coord, count) => each(count, () => coord.counter('/one').add(1))),
  alone('elect: one candidate each', 200, async (coord, count) => {
    const elections: AsyncDisposable[] = []
    await each(count, (index) => {
      return new Promise((onElected) => elections.push(coord.elect(`/e${index}`, { onElected })))
    })
    await each(count, (index) => elections[index]?.[Symbol.asyncDispose]())
  }),
  alone('elect: many candidates at one path', 150, async (coord, count) => {
    await each(count, () => {
      return new Promise<void>((resolve) => {
        const election = coord.elect('/one', { onElected: () => void election.close().then(resolve) })
      })
    })
  }),
  alone('schedule: start and close', 300, async (coord, count) => {
    const schedules = Array.from({ length: count }, (_, index) => coord.schedule(`s${index}`, '0 3 1 1 *', nothing))
    await coord.sync()
    await each(count, (index) => schedules[index]?.close())
  }),
  alone('claim', 1000, (coord, count) => each(count, (index) => coord.claim(`${index}`))),
  alone('synchronousQueue: put and take', 150, async (coord, count) => {
    const queue = coord.synchronousQueue('/handed')
    await Promise.all([each(count, (index) => queue.put(`${index}`)), each(count, () => queue.take())])
  }),
  alone('workers: submit and process', 200, async (coord, count) => {
    const workers = coord.workers('/tasks')
    const tasks = await Promise.all(Array.from({ length: count }, (_, index) => workers.submit(`${index}`)))
    await using _worker = await workers.work(nothing, { capacity: 20 })
    await Promise.all(tasks.map((task) => task.finished()))
  }),
  overNodes('cache: one for each key', 300, async (coord, count) => {
    const caches: AsyncDisposable[] = []
    await each(count, async (index) => caches.push(await coord.cache(`/nodes/${index}`)))
    await each(count, (index) => caches[index]?.[Symbol.asyncDispose]())
  }),
  alone('treeCache: publish many keys', 300, async (coord, count) => {
    await using cache = await coord.treeCache('/keys')
    await cache.publish(Object.fromEntries(Array.from({ length: count }, (_, index) => [`k${index}`, 'value'])))
  }),
  alone('names: bind and resolve', 1000, async (coord, count) => {
    const names = coord.names('/names')
    await each(count, (index) => names.bind(`n${index}`, '/target'))
    await each(count, (index) => names.resolve(`n${index}`))
  }),
  picks('services: round-robin pick', 'round-robin', (count) => count),
  picks('services: pick by key among 50 instances', 'sticky', () => 50),
  picks('services: pick the least used', 'least-used', (count) => count),
  picks('services: pick by weight', 'weighted', (count) => count),
  {
    name: 'services: a view while instances come and go',
    size: 500,
    prepare: async (coord, count) => {
      const view = await coord.services.watch('api')
      return async () => {
        const registered: { close(): Promise<void> }[] = []
        for (let index = 0; index < count; index += 1) {
          registered.push(await coord.services.register('api', { address: '127.0.0.1', port: 1 + index }))
          view.pickNow()?.release()
        }
        await each(count, (index) => registered[index]?.close())
      }
    },
  },
  {
    name: 'lock: aborting many waiters',
    size: 1000,
    prepare: async (coord, count) => {
      const held = await coord.lock('/lock')
      const controller = new AbortController()
      const { signal } = controller
      const waiting = Array.from({ length: count }, () => coord.lock('/lock', { signal }))
      while ((await coord.exists('/lock'))?.numChildren !== count + 1) await coord.sync()
      return async () => {
        controller.abort()
        await Promise.allSettled(waiting)
        await held.release()
      }
    },
  },
  {
    name: 'lock: status of a long wait queue',
    size: 3000,
    prepare: async (coord, count) => {
      const { session } = coord
      await each(count, () =>
        session.create('/lock/a__lock__', undefined, { mode: 'ephemeral-sequential', parents: true }),
      )
      return () => coord.lockStatus('/lock')
    },
  },
  {
    name: 'barrier: releasing many waiters',
    size: 5000,
    prepare: async (coord, count) => {
      const barrier = coord.barrier('/barrier')
      await barrier.set()
      const waiting: Promise<void>[] = []
      await each(count, async (index) => {
        waiting[index] = barrier.wait()
        await coord.exists('/')
      })
      return async () => {
        await barrier.remove()
        await Promise.all(waiting)
      }
    },
  },
  {
    name: 'cache: closing a client with many caches',
    size: 2000,
    prepare: async (coord, count) => {
      const inner = coord.namespace('/inner')
      await each(count, (index) => inner.create(`/${index}`, 'value', { parents: true }))
      await each(count, (index) => inner.cache(`/${index}`))
      return () => inner.close()
    },
  },
  {
    name: 'lock: closing a session with many locks',
    size: 2000,
    prepare: async (coord, count) => {
      await each(count, (index) => coord.lock(`/l${index}`))
      return async () => {
        await coord.session.close()
        await coord.exists('/')
      }
    },
  },
  {
    name: 'counter: a session for each change',
    size: 60,
    prepare: async (coord, count) => {
      const sessions: Awaited<ReturnType<typeof coord.openSession>>[] = []
      await each(count, async () => sessions.push(await coord.openSession()))
      return () => Promise.all(sessions.map((session) => new Counter(session.recipeContext(), '/one').add(1)))
    },
  },
]
