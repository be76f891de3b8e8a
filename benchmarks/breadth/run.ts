/** `npm run bench -- breadth` compares the CPU time of every feature with that of a peer. README.md lists the options. */
import { parseArgs } from 'node:util'
import { installed as installedRelease, lastRelease } from '../../test/released/build.ts'
import { buildPackage, describeCommit, root } from '../build.ts'
import { etcd } from '../contenders/etcd.ts'
import { installedPackages } from '../contenders/npm.ts'
import { redis } from '../contenders/redis.ts'
import { machine } from '../processes.ts'
import { writePages } from '../report/pages.ts'
import { resultsFolder } from '../report/published.ts'
import { rounded } from '../report/tables.ts'
import { compileActor, runActor } from './actors.ts'
import { peerPackages } from './packages.ts'
import { planOf, type Trial } from './plan.ts'
import { type Result, ratioOf, readBreadth, remainingOf, resultsText, writeBreadth } from './results.ts'
import type { Sides, Via } from './row.ts'
import { rows } from './rows/index.ts'

const options = {
  standard: { type: 'boolean', default: false },
  via: { type: 'string' },
  starts: { type: 'string' },
  'warm-up': { type: 'string', default: '30' },
  release: { type: 'boolean', default: false },
  remaining: { type: 'boolean', default: false },
  minutes: { type: 'string', default: 'Infinity' },
  smoke: { type: 'boolean', default: false },
  publish: { type: 'boolean', default: false },
  list: { type: 'boolean', default: false },
} as const

const publishedStarts = 3

interface Settings {
  readonly plan: readonly Trial[]
  readonly starts: number
  readonly warmUpSeconds: number
  readonly minutes: number
  readonly release: boolean
  readonly smoke: boolean
  readonly publish: boolean
  readonly list: boolean
}

function settingsOf(args: readonly string[]): Settings {
  const { values, positionals: names } = parseArgs({ args: [...args], allowPositionals: true, options })
  const { standard, via, smoke, publish, list } = values
  const starts = Number(values.starts ?? (publish ? publishedStarts : 1))
  if (!Number.isInteger(starts) || starts < 1)
    throw new Error(`--starts must be a whole number above 0, not ${values.starts}`)
  if (publish && (smoke || via !== undefined)) throw new Error('--publish cannot be combined with --smoke or --via')
  const [warmUpSeconds, minutes] = [Number(values['warm-up']), Number(values.minutes)]
  if (!(warmUpSeconds > 0 && minutes > 0)) throw new Error('--warm-up and --minutes must be numbers above 0')
  const all = planOf(rows, { names, isStandard: standard || publish, isSmoke: smoke, vias: via?.split(',') })
  if (all.length === 0) throw new Error(`none of these rows runs through ${via}`)
  const planned = [...new Set(all.map(({ row }) => row.name))]
  const order = values.remaining ? remainingOf(planned, readBreadth(resultsFolder), machine) : planned
  const plan = order.flatMap((name) => all.filter(({ row }) => row.name === name))
  return { plan, starts, warmUpSeconds, minutes, release: values.release || publish, smoke, publish, list }
}

type Build = 'current' | 'release'

/** Rejects if the side fails. */
type Measure = (side: keyof Sides, via: Via, build: Build) => Promise<number>

/** Measures the sides in turn, so that noise affects all of them. */
async function resultsOf({ row, size, vias }: Trial, settings: Settings, measure: Measure): Promise<Result[]> {
  const { name, peer, isPeerOurs = false } = row
  const hasRelease = settings.release && row.missingFrom !== lastRelease
  const { input, floor } = row.at(size)
  const costs = (): { ours: number[]; theirs: number[] } => ({ ours: [], theirs: [] })
  const results = vias.map((via) => ({
    ...{ name, input, via, peer, ...costs() },
    ...(floor && { floor: [] as number[] }),
    ...(hasRelease && { release: { version: lastRelease, ...costs() } }),
  }))
  for (let start = 0; start < settings.starts; start += 1) {
    let peerCost: number | undefined
    for (const { via, ours, theirs, floor, release } of results) {
      ours.push(await measure('ours', via, 'current'))
      if (peerCost === undefined || isPeerOurs) peerCost = await measure('theirs', via, 'current')
      theirs.push(peerCost)
      release?.ours.push(await measure('ours', via, 'release'))
      release?.theirs.push(isPeerOurs ? await measure('theirs', via, 'release') : peerCost)
      floor?.push(await measure('floor', via, 'current'))
    }
  }
  return results
}

function fail(message: string): false {
  console.error(message)
  return false
}

export async function runBreadth(args: readonly string[]): Promise<boolean> {
  let settings: Settings
  try {
    settings = settingsOf(args)
  } catch (error) {
    return fail((error as Error).message)
  }
  const { plan, warmUpSeconds, minutes, smoke: isSmoke, publish, list } = settings
  if (list) {
    for (const { row, size, vias } of plan) console.log(`${row.name} (${vias.join(', ')}): ${row.at(size).input}`)
    return true
  }
  const missing = redis.missing() ?? etcd.missing()
  if (missing !== undefined) return fail(`a peer is not installed: ${missing}`)
  const installed = installedPackages(...peerPackages)
  if (installed === undefined) return fail(`npm could not install ${peerPackages.join(' ')}`)
  const commit = publish ? describeCommit() : ''
  buildPackage()
  const actors = { current: compileActor(root), release: compileActor(installedRelease(lastRelease)) }
  const end = performance.now() + minutes * 60_000
  const results: Result[] = []
  const failed = new Set<string>()
  const names = rows.map(({ name }) => name)
  for (const trial of plan) {
    if (performance.now() > end) break
    const { name } = trial.row
    const found = await resultsOf(trial, settings, (side, via, build) =>
      runActor(actors[build], { name, side, size: trial.size, via, isSmoke, warmUpSeconds, installed }),
    ).catch((error: Error): undefined => {
      console.error(error.message)
    })
    console.error(`${name}: ${found?.map((result) => rounded(ratioOf(result))).join(', ') ?? 'FAILED'}`)
    if (found === undefined) {
      failed.add(name)
      continue
    }
    results.push(...found)
    if (!publish) continue
    // Store each row at once, so that an interrupted run can be completed.
    writeBreadth(
      resultsFolder,
      names,
      found.map((result) => ({ ...result, commit, machine, warmUpSeconds })),
    )
    writePages()
  }
  console.log(`\n${resultsText(results)}\n\n${machine}`)
  return failed.size === 0 || fail(`these rows have failed: ${[...failed].join(' ')}`)
}
