/**
 * Runs simulation seeds and prints the results.
 *
 *     npm run sim -- --seeds 1000             random seeds; failures are shrunk into test/simulation/core/regressions
 *     npm run sim -- --seed 1 --seeds 100     the same seeds every time, as in CI
 *     npm run sim -- --seed 17 --trace        one seed, with a full trace
 *     npm run sim -- --replay FILE --trace    a schedule from a file
 *     npm run sim -- --seed 1 --seeds 1000 --marks     also fails if a coverage point is never reached
 *     --without Agreement,QuorumLog           skips invariants, to see which others detect a bug
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { optionsOf } from '../../support/command-line.ts'
import type { Watching } from './core-world.ts'
import { added, textOfCounts } from './counts.ts'
import { marks as allMarks, defences } from './coverage-points.ts'
import { type Failure, failureOf, tryRun } from './failure.ts'
import { runSchedule, type SeedResult } from './run-seed.ts'
import { parseSchedule, type Schedule, scheduleOf, stringifySchedule } from './schedule.ts'
import { shrink } from './shrink.ts'

const values = optionsOf(import.meta.filename, {
  seed: { type: 'string' },
  seeds: { type: 'string', default: '100' },
  start: { type: 'string', default: '1' },
  replay: { type: 'string' },
  failures: { type: 'string', default: '10' },
  trace: { type: 'boolean', default: false },
  marks: { type: 'boolean', default: false },
  without: { type: 'string', default: '' },
  'no-shrink': { type: 'boolean', default: false },
})

const regressions = fileURLToPath(new URL('regressions/', import.meta.url))
/** The number of trace lines to print before a failure. */
const timelineLines = 40

const totals = { seeds: 0, failures: 0, virtualMs: 0, steps: 0, acknowledged: 0 }
let marks = added([])
let faults = added([])
const watching: Watching = {
  without: values.without.split(','),
  ...(values.trace ? { onTrace: (line) => console.log(line) } : {}),
}

function add(result: SeedResult): void {
  totals.virtualMs += result.virtualMs
  totals.steps += result.steps
  totals.acknowledged += result.acknowledged
  marks = added([marks, result.marks])
  faults = added([faults, result.faults])
}

async function runOne(name: string, schedule: Schedule): Promise<void> {
  totals.seeds += 1
  try {
    add(runSchedule(schedule, watching))
  } catch (error) {
    totals.failures += 1
    const failure = failureOf(error)
    console.log(`\n${name} violates ${failure.check}: ${failure.message}`)
    if (failure.check !== 'Assertion' && values.trace) console.log((error as Error).stack)
    if (!values['no-shrink'] && values.replay === undefined && totals.failures <= 3) await save(name, schedule, failure)
  }
}

/** Shrinks a failing schedule, saves it to a file and prints the end of its trace. */
async function save(name: string, schedule: Schedule, { check }: Failure): Promise<void> {
  const small = await shrink(schedule, (candidate) => tryRun(candidate)?.check === check)
  const file = `${regressions}${name.replace(' ', '-')}-${check}.json`
  mkdirSync(regressions, { recursive: true })
  writeFileSync(file, stringifySchedule(small, { about: `${name}: ${tryRun(small)?.message}` }))
  const lines: string[] = []
  try {
    runSchedule(small, { onTrace: (line) => lines.push(line) })
  } catch {}
  console.log(`shrunk to ${small.faults.length} faults and ${small.actions.length} actions; how it ends:`)
  console.log(lines.slice(-timelineLines).join('\n'))
  console.log(`again: npm run sim -- --replay ${file} --trace`)
}

const first = Number(values.seed ?? values.start)
const count = values.seed === undefined ? Number(values.seeds) : 1
const begun = process.cpuUsage()
if (values.replay === undefined) {
  for (let seed = first; seed < first + count && totals.failures < Number(values.failures); seed += 1) {
    await runOne(`seed ${seed}`, scheduleOf(seed))
  }
} else {
  await runOne(values.replay, parseSchedule(readFileSync(values.replay, 'utf8')))
}

const cpu = process.cpuUsage(begun)
const cpuS = (cpu.user + cpu.system) / 1e6
const what = values.replay ?? `${totals.seeds} seeds from ${first}`
console.log(
  `${what}: ${totals.failures} failures, ${(totals.virtualMs / 3_600_000).toFixed(2)} h simulated, ` +
    `${totals.steps} steps, ${totals.acknowledged} acknowledged writes, ${cpuS.toFixed(1)} s CPU, ` +
    `${Math.round(totals.virtualMs / 1000 / cpuS)} simulated seconds per second`,
)
if (values.marks) {
  console.log(`faults\n${textOfCounts(faults)}\nmarks\n${textOfCounts(marks)}`)
  const missed = Object.keys(allMarks).filter((name) => !marks.has(name))
  // The points in `defences` are occasionally reached by chance, so they do not count as unknown.
  const unknown = [...marks.keys()].filter((name) => !(name in allMarks) && !(name in defences))
  for (const name of missed) console.log(`never reached: ${name}: ${allMarks[name]}`)
  for (const name of unknown) console.log(`not in coverage-points.ts: ${name}`)
  if (missed.length + unknown.length > 0) process.exitCode = 1
}
if (totals.failures > 0) process.exitCode = 1
