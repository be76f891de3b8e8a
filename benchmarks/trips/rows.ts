/** The operations whose calls, round trips and log entries are counted. */
import { sessionStore } from '../../adapters/session-store/index.ts'
import type { Client, Entities, JobRun, Lock, Queue } from '../../lib/index.ts'
import type * as recipes from '../../lib/recipes/functions.ts'
import { entityOptions, rows as publicCalls } from '../../test/support/public-calls.ts'
import { lanes, order, range } from '../breadth/load.ts'
import { type Operation, type Row, settleMs, type Tools } from './count.ts'

type Rows = Readonly<Record<string, Row | Row['prepare']>>

const nothing = (): void => {}

/** Counts events. `next` resolves at one more event than its earlier calls have awaited. */
function tally(): { readonly add: () => void; readonly next: () => Promise<void> } {
  const waiting: (() => void)[] = []
  let spare = 0
  return {
    add: () => void (waiting.length > 0 ? waiting.shift()?.() : spare++),
    next: async () => void (spare > 0 ? spare-- : await new Promise<void>((resolve) => waiting.push(resolve))),
  }
}

/** A row in which one client opens a handle, and then calls it repeatedly. */
function repeated<H>(
  open: (client: Client) => H | Promise<H>,
  call: (handle: H, index: number) => Promise<unknown>,
): Row['prepare'] {
  return async ({ client }) => {
    const handle = await open(client())
    return (index) => call(handle, index)
  }
}

const direct = (call: (client: Client, index: number) => Promise<unknown>): Row['prepare'] =>
  repeated((client) => client, call)

const released = async (held: Promise<Pick<Lock, 'release'> | undefined>): Promise<void> => (await held)?.release()

/** Counts only the hand-over to a client that has waited for `waitMs`. */
const handOver = (waitMs: number, acquire: (client: Client) => Promise<Lock>): Row => ({
  count: 4,
  warmUps: 2,
  async prepare({ client, sleep, uncounted }) {
    const clients = [client(), client()]
    let held = await acquire(clients[1] as Client)
    return async (index) => {
      let next: Promise<Lock> | undefined
      await uncounted(() => {
        next = acquire(clients[index % 2] as Client)
        return sleep(waitMs)
      })
      ;[held] = await Promise.all([next as Promise<Lock>, held.release()])
    }
  },
})

const contendedLock = (width: number): Row => ({
  width,
  permits: 1,
  count: 32,
  prepare({ client }) {
    const clients = range(width).map(client)
    return (_, lane) => released((clients[lane] as Client).lock('/locks/a'))
  },
})

function consuming({ client }: Tools, clients: number, consumers: number): Operation {
  const [producer, done] = [client().queue('/q'), tally()]
  const consume = async (queue: Queue<unknown>): Promise<void> => {
    for (;;) await (await queue.take()).done().then(done.add)
  }
  for (const queue of range(clients).map(() => client().queue('/q')))
    for (const _ of range(consumers)) consume(queue).catch(nothing)
  return (index) => Promise.all([producer.put(order(index)), done.next()])
}

const backlog = (open: (client: Client) => Queue<unknown>, options?: { priority: number }): Row['prepare'] =>
  repeated(
    async (client) => {
      const queue = open(client)
      await lanes(20, 20, (index) => queue.put(order(index), options))
      return queue
    },
    async (queue) => (await queue.take()).done(),
  )

function channel({ client }: Tools): Operation {
  const [from, to] = [client().synchronousQueue('/c'), client().synchronousQueue('/c')]
  return (index) => Promise.all([from.put(order(index)), to.take()])
}

async function publishing({ client }: Tools, subscribers: number): Promise<Operation> {
  const [topic, seen] = [client().topic('/news'), tally()]
  await Promise.all(range(subscribers).map(() => client().topic('/news').subscribe(seen.add)))
  return (index) => Promise.all([topic.publish(order(index)), ...range(subscribers).map(seen.next)])
}

const job =
  (work: (value: unknown, run: JobRun) => unknown): Row['prepare'] =>
  async ({ client }) => {
    const jobs = client().jobs('q')
    await client().jobs('q').work(work, { capacity: 20 })
    return async (index) => (await jobs.submit(order(index))).result()
  }

/** Closes the current leader, and waits for the next one. */
const succession =
  (campaign: (client: Client, onElected: () => Promise<void>) => { close(): Promise<void> }): Row['prepare'] =>
  async ({ client, uncounted }) => {
    const [clients, elected] = [[client(), client()], tally()]
    const join = (index: number): { close(): Promise<void> } =>
      campaign(clients[index % 2] as Client, async (...[term]: unknown[]) => {
        elected.add()
        const { signal } = term as { readonly signal: AbortSignal }
        await new Promise((resolve) => signal.addEventListener('abort', resolve))
      })
    let current = join(1)
    await elected.next()
    return async (index) => {
      const leader = current
      await uncounted(async () => {
        current = join(index)
      })
      await Promise.all([leader.close(), elected.next()])
    }
  }

