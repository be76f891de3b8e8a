/**
 * Runs the whole library in the seeded world:
 *
 *     npm run sim -- library --seed 1 --seeds 500 [--processes 2]      many seeds; every kind of fault must occur
 *     npm run sim -- library --seed 17 [--timeline]                    one seed
 *     npm run sim -- library --scenario cleanUps                       plans that focus on one situation (scenarios.ts)
 *     npm run sim -- library --replay FILE [--timeline]                a saved plan
 *
 * The first failing seed is shrunk, and its plan is written to `world-SEED.json`.
 */
import { fork } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { optionsOf } from '../../support/command-line.ts'
import { added, textOfCounts } from '../core/counts.ts'
import type { Plan } from './plan.ts'
import { type Failure, type RunResult, runPlan } from './run-plan.ts'
import { mixed, scenarios } from './scenarios.ts'
import { shrink } from './shrink.ts'
import { expectedHits } from './swarm.ts'
import { timelineOf } from './timeline.ts'

/** The result of each seed, or `undefined` if it failed. */
type Results = Map<number, RunResult | undefined>

const values = optionsOf(import.meta.filename, {
  seed: { type: 'string' },
  seeds: { type: 'string', default: '100' },
  start: { type: 'string', default: '1' },
  processes: { type: 'string', default: '1' },
  replay: { type: 'string' },
  /** Generates plans from this scenario (scenarios.ts) instead of at random. */
  scenario: { type: 'string' },
  timeline: { type: 'boolean', default: false },
  hashes: { type: 'boolean', default: false },
  shrink: { type: 'string', default: '200' },
  /** The index of this worker process. Set by the parent process. */
  share: { type: 'string' },
})

const { scenario } = values
const plans = plansOf(scenario)

if (values.replay !== undefined) process.exitCode = await one(JSON.parse(readFileSync(values.replay, 'utf8')) as Plan)
else if (values.seed !== undefined) process.exitCode = await one(plans(Number(values.seed)))
else if (values.share !== undefined) await share(Number(values.share))
else process.exitCode = await many()

function plansOf(name: string | undefined): (seed: number) => Plan {
  const found = name === undefined ? mixed : scenarios[name]
  if (found === undefined) throw new Error(`there is no scenario ${name}: ${Object.keys(scenarios).join(', ')}`)
  return found
}

async function one(plan: Plan): Promise<number> {
  const result = await runPlan(plan)
  if ('violation' in result) {
    console.log(`seed ${plan.seed}: ${result.violation.message}`)
    if (values.timeline) console.log(timelineOf(result.recorder, result.violation.order))
    return 1
  }
  console.log(
    `seed ${plan.seed}: passed, ${(result.virtualMs / 1000).toFixed(1)} s simulated, ${result.calls} operations, ` +
      `trace ${result.traceHash}\n${textOfCounts(result.hits)}`,
  )
  return 0
}

async function many(): Promise<number> {
  const begun = performance.now()
  const count = Number(values.processes)
  const shares =
    count > 1 ? await Promise.all(Array.from({ length: count }, (_, index) => forked(index))) : [await run(0, 1)]
  const results = shares.flatMap((one) => [...one])
  const passed = results.flatMap(([, result]) => result ?? [])
  const sum = (of: 'virtualMs' | 'calls' | 'entries' | 'uses'): number => passed.reduce((all, one) => all + one[of], 0)
  const failures = results.length - passed.length
  const hits = added(passed.map((one) => one.hits))
  const seconds = (performance.now() - begun) / 1000
  console.log(
    `${results.length} seeds from ${values.start}: ${failures} failures, ${(sum('virtualMs') / 3_600_000).toFixed(2)} h simulated, ` +
      `${sum('calls')} operations checked, ${sum('entries')} entries, ${sum('uses')} uses of fenced resources, ${seconds.toFixed(1)} s in ${count} processes, ` +
      `${Math.round(sum('virtualMs') / 1000 / seconds)} simulated seconds per second`,
  )
  console.log(`fault kinds hit:\n${textOfCounts(hits)}`)
  console.log(`marks hit: ${added(passed.map((one) => one.marks)).size}`)
  if (values.hashes)
    console.log(JSON.stringify(Object.fromEntries(results.map(([seed, one]) => [seed, one?.traceHash]))))
  // A small number of seeds cannot cover every kind of fault.
  const missing = results.length < 200 || scenario !== undefined ? [] : expectedHits.filter((kind) => !hits.has(kind))
  if (missing.length > 0) console.log(`never hit: ${missing.join(', ')}`)
  return failures > 0 || missing.length > 0 ? 1 : 0
}

function forked(index: number): Promise<Results> {
  const child = fork(new URL(import.meta.url), [...process.argv.slice(2), '--share', `${index}`], {
    serialization: 'advanced',
  })
  return new Promise((resolve, reject) => {
    let results: Results | undefined
    child.on('message', (message) => {
      results = message as Results
    })
    child.on('close', (code) =>
      results === undefined ? reject(new Error(`process ${index} ended with ${code}`)) : resolve(results),
    )
  })
}

async function share(index: number): Promise<void> {
  const results = await run(index, Number(values.processes))
  process.send?.(results, () => process.disconnect())
}

async function run(index: number, processes: number): Promise<Results> {
  const results: Results = new Map()
  let failures = 0
  const first = Number(values.start)
  for (let seed = first + index; seed < first + Number(values.seeds); seed += processes) {
    const plan = plans(seed)
    const result = await runPlan(plan).catch((cause: unknown) => {
      throw new Error(`seed ${seed} crashed`, { cause })
    })
    results.set(seed, 'violation' in result ? undefined : result)
    if (!('violation' in result)) continue
    failures += 1
    await report(plan, result, failures === 1)
  }
  return results
}

async function report(plan: Plan, { violation, recorder }: Failure, isFirst: boolean): Promise<void> {
  console.log(`seed ${plan.seed}: ${violation.message}`)
  const runs = Number(values.shrink)
  if (!isFirst || runs === 0) return
  const small = await shrink(plan, violation.check, runs)
  const file = `world-${plan.seed}.json`
  writeFileSync(file, `${JSON.stringify(small)}\n`)
  const operations = small.clients.reduce((sum, client) => sum + client.operations.length, 0)
  const again = await runPlan(small)
  const shown = 'violation' in again ? again : { violation, recorder }
  console.log(
    `shrunk to ${small.faults.length} faults and ${operations} operations: npm run sim -- library --replay ${file}`,
  )
  console.log(timelineOf(shown.recorder, shown.violation.order))
}
