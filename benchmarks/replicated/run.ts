/** `npm run bench -- replicated` compares three members with etcd and a replicated Redis. README.md lists the options. */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { peerPackages } from '../breadth/packages.ts'
import { buildPackage, describeCommit } from '../build.ts'
import { installedPackages } from '../contenders/npm.ts'
import { machine } from '../processes.ts'
import { writePages } from '../report/pages.ts'
import { type Measured, table, writeResults } from '../report/write.ts'
import type { Row, Sampling } from '../workload.ts'
import { cpuFigure, loads, operations, ratioTable, replicatedFolder } from './results.ts'
import { Side, type SideName, sideKinds, type Window } from './sides.ts'

const options = {
  sides: { type: 'string', default: Object.keys(sideKinds).join(',') },
  'warm-up': { type: 'string' },
  windows: { type: 'string' },
  smoke: { type: 'boolean', default: false },
  publish: { type: 'boolean', default: false },
} as const

/** `seconds` is the length of a window at light load. */
const usualSampling: Sampling = { seconds: 1.5, windows: 5, runs: 1, starts: 1, warmUpSeconds: 30 }
const smokeSampling: Sampling = { ...usualSampling, seconds: 0.2, windows: 1, warmUpSeconds: 0.2 }
/** A side's warm-up ends early after this many operations. */
const warmUpCount = 20_000

interface Settings {
  readonly names: readonly string[]
  readonly sides: readonly SideName[]
  readonly sampling: Sampling
  readonly publish: boolean
}

/** Throws if an option is invalid. */
export function settingsOf(args: readonly string[]): Settings {
  const { values, positionals } = parseArgs({ args: [...args], allowPositionals: true, options })
  const defaults = values.smoke ? smokeSampling : usualSampling
  const windows = Number(values.windows ?? defaults.windows)
  const warmUpSeconds = Number(values['warm-up'] ?? defaults.warmUpSeconds)
  if (!Number.isInteger(windows) || windows < 1) throw new Error('--windows must be a whole number above 0')
  if (!(warmUpSeconds > 0)) throw new Error('--warm-up must be a number of seconds above 0')
  if (values.publish && values.smoke) throw new Error('--publish cannot be combined with --smoke')
  const sides = [...new Set(['ours', ...values.sides.split(',')])]
  requireKnown('side', sides, Object.keys(sideKinds))
  requireKnown('operation', positionals, Object.keys(operations))
  return {
    names: positionals.length === 0 ? Object.keys(operations) : positionals,
    sides: sides as SideName[],
    sampling: { ...defaults, windows, warmUpSeconds },
    publish: values.publish,
  }
}

function requireKnown(what: string, names: readonly string[], all: readonly string[]): void {
  const unknown = names.find((name) => !all.includes(name))
  if (unknown !== undefined) throw new Error(`unknown ${what} ${unknown}; expected one of ${all.join(', ')}`)
}

export async function runReplicated(args: readonly string[]): Promise<boolean> {
  const { names, sides, sampling, publish } = settingsOf(args)
  const missing = sides.map((name) => sideKinds[name].missing()).find((advice) => advice !== undefined)
  if (missing !== undefined) throw new Error(`a peer is not installed: ${missing}, or omit it from --sides`)
  const installed = installedPackages(...peerPackages)
  if (installed === undefined) throw new Error(`npm could not install ${peerPackages.join(' ')}`)
  const commit = publish ? describeCommit() : ''
  const command = ['npm run bench -- replicated', ...args].join(' ')
  buildPackage()
  const report: Record<string, Measured> = {}
  for (const name of names) {
    const at = new Date().toISOString().slice(0, 16).replace('T', ' ')
    const rows = await measure(name, sides, sampling, installed)
    report[name] = { what: `${operations[name]}.`, at, machine, command, commit, sampling, rows }
    console.log(`\n${name}\n${table(rows)}`)
    if (!publish) continue
    // Store each operation at once, so that an interrupted run can be completed by naming the others.
    writeResults(replicatedFolder, operations, report)
    writePages()
  }
  console.log(`\n${ratioTable(report)}\n\n${machine}`)
  return true
}

/** Every operation has fresh processes, so that it does not pay for the expiry of earlier jobs. */
async function measure(
  name: string,
  names: readonly SideName[],
  sampling: Sampling,
  installed: string,
): Promise<Row[]> {
  const isShared = name === 'shared-job'
  const operation = isShared ? 'job' : name
  const chosen = names.filter((side) => !isShared || side === 'ours' || side === 'release')
  const sides: Side[] = []
  try {
    for (const side of chosen) sides.push(await Side.start(side, { installed, isShared }))
    if (operation === 'idle') return await measureIdle(sides, sampling)
    for (const side of sides) {
      if (operation === 'message') await side.askAll('subscribe')
      if (operation === 'job') await side.askAll('work')
    }
    await warmUp(sides, operation, sampling.warmUpSeconds)
    const busy = await measureLoad(sides, operation, 'busy', sampling)
    return [...(await measureLoad(sides, operation, 'light', sampling)), ...busy]
  } finally {
    await Promise.all(sides.map((side) => side.stop()))
  }
}

/** The sides take turns, and alternate between many and few callers, because lone calls run other code. */
async function warmUp(sides: readonly Side[], operation: string, seconds: number): Promise<void> {
  const counts = sides.map(() => 0)
  for (let left = seconds; left > 0; left -= 2)
    for (const [index, side] of sides.entries())
      for (const load of (counts[index] as number) < warmUpCount ? (['busy', 'lone'] as const) : [])
        counts[index] = (counts[index] as number) + (await side.run(operation, load, Math.min(1, left / 2))).count
}

async function measureLoad(
  sides: readonly Side[],
  operation: string,
  load: keyof typeof loads,
  { seconds, windows }: Sampling,
): Promise<Row[]> {
  const measured = new Map(sides.map((side): [Side, Window[]] => [side, []]))
  for (let round = 0; round < windows; round += 1)
    for (const side of round % 2 === 0 ? sides : sides.toReversed())
      measured.get(side)?.push(await side.run(operation, load, load === 'busy' ? seconds / 2 : seconds))
  return [...measured].map(([{ contender }, all]) => ({
    setting: loads[load],
    contender,
    figures: { [cpuFigure]: all.map((one) => one.cpuMicros), 'p50 ms': all.map((one) => one.latencyMs) },
  }))
}

/** Idle sides do not disturb each other. The warm-up lets V8 finish the garbage collections that follow a start. */
async function measureIdle(sides: readonly Side[], { seconds, windows, warmUpSeconds }: Sampling): Promise<Row[]> {
  await sleep(warmUpSeconds * 1000)
  const windowSeconds = 3 * seconds
  const costs = sides.map((): number[] => [])
  for (let round = 0; round < windows; round += 1) {
    const before = sides.map((side) => side.cpuMicros)
    await sleep(windowSeconds * 1000)
    for (const [index, side] of sides.entries())
      costs[index]?.push((side.cpuMicros - (before[index] as number)) / windowSeconds)
  }
  return sides.map(({ contender }, index) => ({ setting: '', contender, figures: { [cpuFigure]: costs[index] ?? [] } }))
}