const answered = (call: (done: (error?: unknown, value?: unknown) => void) => void): Promise<unknown> =>
  new Promise((resolve, reject) => call((error, value) => (error ? reject(error as Error) : resolve(value))))

const store = (client: Client): ReturnType<Client['keyValue']> => client.keyValue('s')
const setting = repeated(store, (values, index) => values.set(`k${index % 10}`, order(index)))

/** The usual operations of each recipe, after a warm-up. */
export const recipeRows: Readonly<Record<keyof typeof recipes, Rows>> = {
  lock: {
    'lock-new-path': direct((client, index) => released(client.lock(`/locks/${index}`))),
    'lock-same-path': direct((client) => released(client.lock('/locks/a'))),
    'lock-some-paths': {
      count: 8,
      prepare: direct((client, index) => released(client.lock(`/locks/${index % 4 === 3 ? 'old' : index}`))),
    },
    'lock-contended-2': contendedLock(2),
    'lock-contended-8': contendedLock(8),
    'lock-after-long-wait': handOver(5000, (client) => client.lock('/locks/a')),
  },
  tryLock: { 'try-lock': direct((client) => released(client.tryLock('/locks/a'))) },
  withLock: { 'with-lock': direct((client) => client.withLock('/locks/a', nothing)) },
  lockAll: { 'lock-all': direct((client) => released(client.lockAll(['/locks/a', '/locks/b', '/locks/c']))) },
  lockStatus: {
    'lock-status': repeated(
      (client) => client.lock('/a').then(() => client),
      (client) => client.lockStatus('/a'),
    ),
  },
  requestRelease: {
    async 'request-release'({ client, uncounted }) {
      const [holder, asker] = [client(), client()]
      let lock = await holder.lock('/a')
      return async () => {
        await asker.requestRelease('/a')
        await uncounted(async () => {
          await lock.release()
          lock = await holder.lock('/a')
        })
      }
    },
  },
  semaphore: {
    'semaphore-free': repeated(
      (client) => client.semaphore('/pool', 5),
      (semaphore) => released(semaphore.acquire()),
    ),
    'semaphore-contended': {
      width: 20,
      permits: 3,
      count: 60,
      prepare({ client }) {
        const semaphores = range(4).map(() => client().semaphore('/pool', 3))
        return async (_, lane) => (await semaphores[lane % 4]?.acquire())?.release()
      },
    },
    'semaphore-after-long-wait': handOver(5000, (client) => client.semaphore('/pool', 1).acquire()),
  },
  claim: { claim: direct((client, index) => client.claim(`event ${index}`)) },
  runOnce: {
    'run-once': direct((client, index) => client.runOnce(`key ${index}`, () => index)),
    'run-once-repeated': direct((client) => client.runOnce('key', () => 1)),
  },
  elect: { 'election-succession': succession((client, onElected) => client.elect('/leader', onElected)) },
  singleton: { 'singleton-succession': succession((client, run) => client.singleton('one', run)) },
  queue: {
    'queue-put': repeated(
      (client) => client.queue('/q'),
      (queue, index) => queue.put(order(index)),
    ),
    'queue-take-done': backlog((client) => client.queue('/q')),
    // This includes the round trips with which the consumer starts to wait again.
    'queue-waiting-consumer'(tools) {
      const operation = consuming(tools, 1, 1)
      return (index, lane) => operation(index, lane).then(() => tools.sleep(20))
    },
    'queue-waiting-consumers': { width: 20, count: 40, prepare: (tools) => consuming(tools, 4, 5) },
  },
  priorityQueue: { 'priority-queue-take-done': backlog((client) => client.priorityQueue('/q'), { priority: 5 }) },
  synchronousQueue: { channel, 'channel-5': { width: 5, count: 30, prepare: channel } },
  topic: {
    topic: (tools) => publishing(tools, 1),
    'topic-fan-out-10': { width: 10, count: 30, prepare: (tools) => publishing(tools, 10) },
  },
  keyValue: {
    'kv-set': setting,
    'kv-set-20': { width: 20, count: 60, prepare: setting },
    'kv-get': repeated(store, (values) => values.get('k')),
    'kv-add': repeated(store, (values) => values.add('k')),
    async 'session-store'({ client, sleep }) {
      const sessions = sessionStore(client())
      const session = { cookie: { originalMaxAge: 3_600_000 } }
      await lanes(30, 30, (index) => answered((done) => sessions.set(`id${index}`, session, done)))
      // A touch right after a write is skipped.
      await sleep(1100)
      return async (index) => {
        const loaded = await answered((done) => sessions.get(`id${index}`, done))
        await answered((done) => sessions.touch(`id${index}`, loaded as typeof session, done))
      }
    },
  },
  counter: {
    'counter-add': repeated(
      (client) => client.counter('/n'),
      (counter) => counter.add(),
    ),
  },
  names: {
    'name-bind-resolve': repeated(
      (client) => client.names('/names'),
      (names, index) => names.bind(`n${index}`, 'target').then(() => names.resolve(`n${index}`)),
    ),
    'next-id': repeated(
      (client) => client.names('/names').ids(),
      (ids) => ids.next(),
    ),
  },
  rateLimit: {
    'rate-limit-use': repeated(
      (client) => client.rateLimit('api', { limit: 1000, perMs: 60_000 }),
      (limit, index) => limit.use(`user ${index % 3}`),
    ),
  },
  cache: {
    async 'cache-set'({ client }) {
      const [own, other, seen] = [await client().cache('/flag'), await client().cache('/flag'), tally()]
      other.on('change', seen.add)
      return (index) => Promise.all([own.set(index), seen.next()])
    },
  },
  treeCache: {
    async 'config-publish'({ client }) {
      const [writer, seen] = [client(), tally()]
      await lanes(10, 1, (index) => writer.create(`/config/k${index}`, -1, { parents: true }))
      const [own, other] = [await writer.treeCache('/config'), await client().treeCache('/config')]
      other.on('update', seen.add)
      return (index) => Promise.all([own.publish({ [`k${index % 10}`]: index }), seen.next()])
    },
  },
  services: {
    async 'services-update'({ client }) {
      const [{ services }, seen] = [client(), tally()]
      const all = await Promise.all(range(4).map((at) => services.register('api', { url: `http://10.0.${at}.1` })))
      ;(await client().services.watch('api')).on('updated', seen.add)
      return (index) => Promise.all([all[index % 4]?.update({ meta: { index } }), seen.next()])
    },
  },
  group: {
    async 'group-join-leave'({ client, sleep }) {
      const group = client().group('/g')
      await client().group('/g').watch()
      return async (index) => {
        const membership = await group.join(index)
        await sleep(20)
        await membership.leave()
        await sleep(20)
      }
    },
  },
  barrier: {
    barrier({ client, sleep }) {
      const [own, other] = [client().barrier('/b'), client().barrier('/b')]
      return async () => {
        await own.set()
        await Promise.all([other.wait(), sleep(20).then(() => own.remove())])
      }
    },
  },
  doubleBarrier: {
    'double-barrier-3'({ client }) {
      const clients = range(3).map(client)
      return async (index) => {
        const barriers = clients.map((one) => one.doubleBarrier(`/b/${index}`, 3))
        await Promise.all(barriers.map((barrier) => barrier.enter()))
        await Promise.all(barriers.map((barrier) => barrier.leave()))
      }
    },
  },
  schedule: {
    'schedule-firing': {
      count: 4,
      warmUps: 2,
      prepare({ client }) {
        const fired = tally()
        for (const one of range(2).map(client)) one.schedule('tick', { everyMs: 1000 }, fired.add)
        return fired.next
      },
    },
  },
  workers: {
    async task({ client }) {
      const pool = client().workers('/tasks')
      await client().workers('/tasks').work(nothing)
      return async (index) => (await pool.submit(order(index))).finished()
    },
  },
  entities: {
    'entity-load': repeated(
      (client) => client.entities('/rooms', entityOptions),
      (rooms, index) => rooms.use(`room ${index}`, nothing),
    ),
    async 'entity-route'({ client, sleep }) {
      const join = (address: string): Promise<Entities<string>> =>
        client().entities('/rooms', { ...entityOptions, address })
      const [rooms] = await Promise.all([join('http://a.example'), join('http://b.example')])
      await sleep(5000)
      return (index) => rooms.route(`room ${index}`, nothing, nothing)
    },
  },
  jobs: {
    job: { count: 10, warmUps: 12, prepare: job(() => 1) },
    'job-20': { width: 20, count: 60, prepare: job(() => 1) },
    'job-10-steps': {
      count: 2,
      warmUps: 2,
      prepare: job((_, run) => lanes(10, 1, (at) => run.step(`s${at}`, () => order(at)))),
    },
    'job-30-children': {
      count: 2,
      warmUps: 1,
      async prepare({ client }) {
        const one = client()
        const [parents, parts] = [one.jobs('parents'), one.jobs('children')]
        await parts.work(() => 1, { capacity: 20 })
        await parents.work((_, run) => Promise.all(range(30).map((at) => run.child(`c${at}`, parts, order(at)))))
        return async () => (await parents.submit(1)).result()
      },
    },
  },
}

/** The first call of each public method, until it has settled or only waits. The methods of `Coord` need a member. */
const firstCalls = [...publicCalls]
  .filter(([name]) => !name.startsWith('Coord.'))
  .map(([name, { open, call }]): [string, Row] => [
    name,
    {
      count: 1,
      warmUps: 0,
      async prepare({ client, coord, sleep }) {
        const one = client()
        await one.sync()
        const handle = await open(one, coord)
        return () => Promise.race([call(handle).catch(nothing), sleep(settleMs)])
      },
    },
  ])

export const rows: ReadonlyMap<string, Row> = new Map([
  ...Object.values(recipeRows)
    .flatMap((some) => Object.entries(some))
    .map(([name, row]): [string, Row] => [name, typeof row === 'function' ? { count: 4, prepare: row } : row]),
  ...firstCalls,
])
