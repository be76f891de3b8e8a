/** A load generator for workflows with steps, controlled over IPC. It uses either this library or DBOS on PostgreSQL. */
import { createRequire } from 'node:module'
import { setTimeout as sleep } from 'node:timers/promises'
import { inLanes, serveCommands } from './lanes.mjs'

const stepNames = ['a', 'b', 'c', 'd', 'e']

/** The workflow: five steps that each add one. */
async function addFive(value, step) {
  let sum = value
  for (const name of stepNames) sum = await step(name, async () => sum + 1)
  return sum
}

let coord

/** Each system resolves with a function that starts a workflow and awaits its result. */
const systems = {
  async embedded({ options, folder, capacity, build = '../..', hasSteps = true }) {
    const { joinEnsemble } = await import(`${build}/dist/lib/index.js`)
    const { FileStorage } = await import(`${build}/dist/adapters/storage-file/index.js`)
    const storage = new FileStorage(folder)
    coord = await joinEnsemble({ ...options, storage, valueEncoding: 'json', requestTimeoutMs: 60_000 })
    const jobs = coord.jobs('workflows')
    await jobs.work((value, run) => addFive(value, (name, fn) => (hasSteps ? run.step(name, fn) : fn())), { capacity })
    return async (value) => (await jobs.submit(value)).result()
  },

  /** DBOS runs in its fastest mode: the caller's process executes the workflow, without a queue. */
  async dbos({ installed, url }) {
    const { DBOS } = createRequire(`${installed}/package.json`)('@dbos-inc/dbos-sdk')
    const workflow = DBOS.registerWorkflow((value) => addFive(value, (name, fn) => DBOS.runStep(fn, { name })), {
      name: 'addFive',
    })
    DBOS.setConfig({ name: 'benchmark', systemDatabaseUrl: url, runAdminServer: false, logLevel: 'error' })
    await DBOS.launch()
    return workflow
  },
}

let execute

serveCommands({
  async connect({ kind, settings }) {
    execute = await systems[kind](settings)
  },

  async runWorkflows({ outstanding, seconds }) {
    const sample = await inLanes(outstanding, seconds, async (turn) => {
      const result = await execute(turn)
      if (result !== turn + stepNames.length) throw new Error(`workflow ${turn} returned ${result}`)
    })
    if (sample.failed > 0) throw new Error(`${sample.failed} workflows had no correct result`)
    return sample
  },

  /** Submits jobs that record one step and then sleep for a day. Resolves once all of them are suspended. */
  async putToSleep({ count }) {
    const jobs = coord.jobs('sleepers')
    let asleep = 0
    const sleeper = async (value, run) => {
      await run.step('charge', () => value)
      asleep += 1
      await run.sleep('nap', 86_400_000)
    }
    await jobs.work(sleeper, { capacity: 200 })
    let left = count
    const lane = async () => {
      while (left-- > 0) await jobs.submit(left)
    }
    await Promise.all(Array.from({ length: 200 }, lane))
    const isDone = async () => asleep >= count && (await jobs.counts()).running === 0
    while (!(await isDone())) await sleep(100)
  },

  /** Memory usage in bytes, after garbage collection. */
  async memory() {
    // The second collection waits for the first to finish freeing memory.
    globalThis.gc()
    globalThis.gc()
    await sleep(200)
    return process.memoryUsage()
  },
})
