/**
 * A worker process that runs seeds against a copy of the sources. It reports after each seed, so the parent can tell
 * which seed hangs. It exits when the parent disconnects.
 */
import '../../support/plain-assert.ts'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as Failures from '../core/failure.ts'
import type { Failure } from '../core/failure.ts'
import type * as Lifetimes from '../core/lifetimes/run-lifetimes.ts'
import type * as RunSeed from '../core/run-seed.ts'
import type { Scenario } from '../core/scenarios/scenario.ts'
import type * as Situations from '../core/situations.ts'
import type { FaultKind } from '../world/plan.ts'
import type * as RunPlan from '../world/run-plan.ts'
import type * as Scenarios from '../world/scenarios.ts'
import type * as Swarm from '../world/swarm.ts'
import { isCheck } from './verdict.ts'

/** The seeds to run in order against one copy, until `kills` of them have failed. */
export interface Job {
  readonly id: string
  readonly folder: string
  readonly seeds: readonly number[]
  /** The simulator to use. Defaults to the core simulator. */
  readonly in?: 'lifetimes' | 'world' | undefined
  readonly scenario?: string | undefined
  /** In the world, plans without this kind of fault are skipped. */
  readonly needs?: FaultKind | undefined
  /** The number of failing seeds after which to stop. */
  readonly kills: number
  /** The titles of core scenarios to run instead of seeds. */
  readonly scenarios?: readonly string[] | undefined
}

export type Report =
  /** For a scenario, `seed` is its index in the job. */
  | { readonly id: string; readonly type: 'seed'; readonly seed: number; readonly failure: Failure | undefined }
  | { readonly id: string; readonly type: 'done' }

interface Simulator {
  runSeed(this: void, seed: number): void | Promise<void>
  failureOf(this: void, error: unknown): Failure
}

const load = async (folder: string, file: string): Promise<unknown> => import(pathToFileURL(join(folder, file)).href)

async function simulatorOf({ folder, scenario }: Job): Promise<Simulator> {
  const [{ runSeed, runSchedule }, { situations }, { failureOf }] = (await Promise.all([
    load(folder, 'test/simulation/core/run-seed.ts'),
    load(folder, 'test/simulation/core/situations.ts'),
    load(folder, 'test/simulation/core/failure.ts'),
  ])) as [typeof RunSeed, typeof Situations, typeof Failures]
  if (scenario === undefined) return { runSeed: (seed) => void runSeed(seed), failureOf }
  const schedules = situations[scenario]
  if (schedules === undefined) throw new Error(`there is no situation ${scenario}`)
  return { runSeed: (seed) => void runSchedule(schedules(seed)), failureOf }
}

/** Loads the ensemble lifetime simulator. */
async function lifetimesOf({ folder }: Job): Promise<Simulator> {
  const [{ runFounding }, { failureOf }] = (await Promise.all([
    load(folder, 'test/simulation/core/lifetimes/run-lifetimes.ts'),
    load(folder, 'test/simulation/core/failure.ts'),
  ])) as [typeof Lifetimes, typeof Failures]
  return { runSeed: (seed) => void runFounding(seed), failureOf }
}

/** Loads the whole-library world simulator. */
async function worldOf({ folder, needs, scenario }: Job): Promise<Simulator> {
  const [{ planOf }, { scenarios }, { runPlan }] = (await Promise.all([
    load(folder, 'test/simulation/world/swarm.ts'),
    load(folder, 'test/simulation/world/scenarios.ts'),
    load(folder, 'test/simulation/world/run-plan.ts'),
  ])) as [typeof Swarm, typeof Scenarios, typeof RunPlan]
  const plans = scenario === undefined ? planOf : scenarios[scenario]
  if (plans === undefined) throw new Error(`there is no scenario ${scenario}`)
  const runSeed = async (seed: number): Promise<void> => {
    const plan = plans(seed)
    if (needs !== undefined && plan.faults.every(({ kind }) => kind !== needs)) return
    const result = await runPlan(plan)
    if ('violation' in result) throw result.violation
  }
  const failureOf = (error: unknown): Failure => {
    const { check, name, message } = error as Error & { readonly check?: string }
    return { check: check ?? name, message }
  }
  return { runSeed, failureOf }
}

const simulatorsBy = { core: simulatorOf, lifetimes: lifetimesOf, world: worldOf } as const

function report(message: Report): void {
  process.send?.(message)
}

async function perform(job: Job): Promise<void> {
  const { id, folder, seeds, kills, scenarios } = job
  const { runSeed, failureOf } = await simulatorsBy[job.in ?? 'core'](job)
  const plays = scenarios === undefined ? undefined : await playsOf(folder, scenarios)
  let found = 0
  for (const seed of seeds) {
    let failure: Failure | undefined
    try {
      if (plays === undefined) await runSeed(seed)
      else plays[seed]?.()
    } catch (error) {
      failure = failureOf(error)
      if (isCheck(failure.check)) found += 1
    }
    report({ id, type: 'seed', seed, failure })
    if (found >= kills) break
    // Yield so that the report is flushed.
    await new Promise((resolve) => setImmediate(resolve))
  }
  report({ id, type: 'done' })
}

async function playsOf(folder: string, titles: readonly string[]): Promise<(() => void)[]> {
  const { scenarios } = (await load(folder, 'test/simulation/core/scenarios/index.ts')) as {
    readonly scenarios: readonly Scenario[]
  }
  return titles.map((title) => scenarios.find((one) => one.title === title)?.play as () => void)
}

process.on('disconnect', () => process.exit())
process.on('message', (job: Job) => {
  perform(job).catch((error: unknown) => {
    console.error(error)
    process.exit(1)
  })
})
