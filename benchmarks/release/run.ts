/**
 * `npm run bench -- release [WORKLOAD...] [--release 0.2.0] [--starts 5] [--windows 12] [--seconds 1] [--warm-up 10]`
 * compares the cost per operation with the last release, for the workloads whose names contain one of the given
 * words. It prints the difference and its confidence interval after each start.
 *
 * Both builds run side by side and are loaded in ABBA order, so drift on the machine affects them equally. CPU time is
 * read in nanoseconds, because many virtual machines have no instruction counters and /proc clock ticks are too coarse.
 */
import { parseArgs } from 'node:util'
import { installed, lastRelease } from '../../test/released/build.ts'
import { buildPackage, root } from '../build.ts'
import type { Durability, Load } from '../contenders/contender.ts'
import { EmbeddedEnsemble } from '../contenders/embedded.ts'
import { keys } from '../fleets.ts'
import { cpuNanoseconds } from '../processes.ts'
import { median } from '../statistics.ts'
import { warmUpInTurn } from '../workloads/in-turn.ts'
import { type Difference, differenceOf, type Pair } from './difference.ts'
import { steadyHeapFlags as execArgv } from './heap-flags.ts'
import { compareJobs, jobLoads } from './jobs.ts'
import { compareImport, compareLightLoad, lightOperations } from './light.ts'

const load = (operation: Load['operation'], more: Partial<Load> = {}): Load => ({
  ...{ operation, bytes: 1024, keys, outstanding: 960 },
  ...more,
})

const workloads: Readonly<Record<string, readonly [Durability, Load, typeof latencyOf?]>> = {
  'writes on disk': ['disk', load('write')],
  'writes in memory': ['memory', load('write')],
  'one write at a time': ['memory', load('write', { outstanding: 1 })],
  'latency of one write': ['memory', load('write', { outstanding: 1 }), latencyOf],
  reads: ['memory', load('read', { outstanding: 3 })],
  'linearizable reads': ['memory', load('linearizable read')],
  'nine reads per write': ['memory', load('mixed', { readShare: 0.9 })],
  'ephemeral nodes': ['memory', load('ephemeral', { bytes: 100 })],
}

const options = {
  release: { type: 'string', default: lastRelease },
  starts: { type: 'string', default: '5' },
  windows: { type: 'string', default: '12' },
  seconds: { type: 'string', default: '1' },
  'warm-up': { type: 'string', default: '10' },
} as const

/** CPU time of one operation, microseconds. */
async function cpuTimeOf(ensemble: EmbeddedEnsemble, load: Load, seconds: number): Promise<number> {
  const before = cpuNanoseconds(ensemble.pids)
  const { count } = await ensemble.run(load, seconds)
  return (cpuNanoseconds(ensemble.pids) - before) / count / 1000
}

/** Median latency of one operation, microseconds. */
async function latencyOf(ensemble: EmbeddedEnsemble, load: Load, seconds: number): Promise<number> {
  return median((await ensemble.run(load, seconds)).latenciesMs) * 1000
}

export async function runRelease(args: readonly string[]): Promise<boolean> {
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true })
  const isChosen = (name: string): boolean =>
    positionals.length === 0 || positionals.some((word) => name.includes(word))
  const names = [...Object.keys(workloads), ...Object.keys(lightOperations), ...Object.keys(jobLoads), 'import']
  if (!names.some(isChosen)) throw new Error(`no workload has this name: there are ${names.join(', ')}`)
  const chosen = Object.entries(workloads).filter(([name]) => isChosen(name))
  const light = Object.entries(lightOperations).filter(([name]) => isChosen(name))
  const [starts, windows, seconds, warmUp] = [values.starts, values.windows, values.seconds, values['warm-up']].map(
    Number,
  ) as [number, number, number, number]
  buildPackage()
  const builds = [root, installed(values.release)] as const
  const pairs = new Map<string, Pair[][]>()
  const record = (name: string, found: Pair[]): void => void pairs.set(name, [...(pairs.get(name) ?? []), found])
  console.log(`CPU time or latency per operation, and how it differs from ${values.release} (95 %)`)
  for (let start = 0; start < starts; start += 1) {
    // Alternate the start order, because the first build may get better memory placement.
    const inTurn = <T>([one, other]: Pair<T>): Pair<T> => (start % 2 === 0 ? [one, other] : [other, one])
    const both = inTurn(builds)
    for (const durability of new Set(chosen.map(([, [where]]) => where))) {
      const begin = (build: string): Promise<EmbeddedEnsemble> =>
        EmbeddedEnsemble.start(durability, 3, { build, store: 'file', execArgv })
      const started = [await begin(both[0]), await begin(both[1])] as const
      const [now, before] = inTurn(started)
      for (const one of started) await one.prepare(keys, 1024)
      for (const [name, [where, given, costOf = cpuTimeOf]] of chosen) {
        if (where !== durability) continue
        await warmUpInTurn(started, warmUp, (one, turnSeconds) => one.run(given, turnSeconds))
        const found: Pair[] = []
        for (let window = 0; window < windows; window += 1) {
          const first = window % 2 === 0 ? now : before
          const one = await costOf(first, given, seconds)
          const other = await costOf(first === now ? before : now, given, seconds)
          found.push(first === now ? [one, other] : [other, one])
        }
        record(name, found)
      }
      await Promise.all(started.map((one) => one.stop()))
    }
    if (light.length > 0) {
      const operations = light.map(([, operation]) => operation)
      const found = await compareLightLoad(both, operations, { seconds, windows, warmUpSeconds: warmUp })
      for (const [index, [name]] of light.entries()) record(name, (found[index] as Pair[]).map(inTurn))
    }
    for (const [name, variant] of Object.entries(jobLoads)) {
      if (!isChosen(name)) continue
      const found = await compareJobs(both, { ...variant, execArgv }, { seconds, windows, warmUpSeconds: warmUp })
      record(name, found.map(inTurn))
    }
    if (isChosen('import')) record('import', compareImport(builds, windows))
    console.log(`after ${start + 1} of ${starts} starts`)
    for (const [name, found] of pairs) console.log(lineOf(name, differenceOf(found)))
  }
  return true
}

function lineOf(name: string, { now, before, percent, uncertainty }: Difference): string {
  const sure = Math.abs(percent) > uncertainty ? '' : '  within the uncertainty'
  const change = `${percent < 0 ? '' : '+'}${percent.toFixed(1)} % ± ${uncertainty.toFixed(1)}`
  return `${name.padEnd(22)} ${before.toFixed(2)} → ${now.toFixed(2)} µs  ${change}${sure}`
}
