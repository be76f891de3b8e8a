/** `npm run bench -- breadth` compares the CPU time of every feature with that of a peer. README.md lists the options. */
import { parseArgs } from 'node:util'
import { buildPackage, describeCommit } from '../build.ts'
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
import { type Result, ratioOf, resultsText, writeBreadth } from './results.ts'
import type { Sides, Via } from './row.ts'
import { rows } from './rows/index.ts'

const options = {
  standard: { type: 'boolean', default: false },
  via: { type: 'string' },
  starts: { type: 'string' },
  smoke: { type: 'boolean', default: false },
  publish: { type: 'boolean', default: false },
  list: { type: 'boolean', default: false },
} as const

const publishedStarts = 3

interface Settings {
  readonly plan: readonly Trial[]
  readonly starts: number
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
  const plan = planOf(rows, { names, isStandard: standard || publish, isSmoke: smoke, vias: via?.split(',') })
  if (plan.length === 0) throw new Error(`none of these rows runs through ${via}`)
  return { plan, starts, smoke, publish, list }
}

type Measure = (side: keyof Sides, via: Via) => Promise<number | undefined>

/** Measures the sides in turn, so that noise affects both. Resolves with undefined as soon as a side fails. */
async function resultsOf({ row, size, vias }: Trial, starts: number, measure: Measure): Promise<Result[] | undefined> {
  const { name, peer, isPeerOurs = false } = row
  const { input } = row.at(size)
  const results = vias.map((via) => ({ name, input, via, peer, ours: [] as number[], theirs: [] as number[] }))
  for (let start = 0; start < starts; start += 1) {
    let peerCost: number | undefined
    for (const { via, ours, theirs } of results) {
      const cost = await measure('ours', via)
      if (peerCost === undefined || isPeerOurs) peerCost = await measure('theirs', via)
      if (cost === undefined || peerCost === undefined) return undefined
      ours.push(cost)
      theirs.push(peerCost)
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
  const { plan, starts, smoke: isSmoke, publish, list } = settings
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
  const actor = compileActor()
  const results: Result[] = []
  const failed = new Set<string>()
  const names = rows.map(({ name }) => name)
  for (const trial of plan) {
    const { name } = trial.row
    const found = await resultsOf(trial, starts, (side, via) =>
      runActor(actor, { name, side, size: trial.size, via, isSmoke, installed }),
    )
    console.error(`${name}: ${found?.map((result) => rounded(ratioOf(result))).join(', ') ?? 'FAILED'}`)
    if (found === undefined) {
      failed.add(name)
      continue
    }
    results.push(...found)
    // Store each row at once, so that an interrupted run can be completed by naming the other rows.
    if (publish)
      writeBreadth(resultsFolder, names, { machine, starts, results: found.map((result) => ({ ...result, commit })) })
  }
  console.log(`\n${resultsText(results)}\n\n${machine}`)
  if (publish) writePages()
  return failed.size === 0 || fail(`these rows have failed: ${[...failed].join(' ')}`)
}
