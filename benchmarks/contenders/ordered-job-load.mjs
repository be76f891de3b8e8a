/** One process that submits jobs and runs them with an empty function, on a member in memory or with BullMQ. */
import { createRequire } from 'node:module'
import { serveCommands } from './lanes.mjs'

const capacity = 50
/** The number of jobs that are submitted but have not run. */
const outstanding = 300
const value = { to: 'somebody@example.org', text: 'x'.repeat(100) }

/** Each starts a worker that calls `onRun`, and returns the function that submits a job. Results are removed soon. */
const systems = {
  async embedded({ build, storage, groups, keys, limits, blocked }, onRun) {
    const { joinEnsemble } = await import(`${build}/dist/lib/index.js`)
    const coord = await joinEnsemble({ storage, valueEncoding: 'json', requestTimeoutMs: 60_000 })
    const jobs = coord.jobs('hooks')
    const run = ({ role }, handle) => {
      if (role === undefined) onRun()
      if (role !== 'fails') return
      handle.retryInMs = Number.POSITIVE_INFINITY
      throw new Error('status 410')
    }
    const worker = await jobs.work(run, { capacity })
    worker.on('failed', () => {})
    if (limits !== undefined) await jobs.setLimits(limits)
    if (blocked !== undefined) await addBlockedJobs(jobs, blocked)
    if (keys === undefined) return () => jobs.submit(value, { keptMs: 1 })
    return (turn) =>
      jobs.submit(value, { keptMs: 1, group: `endpoint-${(turn % keys) % groups}`, orderKey: `order-${turn % keys}` })
  },

  async redis({ port, installed, removeOnComplete }, onRun) {
    const { Queue, Worker } = createRequire(`${installed}/package.json`)('bullmq')
    const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null }
    const queue = new Queue('hooks', { connection })
    await new Worker('hooks', () => Promise.resolve(onRun()), { connection, concurrency: capacity }).waitUntilReady()
    return () => queue.add('job', value, { removeOnComplete })
  },
}

/** A third of the jobs waits behind a dead letter, a third in a paused group, and a third for its group's rate. */
async function addBlockedJobs(jobs, count) {
  const perDay = { limit: 1, perMs: 86_400_000 }
  for (const name of ['failed', 'paused', 'throttled'])
    await jobs.group(name).setLimits({ sizeMax: count, rate: name === 'throttled' ? perDay : undefined })
  await jobs.group('paused').pause()
  const failure = await jobs.submit({ role: 'fails' }, { group: 'failed', orderKey: 'order' })
  await failure.result().catch(() => {})
  const optionsOf = (turn) =>
    turn % 3 === 0
      ? { group: 'failed', orderKey: 'order' }
      : { group: turn % 3 === 1 ? 'paused' : 'throttled', orderKey: `order-${turn}` }
  let turns = 0
  const lane = async () => {
    while (turns <= count) await jobs.submit({ role: 'waits', ...value }, optionsOf(turns++))
  }
  await Promise.all(Array.from({ length: outstanding }, lane))
  const { waiting } = await jobs.counts()
  if (waiting < count) throw new Error(`only ${waiting} of ${count} jobs are blocked`)
}

let submit
let turns = 0
/** Each run releases the lane that has waited longest. */
const waiting = []

serveCommands({
  async connect({ kind, settings }) {
    submit = await systems[kind](settings, () => waiting.shift()())
  },

  /** Resolves when `count` further jobs have run. */
  async runJobs({ count }) {
    const end = turns + count
    const lane = async () => {
      while (turns < end) await Promise.all([new Promise((resolve) => waiting.push(resolve)), submit(turns++)])
    }
    await Promise.all(Array.from({ length: outstanding }, lane))
  },
})
