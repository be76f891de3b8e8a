/**
 * A load generator for jobs, rate limits and messages, controlled over IPC. It uses either this library or Redis with
 * BullMQ, rate-limiter-flexible and ioredis, which are installed in a separate directory.
 */
import { createRequire } from 'node:module'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { inLanes, serveCommands, sharedClockMs } from './lanes.mjs'

const resolutionMs = 5
/** The number of concurrent jobs per process. */
const capacity = 50
/** Backpressure: the limit on a process's submitted jobs minus its completed jobs. */
const aheadMax = 300

function oncePerName(make) {
  const made = new Map()
  return (name) => made.get(name) ?? made.set(name, make(name)).get(name)
}

/** Adapters with a common interface. Results are kept for a minute, or as briefly as the library allows. */
const systems = {
  async embedded({ options, folder }) {
    const { joinEnsemble } = await import('../../dist/lib/index.js')
    const storage = options?.share === undefined ? { storage: folder ?? 'memory' } : {}
    const coord = await joinEnsemble({ ...options, ...storage, valueEncoding: 'json', requestTimeoutMs: 60_000 })
    const jobsOf = oncePerName((name) => coord.jobs(name))
    const topic = coord.topic('/messages')
    return {
      publish: (message) => topic.publish(message),
      subscribe: (listener) => topic.subscribe(listener),
      submit: (name, value, keepsResult) => jobsOf(name).submit(value, keepsResult ? undefined : { keptMs: 1 }),
      submitAndWait: async (name, value) => (await jobsOf(name).submit(value)).result(),
      work: (name, run) => jobsOf(name).work(run, { capacity }),
      limiter(name, limit, perMs) {
        const limiter = coord.rateLimit(name, { limit, perMs })
        return (key) => limiter.tryTake(key)
      },
    }
  },

  async redis({ port, installed }) {
    const load = createRequire(`${installed}/package.json`)
    const { Queue, QueueEvents, Worker } = load('bullmq')
    const { RateLimiterRedis } = load('rate-limiter-flexible')
    const Redis = load('ioredis')
    const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null }
    const storeClient = new Redis(connection)
    await storeClient.ping()
    const queueOf = oncePerName((name) => new Queue(name, { connection }))
    const eventsOf = oncePerName(async (name) => {
      // By default, the first read skips all earlier events, and `waitUntilReady` does not wait for that read.
      const events = new QueueEvents(name, { connection, lastEventId: '0' })
      // Each waiting job adds listeners to the queue and to its events.
      for (const emitter of [events, queueOf(name)]) emitter.setMaxListeners(0)
      await events.waitUntilReady()
      return events
    })
    return {
      publish: (message) => storeClient.publish('messages', JSON.stringify(message)),
      subscribe: (listener) =>
        new Redis(connection).on('message', (_, text) => listener(JSON.parse(text))).subscribe('messages'),
      submit: (name, value, keepsResult) =>
        queueOf(name).add('job', value, { removeOnComplete: keepsResult ? { age: 60 } : true }),
      async submitAndWait(name, value) {
        const events = await eventsOf(name)
        const job = await queueOf(name).add('job', value, { removeOnComplete: { age: 60 } })
        return job.waitUntilFinished(events)
      },
      work: (name, run) =>
        new Worker(name, ({ data }) => run(data), { connection, concurrency: capacity }).waitUntilReady(),
      limiter(keyPrefix, points, perMs) {
        const limiter = new RateLimiterRedis({ storeClient, keyPrefix, points, duration: perMs / 1000 })
        const isRefused = (error) => {
          if (error instanceof Error) throw error
          return false
        }
        return (key) => limiter.consume(key).then(() => true, isRefused)
      },
    }
  },
}

let system
const delay = monitorEventLoopDelay({ resolution: resolutionMs })
let done = 0
let submittedTotal = 0
/** Wakes throttled lanes when local jobs complete. A timer per lane would cost more than the jobs. */
const room = {
  waiting: [],
  ring(count = this.waiting.length) {
    for (const resolve of this.waiting.splice(0, count)) resolve()
  },
  next() {
    return new Promise((resolve) => this.waiting.push(resolve))
  },
}
/** Each started job's queue name, start time, and delay since submission. */
let starts = []
/** The time from `publish` to the listener, for each received message. */
let messageLatenciesMs = []

