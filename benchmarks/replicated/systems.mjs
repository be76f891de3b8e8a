/**
 * The operations of the replicated comparison, as an application of each system performs them. An operation gets a number
 * that is unique in its side, and the number of its caller. results.ts says where the guarantees differ.
 */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { setImmediate as turnEnd } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'

export const value = { text: 'x'.repeat(90) }
export const keyCount = 100
/** The callers of one process under full load. */
export const lanesMax = 7

const host = '127.0.0.1'
const limitOptions = { limit: 1_000_000, perMs: 60_000 }
const capacity = 50
const keyOf = (n) => `key-${n % keyCount}`
const userOf = (n) => `user-${n % 1000}`

export function check(isRight, what) {
  if (!isRight) throw new Error(`wrong result of ${what}`)
}

const loaderIn = (folder) => createRequire(join(folder, 'package.json'))

export async function ours({ index, ports, folder, build, isShared }, onMessage) {
  const { joinEnsemble } = await import(pathToFileURL(join(build, 'dist/lib/index.js')).href)
  const ownMember = {
    name: `member-${index}`,
    listen: { host, port: ports[index] },
    peers: ports.map((port) => `ws://${host}:${port}`),
    storage: join(folder, `member-${index}`),
  }
  const place = isShared ? { share: join(folder, 'shared') } : ownMember
  const coord = await joinEnsemble({ ...place, valueEncoding: 'json' })
  const [store, topic, jobs] = [coord.keyValue('values'), coord.topic('/messages'), coord.jobs('jobs')]
  const limit = coord.rateLimit('calls', limitOptions)
  return {
    set: (n) => store.set(keyOf(n), value),
    get: (n) => store.get(keyOf(n)),
    local: (n) => store.get(keyOf(n), { consistency: 'session' }),
    lock: async (_, lane) => (await coord.lock(`/locks/${index}-${lane}`)).release(),
    limit: (n) => limit.tryTake(userOf(n)),
    message: (n) => topic.publish({ n, ...value }),
    job: async (n) => (await jobs.submit({ n, ...value })).result(),
    subscribe: () => topic.subscribe(onMessage),
    work: () => jobs.work(async ({ n }) => n, { capacity }),
  }
}

export async function etcd({ index, ports, installed }, onMessage) {
  const load = loaderIn(installed)
  const client = new (load('etcd3').Etcd3)({ hosts: `${host}:${ports[index]}` })
  // One lease per process is cheaper than etcd3's own lock, which takes a lease each time.
  const session = await client.lease(60).grant()
  const { RateLimiterEtcd } = load('rate-limiter-flexible')
  const limit = new RateLimiterEtcd({ storeClient: client, points: limitOptions.limit, duration: 60 })
  const put = (key, json) => client.put(key).value(JSON.stringify(json))
  const claim = (key) => client.if(key, 'Create', '==', 0).then(client.put(key).value('').lease(session)).commit()
  const results = new Map()
  return {
    set: (n) => put(keyOf(n), value).exec(),
    get: (n) => client.get(keyOf(n)).json(),
    local: (n) => client.get(keyOf(n)).serializable(true).json(),
    async lock(_, lane) {
      check((await claim(`lock-${index}-${lane}`)).succeeded, 'lock')
      await client.delete().key(`lock-${index}-${lane}`).exec()
    },
    limit: async (n) => (await limit.consume(userOf(n))).remainingPoints > 0,
    message: (n) => put('messages', { n, ...value }).exec(),
    async job(n) {
      const result = new Promise((resolve) => results.set(n, resolve))
      await put(`jobs/${Math.floor(n / 3) % 3}/${n}`, { n, from: index, ...value }).exec()
      return result
    },
    async subscribe() {
      const messages = await client.watch().key('messages').create()
      messages.on('put', (pair) => onMessage(JSON.parse(pair.value)))
    },
    async work() {
      const ended = await client.watch().prefix(`results/${index}/`).create()
      ended.on('put', (pair) => {
        const n = JSON.parse(pair.value)
        results.get(n)(n)
        results.delete(n)
      })
      const run = async (pair) => {
        const { n, from } = JSON.parse(pair.value)
        await claim(`claims/${n}`)
        const deletes = [pair.key, `claims/${n}`].map((key) => client.delete().key(key))
        await client
          .if(`claims/${n}`, 'Lease', '==', session)
          .then(...deletes, put(`results/${from}/${n}`, n))
          .commit()
      }
      const submitted = await client.watch().prefix(`jobs/${index}/`).only('put').create()
      submitted.on('put', (pair) => void run(pair))
    },
  }
}

