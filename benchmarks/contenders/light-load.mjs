/**
 * A load generator that starts one kind of operation at a fixed rate, controlled over IPC. It uses either a build of
 * this library, or Redis with ioredis and BullMQ.
 */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { setTimeout as sleep } from 'node:timers/promises'
import { inLanes, serveCommands } from './lanes.mjs'

const value = { text: 'x'.repeat(90) }
const ttlMs = 60_000
const capacity = 50

/** Adapters with a common interface. `onReceived` is called for each message and each job. */
const systems = {
  async embedded({ options, folder, build = new URL('../..', import.meta.url).href }, onReceived) {
    const { joinEnsemble } = await import(`${build}/dist/lib/index.js`)
    const { FileStorage } = await import(`${build}/dist/adapters/storage-file/index.js`)
    const inMemory = options?.listen === undefined ? {} : { storage: 'memory' }
    const storage = folder === undefined ? inMemory : { storage: new FileStorage(folder) }
    const coord = await joinEnsemble({ ...options, ...storage, valueEncoding: 'json' })
    const [store, topic, jobs] = [coord.keyValue('values'), coord.topic('/messages'), coord.jobs('jobs')]
    return {
      set: (turn) => store.set(`key-${turn % 100}`, value, { ttlMs }),
      lock: async (turn) => (await coord.lock(`/locks/${turn % 20}`)).release(),
      'lock per order': async () => (await coord.lock(`/orders/${crypto.randomUUID()}`)).release(),
      topic: () => topic.publish(value),
      job: () => jobs.submit(value),
      subscribe: () => topic.subscribe(onReceived),
      work: () => jobs.work(async () => onReceived(), { capacity }),
      isLeaderOrHost: () =>
        options.share === undefined
          ? coord.member.role === 'leader'
          : Number(readFileSync(`${options.share}/pid`, 'utf8')) === process.pid,
    }
  },

  async redis({ port, installed }, onReceived) {
    const load = createRequire(`${installed}/package.json`)
    const Redis = load('ioredis')
    const { Queue, Worker } = load('bullmq')
    const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null }
    // The first attempts to connect fail while the server starts.
    const client = new Redis(connection).on('error', () => {})
    const lua = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"
    client.defineCommand('unlock', { numberOfKeys: 1, lua })
    await client.ping()
    const queue = new Queue('jobs', { connection })
    return {
      set: (turn) => client.set(`key-${turn % 100}`, JSON.stringify(value), 'PX', ttlMs),
      async lock(turn) {
        await client.set(`lock-${turn % 20}`, `${turn}`, 'PX', 10_000, 'NX')
        await client.unlock(`lock-${turn % 20}`, `${turn}`)
      },
      topic: () => client.publish('messages', JSON.stringify(value)),
      job: () => queue.add('job', value, { removeOnComplete: { age: 60 } }),
      subscribe: () =>
        new Redis(connection).on('message', (_, text) => onReceived(JSON.parse(text))).subscribe('messages'),
      work: () => new Worker('jobs', async () => onReceived(), { connection, concurrency: capacity }).waitUntilReady(),
      isLeaderOrHost: () => false,
    }
  },
}

let system
let received = 0

serveCommands({
  async connect({ kind, settings }) {
    system = await systems[kind](settings, () => {
      received += 1
    })
  },

  async subscribe() {
    await system.subscribe()
  },

  async work() {
    await system.work()
  },

  isLeaderOrHost: () => system.isLeaderOrHost(),

  received: () => received,

  /** Runs the operation back to back, and returns how often it ran. */
  warmUp: async ({ operation, seconds }) => (await inLanes(1, seconds, system[operation])).count,

  /** Starts the operation at a fixed rate, and returns how often it ran. */
  async run({ operation, perSecond, seconds }) {
    const started = []
    const timer = setInterval(() => started.push(system[operation](started.length)), 1000 / perSecond)
    await sleep(seconds * 1000)
    clearInterval(timer)
    return (await Promise.all(started)).length
  },
})
