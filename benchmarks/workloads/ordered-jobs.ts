/**
 * Compares the CPU time of ordered and throttled jobs with that of plain jobs: today's, the last release's and BullMQ's.
 * Nothing is written to disk, which would hide part of a difference. A window is a fixed number of jobs, so that a busy
 * machine changes neither the warm-up nor the size of a batch.
 */
import type { ChildProcess } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { installed, lastRelease } from '../../test/released/build.ts'
import { freePorts } from '../../test/support/free-ports.ts'
import { root } from '../build.ts'
import { NodeProcess } from '../contenders/node-load.ts'
import { cpuNanoseconds, endProcess, startServer } from '../processes.ts'
import { steadyHeapFlags } from '../release/heap-flags.ts'
import { ratios } from '../statistics.ts'
import type { Row, Settings, Workload } from '../workload.ts'
import { installRivals } from './redis.ts'

const program = new URL('../contenders/ordered-job-load.mjs', import.meta.url)

/** Converts the durations of the sampling into numbers of jobs. */
const jobsPerSecond = 4000

interface Contender {
  readonly name: string
  readonly kind: 'embedded' | 'redis'
  readonly settings: object
  readonly server?: ChildProcess
}

/** The first is the baseline. */
function embeddedContenders(blocked: number): Contender[] {
  const plain = { build: pathToFileURL(root).href, storage: 'memory' }
  const ordered = { ...plain, groups: 1000, keys: 10_000 }
  // No limit is reached, so every start is counted, but none waits.
  const rate = { limit: 1_000_000, perMs: 1000 }
  const limited = { ...ordered, limits: { rate, ratePerGroup: rate, sizeMaxPerGroup: 1000 } }
  return Object.entries({
    [`plain, on ${lastRelease}`]: { build: pathToFileURL(installed(lastRelease)).href },
    plain,
    '10,000 keys in 1,000 groups': ordered,
    '100 keys with a backlog each': { ...plain, groups: 10, keys: 100 },
    '10,000 keys, with rates and a size limit': limited,
    [`the same, beside ${blocked.toLocaleString('en')} blocked jobs`]: { ...limited, blocked },
  }).map(([name, settings]) => ({ name, kind: 'embedded', settings }))
}

async function bullMq(name: string, settings: object): Promise<Contender> {
  const [port] = (await freePorts(1)) as [number]
  const server = startServer('redis-server', ['--port', `${port}`, '--bind', '127.0.0.1', '--save', ''])
  return { name: `plain, on BullMQ, ${name}`, kind: 'redis', settings: { port, ...settings }, server }
}

/** Our jobs always store a result and remove it later. BullMQ can do the same, or store none. */
const bullMqContenders = (packages: string): Promise<Contender[]> =>
  Promise.all([
    bullMq('keeping the last 100 results', { installed: packages, removeOnComplete: 100 }),
    bullMq('storing no results', { installed: packages, removeOnComplete: true }),
  ])

/**
 * Starts every contender afresh, and returns its jobs per CPU-second. The windows are added up, because their median
 * would leave out the full garbage collections, which are what a large backlog costs.
 */
async function measureOnce(settings: Settings, packages: string | undefined): Promise<Map<string, number>> {
  const { smoke, seconds, windows, warmUpSeconds, progress } = settings
  const contenders = [
    ...embeddedContenders(smoke ? 300 : 80_000),
    ...(packages ? await bullMqContenders(packages) : []),
  ]
  const started = contenders.map((contender) => ({ ...contender, load: new NodeProcess(program, steadyHeapFlags) }))
  const nanoseconds = new Map(started.map(({ name }) => [name, 0]))
  try {
    for (const { name, kind, settings: own, load } of started) {
      progress(`ordered jobs: ${name}, warm-up`)
      await load.ask('connect', { kind, settings: own })
      await load.ask('runJobs', { count: Math.ceil(warmUpSeconds * jobsPerSecond) })
    }
    const count = Math.ceil(seconds * jobsPerSecond)
    for (let window = 1; window <= windows; window += 1) {
      progress(`ordered jobs: window ${window} of ${windows}`)
      for (const { name, load, server } of window % 2 === 0 ? started.toReversed() : started) {
        const pids = server?.pid === undefined ? [load.pid] : [load.pid, server.pid]
        const before = cpuNanoseconds(pids)
        await load.ask('runJobs', { count })
        nanoseconds.set(name, (nanoseconds.get(name) ?? 0) + cpuNanoseconds(pids) - before)
      }
    }
    return new Map(Array.from(nanoseconds, ([name, total]) => [name, (windows * count * 1e9) / total]))
  } finally {
    for (const { load, server } of started) await Promise.all([load.kill(), server && endProcess(server)])
  }
}

async function measure(settings: Settings): Promise<readonly Row[]> {
  const packages = installRivals(settings)
  const all = new Map<string, number[]>()
  for (let start = 0; start < settings.starts; start += 1)
    for (const [name, rate] of await measureOnce(settings, packages)) all.set(name, [...(all.get(name) ?? []), rate])
  const [baseline = []] = all.values()
  return Array.from(all, ([contender, rates]) => ({
    setting: 'one process, in memory',
    contender,
    figures: {
      'ops per CPU-s': rates,
      [`% of ${lastRelease}`]: ratios(rates, baseline).map((ratio) => 100 * ratio),
    },
  }))
}

export const orderedJobs: Workload = {
  what: 'Jobs with order keys and rates, compared with plain jobs and with BullMQ; one process with 300 loops, in memory.',
  run: measure,
}