const unlock = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"

/** With `isTuned`, a process has one connection for writes, and its callers share a `WAITAOF`. */
export async function redis({ index, ports, installed, isTuned }, onMessage) {
  const load = loaderIn(installed)
  const { Redis } = load('ioredis')
  const { Queue, QueueEvents, Worker } = load('bullmq')
  const { RateLimiterRedis } = load('rate-limiter-flexible')
  const connection = { host, port: ports[0], maxRetriesPerRequest: null }
  const dial = (port = ports[0]) => new Redis({ ...connection, port, enableAutoPipelining: isTuned })

  function openLink() {
    const client = dial()
    client.defineCommand('unlock', { numberOfKeys: 1, lua: unlock })
    const limit = new RateLimiterRedis({ storeClient: client, points: limitOptions.limit, duration: 60 })
    // `WAITAOF` follows the write's reply. In the same packet, it makes a lone write six times as slow.
    const wait = async () => check((await client.call('WAITAOF', 1, 1, 0))[1] >= 1, 'WAITAOF')
    let next
    const waitTogether = () => {
      next ??= turnEnd().then(() => {
        next = undefined
        return wait()
      })
      return next
    }
    const durably = async (write) => {
      const result = await write
      await (isTuned ? waitTogether() : wait())
      return result
    }
    return { client, limit, durably, queue: undefined }
  }

  const links = Array.from({ length: isTuned ? 1 : lanesMax }, openLink)
  const using = (call) => (n, lane) => call(links[lane % links.length], n, lane)
  const [reader, replica] = [dial(), dial(ports[1 + (index % 2)])]
  // A replica acknowledges only once it has loaded the primary's data.
  do await reader.set('ready', 1)
  while ((await reader.call('WAITAOF', 1, 2, 500))[1] < 2)
  let events
  return {
    set: using(({ client, durably }, n) => durably(client.set(keyOf(n), JSON.stringify(value)))),
    get: async (n) => JSON.parse(await reader.get(keyOf(n))),
    local: async (n) => JSON.parse(await replica.get(keyOf(n))),
    lock: using(async ({ client, durably }, n, lane) => {
      check((await durably(client.set(`lock-${index}-${lane}`, n, 'PX', 60_000, 'NX'))) === 'OK', 'lock')
      await durably(client.unlock(`lock-${index}-${lane}`, n))
    }),
    limit: using(async ({ limit, durably }, n) => (await durably(limit.consume(userOf(n)))).remainingPoints > 0),
    message: using(({ client, durably }, n) =>
      durably(client.xadd('messages', 'MAXLEN', '~', 1000, '*', 'value', JSON.stringify({ n, ...value }))),
    ),
    job: using(async (link, n) => {
      link.queue ??= new Queue('jobs', { connection: link.client })
      const job = await link.durably(link.queue.add('job', { n, ...value }, { removeOnComplete: { age: 60 } }))
      return job.waitUntilFinished(events)
    }),
    subscribe() {
      const client = new Redis(connection)
      const follow = async () => {
        for (let last = '0'; ; ) {
          const [[, entries]] = await client.xread('BLOCK', 0, 'STREAMS', 'messages', last)
          for (const [, fields] of entries) onMessage(JSON.parse(fields[1]))
          last = entries.at(-1)[0]
        }
      }
      void follow()
    },
    async work() {
      events = new QueueEvents('jobs', { connection }).setMaxListeners(0)
      await events.waitUntilReady()
      await new Worker('jobs', async ({ data }) => data.n, { connection, concurrency: capacity }).waitUntilReady()
    },
  }
}
