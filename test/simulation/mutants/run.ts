/**
 * Runs the simulators against mutants (deliberate bugs), and prints the seed and check that killed each:
 *
 *     npm run mutants                            search seeds 1 to 1,000 (10,000 for some) and record the kills
 *     npm run mutants -- --only M16,M17          only these mutants
 *     npm run mutants -- --seeds 200             at most 200 seeds
 *     npm run mutants -- --replay                verify each kill, using its scenarios or recorded seeds
 *     PART=1/3 npm run mutants -- --replay       replay the first of three parts
 *     npm run mutants -- --scenarios             only the scenarios: each must fail with its mutants applied
 *     npm run mutants -- --controls --seeds 50   only the harmless control edits: none may be flagged
 *
 * Fails if a mutant survives, if the unchanged sources fail, or if a control is flagged. A change to the core may
 * invalidate recorded seeds, so a replay falls back to other seeds.
 */
import { optionsOf } from '../../support/command-line.ts'
import { partOf } from '../../support/parts.ts'
import { invariantNames } from '../core/invariants/index.ts'
import { scenarios } from '../core/scenarios/index.ts'
import { Bench, type Outcome } from './bench.ts'
import type { Mutant } from './mutant.ts'
import { type RecordedKill, readRecord, writeRecord } from './record.ts'
import { controls, coreMutants, scenarioMutants, worldMutants } from './table.ts'
import { isCheck } from './verdict.ts'

const values = optionsOf(import.meta.filename, {
  only: { type: 'string' },
  seeds: { type: 'string' },
  start: { type: 'string', default: '1' },
  replay: { type: 'boolean', default: false },
  controls: { type: 'boolean', default: false },
  scenarios: { type: 'boolean', default: false },
  kills: { type: 'string', default: '2' },
  jobs: { type: 'string', default: '1' },
})

const only = values.only?.split(',')
const ids = [...coreMutants, ...worldMutants, ...scenarioMutants, ...controls].map(({ id }) => id)
const part = partOf(ids)
const isWanted = ({ id }: Mutant): boolean => (only === undefined || only.includes(id)) && part.includes(id)
const isShown = ({ id }: Mutant): boolean => scenarios.some(({ mutants: shown }) => shown?.includes(id))
const all = [...coreMutants, ...worldMutants]
const wanted = values.controls || values.scenarios ? [] : all.filter(isWanted)
/** A replay skips the seeds of any mutant that a scenario kills. */
const mutants = wanted.filter((mutant) => !values.replay || !isShown(mutant))
const harmless = values.scenarios || (values.replay && only !== undefined) ? [] : controls.filter(isWanted)
const putBack = values.scenarios || values.replay ? [...coreMutants, ...scenarioMutants].filter(isWanted) : []
const record: Record<string, readonly RecordedKill[]> = { ...readRecord() }
/** The number of killing seeds to record per mutant. Later changes to the core may invalidate some of them. */
const killsWanted = Number(values.kills)
const controlSeeds = values.replay ? 15 : 100
let failures = 0
let survivors = 0

const range = (first: number, count: number): number[] => Array.from({ length: count }, (_, index) => first + index)
const benches = range(1, Number(values.jobs)).map(() => new Bench())
const start = Number(values.start)
const limitOf = ({ seedsMax }: Mutant): number => Number(values.seeds ?? seedsMax ?? 1000)

/** The number of fallback seeds that a replay tries if the recorded seeds no longer kill the mutant. */
const replaySeedsOf = ({ in: where }: Mutant): number => (where === 'world' ? 100 : 500)

/** The seeds to try. A replay starts with the recorded seeds; a search counts up from `--start`. */
function seedsOf(mutant: Mutant): number[] {
  const recorded = (record[mutant.id] ?? []).map(({ seed }) => seed)
  return values.replay
    ? [...new Set([...recorded, ...range(start, replaySeedsOf(mutant))])]
    : range(start, limitOf(mutant))
}

async function eachOf<T>(items: readonly T[], work: (bench: Bench, item: T) => Promise<void>): Promise<void> {
  const queue = [...items]
  const loop = async (bench: Bench): Promise<void> => {
    for (let item = queue.shift(); item !== undefined; item = queue.shift()) await work(bench, item)
  }
  await Promise.all(benches.map(loop))
}

interface Place {
  /** A mutant that identifies the simulator and scenario. */
  readonly mutant: Mutant
  readonly seeds: Set<number>
}

let killed = 0