serveCommands({
  async connect({ kind, settings }) {
    system = await systems[kind](settings)
  },

  /** Starts a worker. With `holds`, its jobs never complete. */
  async work({ name, holds }) {
    const began = sharedClockMs()
    await system.work(name, ({ at }) => {
      const now = sharedClockMs()
      starts.push({ name, at: now, afterMs: now - at })
      done += 1
      room.ring(1)
      return holds ? new Promise(() => {}) : Promise.resolve()
    })
    return began
  },

  /** Returns the named queue's job starts since the last call. */
  starts({ name }) {
    const found = starts.filter((start) => start.name === name)
    starts = []
    return found
  },

  /** Submits and runs jobs, in all processes at once. Some jobs are still unfinished when the call returns. */
  async useJobs({ name, outstanding, seconds, keepsResults }) {
    const before = done
    let submitted = 0
    let isOver = false
    setTimeout(() => {
      isOver = true
      room.ring()
    }, seconds * 1000)
    const sample = await inLanes(outstanding, seconds, async () => {
      while (submitted - (done - before) > aheadMax && !isOver) await room.next()
      submitted += 1
      submittedTotal += 1
      await system.submit(name, { at: sharedClockMs() }, keepsResults)
    })
    starts = []
    return { ...sample, latenciesMs: [] }
  },

  /** The jobs that this process has submitted with `useJobs`, minus those that it has run. */
  unfinished: () => submittedTotal - done,

  /** Starts a worker that returns each job's value as its result. */
  async echo({ name }) {
    await system.work(name, (value) => Promise.resolve(value))
  },

  /** Each lane submits a string whose JSON has `bytes` bytes, waits for the result, and verifies it. */
  async awaitResults({ name, outstanding, seconds, bytes }) {
    let firstError
    const sample = await inLanes(outstanding, seconds, async (turn) => {
      const value = `${process.pid}-${turn}-`.padEnd(bytes - 2, 'x')
      try {
        const result = await system.submitAndWait(name, value)
        if (result !== value) throw new Error(`expected the result ${value}, got ${result}`)
      } catch (error) {
        firstError ??= error
        throw error
      }
    })
    if (sample.failed > 0) throw new Error(`${sample.failed} jobs had no correct result: ${firstError}`)
    return sample
  },

  async submit({ name, count, pauseMs }) {
    for (let turn = 0; turn < count; turn += 1) {
      await system.submit(name, { at: sharedClockMs() })
      await sleep(pauseMs)
    }
  },

  async fill({ name, count }) {
    let left = count
    const lane = async () => {
      while (left-- > 0) await system.submit(name, { at: 0, to: 'somebody@example.org', text: 'x'.repeat(100) })
    }
    await Promise.all(Array.from({ length: 200 }, lane))
  },

  useLimit({ name, limit, perMs, keys, outstanding, seconds }) {
    const take = system.limiter(name, limit, perMs)
    return inLanes(outstanding, seconds, (turn) => take(`key-${turn % keys}`))
  },

  async subscribe() {
    await system.subscribe(({ at }) => messageLatenciesMs.push(sharedClockMs() - at))
  },

  /** Publishes `count` messages of about 100 bytes at a fixed rate, without waiting for acknowledgements. */
  async publish({ count, perSecond }) {
    const began = sharedClockMs()
    const published = []
    while (published.length < count) {
      const due = Math.min(count, Math.floor(((sharedClockMs() - began) * perSecond) / 1000) + 1)
      while (published.length < due) published.push(system.publish({ at: sharedClockMs(), text: 'x'.repeat(70) }))
      await sleep(Math.max(1, 1000 / perSecond))
    }
    await Promise.all(published)
  },

  /** The latencies of the messages that were received since the last call. */
  takeMessageLatencies() {
    const latenciesMs = messageLatenciesMs
    messageLatenciesMs = []
    return latenciesMs
  },

  /** The longest block of the event loop since the last call. Monitoring starts only now, because it costs CPU time. */
  longestBlock() {
    const ms = delay.max / 1e6 - resolutionMs
    delay.reset()
    delay.enable()
    return Math.max(0, ms)
  },
})