async function tryMutant(bench: Bench, mutant: Mutant): Promise<void> {
  const seeds = seedsOf(mutant)
  const kills = values.replay ? 1 : killsWanted
  const { in: where, scenario, needs } = mutant
  const outcome = await bench.run(mutant, { seeds, kills, in: where, scenario, needs })
  const found = outcome.kills.filter(({ check }) => isCheck(check))
  const [first] = found
  const name = `${mutant.id.padEnd(5)} ${mutant.title}`
  if (first === undefined) {
    survivors += 1
    console.log(`${name}: survives ${outcome.seeds} seeds`)
    if (!values.replay) delete record[mutant.id]
    return
  }
  if (isOfNoName(first.message)) {
    failures += 1
    console.log(`${name}: IS NO BUG BUT AN ERROR, ${first.message}`)
    return
  }
  killed += 1
  const isNew = values.replay && !(record[mutant.id] ?? []).some(({ seed }) => seed === first.seed)
  console.log(
    `${name}: ${isNew ? 'no longer by its own seeds, but by ' : ''}seed ${first.seed}, ${first.message.split('\n')[0]?.slice(0, 140)}`,
  )
  if (!values.replay) record[mutant.id] = found.map(({ seed, check }) => ({ seed, check }))
}

/** Detects a stale mutant. Replacements are not type-checked, so they may use a name that no longer exists. */
const isOfNoName = (message: string): boolean => /\b\S+ is not defined/.test(message)

async function tryHarmless(bench: Bench, mutant: Mutant): Promise<void> {
  const seeds = range(start, Number(values.seeds ?? controlSeeds))
  report(mutant, await bench.run(mutant, { seeds, kills: 1 }))
}

/** Reports the outcome of a run that is expected to pass. */
function report({ id, title }: Mutant, { kills, seeds }: Outcome): void {
  const [first] = kills
  if (first === undefined) {
    console.log(`${id.padEnd(5)} ${title}: not flagged in ${seeds} seeds`)
    return
  }
  failures += 1
  console.log(`${id.padEnd(5)} ${title}: FLAGGED by seed ${first.seed}, ${first.message}`)
}

/** The first recorded seed of each mutant, grouped by simulator and scenario. */
function recordedPlaces(): Place[] {
  const places = new Map<string, Place>()
  for (const mutant of mutants) {
    const key = `${mutant.in} ${mutant.scenario}`
    const place = places.get(key) ?? { mutant, seeds: new Set() }
    places.set(key, place)
    for (const { seed } of (record[mutant.id] ?? []).slice(0, 1)) place.seeds.add(seed)
  }
  return [...places.values()]
}

async function trySourcesAsTheyAre(bench: Bench, { mutant, seeds }: Place): Promise<void> {
  const none: Mutant = { id: 'none', title: 'the sources as they are', edits: [] }
  const job = { in: mutant.in, scenario: mutant.scenario, seeds: [...seeds] }
  report(none, await bench.run(none, { ...job, kills: 1 }))
}

/** Verifies that every scenario that lists the mutant fails when the mutant is applied. */
async function tryScenarios(bench: Bench, mutant: Mutant): Promise<void> {
  const titles = scenarios.filter(({ mutants: ids }) => ids?.includes(mutant.id)).map(({ title }) => title)
  if (titles.length === 0) return
  const seeds = range(0, titles.length)
  const { kills } = await bench.run(mutant, { seeds, kills: titles.length, scenarios: titles })
  for (const [index, title] of titles.entries()) {
    const kill = kills.find(({ seed, check }) => seed === index && isCheck(check))
    if (kill === undefined) failures += 1
    const verdict = kill === undefined ? 'DOES NOT FAIL' : (kill.message.split('\n')[0]?.slice(0, 100) ?? '')
    console.log(`${mutant.id.padEnd(5)} put back, '${title.slice(0, 80)}': ${verdict}`)
  }
}

/** Prints which checks have killed a mutant and which have not. */
function printChecks(): void {
  const found = new Set(Object.values(record).flatMap((kills) => kills.map(({ check }) => check)))
  const idle = invariantNames().filter((name) => !found.has(name))
  console.log(`checks that caught a mutant: ${[...found].sort().join(', ')}`)
  if (idle.length > 0) console.log(`checks that caught none first: ${idle.join(', ')}`)
}

try {
  await eachOf(mutants, tryMutant)
  await eachOf(putBack, tryScenarios)
  await eachOf(harmless, tryHarmless)
  await eachOf(recordedPlaces(), trySourcesAsTheyAre)
} finally {
  for (const bench of benches) bench.close()
}
if (!values.replay && mutants.length > 0) {
  writeRecord(record, all)
}
if (only === undefined && mutants.length > 0) printChecks()
if (!values.scenarios && !values.controls) {
  for (const { id, title } of mutants) if (!(id in record)) console.log(`${id.padEnd(5)} ${title}: no seed is known`)
  console.log(`killed ${killed} of ${mutants.length}`)
}
if ([...mutants, ...putBack, ...harmless].length === 0) {
  failures += 1
  console.log('nothing was tried: no mutant, scenario or control matches --only and PART')
}
if (failures > 0 || survivors > 0) process.exitCode = 1
