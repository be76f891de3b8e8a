/**
 * Runs a simulator:
 *
 *     npm run sim -- NAME --seed 17              one seed
 *     npm run sim -- NAME --seed 1 --seeds 500   500 seeds, from seed 1
 *     npm run sim -- NAME --seeds 500            500 fresh seeds
 *     npm run sim -- NAME --start 1              the default number of seeds, from seed 1
 *     npm run sim -- NAME --help                 the further options of a simulator
 *
 * The default is `consensus`. Without a seed or a count, a simulator runs its default number of fresh seeds.
 */
import { spawnSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { usageOf } from '../support/command-line.ts'
import { type Simulator, simulators } from './simulators.ts'

const words = process.argv.slice(2)
const isNamed = words[0] !== undefined && !words[0].startsWith('-')
const name = (isNamed && words.shift()) || 'consensus'

if (!isNamed && words.includes('--help')) {
  console.log(usage())
  process.exit(0)
}
const simulator = (Object.hasOwn(simulators, name) && simulators[name]) || fail(`there is no simulator ${name}`)
const { seed, start, seeds, others } = seedsIn(words)
const hasSeeds = simulator.isExhaustive !== true && !others.some((word) => /^--(?:replay|help)\b/.test(word))
if (!hasSeeds && (seed ?? start ?? seeds) !== undefined) fail(`this run of ${name} takes no seeds`)
const first = seed ?? start ?? `${randomInt(1, 2 ** 30)}`
const count = seeds ?? (seed === undefined ? `${simulator.seeds}` : '1')
const repetition = ['npm run sim --', name, ...(hasSeeds ? ['--seed', first, '--seeds', count] : []), ...others]

// Print the seeds first, so that a run that hangs or is interrupted can be repeated.
if (hasSeeds && (seed ?? start) === undefined) console.log(`Running: ${repetition.join(' ')}`)
process.exitCode = run(simulator)
if (process.exitCode !== 0) console.log(`To repeat it: ${repetition.join(' ')}`)

function run({ program, tests = [] }: Simulator): number {
  const range = count === '1' && seed !== undefined ? ['--seed', first] : ['--start', first, '--seeds', count]
  const command =
    program === undefined
      ? ['test/run.ts', '--folder', 'simulation', '--jobs', '1', ...tests]
      : [...program, ...(hasSeeds ? range : [])]
  const env = program === undefined ? { ...process.env, START: first, SEEDS: count } : process.env
  return spawnSync(process.execPath, ['--import=tsx', ...command, ...others], { env, stdio: 'inherit' }).status ?? 1
}

/** Separates the seed options from those that are passed on to the simulator. */
function seedsIn(args: string[]): Record<'seed' | 'start' | 'seeds', string | undefined> & { others: string[] } {
  const options = { seed: { type: 'string' }, start: { type: 'string' }, seeds: { type: 'string' } } as const
  const { values, tokens } = parseArgs({ args, options, strict: false, tokens: true })
  const own = tokens.flatMap((token) =>
    token.kind === 'option' && token.name in options ? [token.index, token.index + (token.inlineValue ? 0 : 1)] : [],
  )
  const numberOf = (option: keyof typeof options, pattern: RegExp): string | undefined => {
    const value = values[option]
    if (value === undefined || pattern.test(`${value}`)) return value as string | undefined
    return fail(`--${option} needs a whole number${option === 'seeds' ? ' above 0' : ''}`)
  }
  const others = args.filter((_, index) => !own.includes(index))
  const [seed, start] = [numberOf('seed', /^\d+$/), numberOf('start', /^\d+$/)]
  return { seed, start, seeds: numberOf('seeds', /^[1-9]\d*$/), others }
}

function usage(): string {
  const rows = Object.entries(simulators).map(([key, { checks }]) => `  ${key.padEnd(15)}${checks}`)
  return `${usageOf(import.meta.filename)}\n${rows.join('\n')}`
}

function fail(message: string): never {
  console.error(`${message}\n\n${usage()}`)
  process.exit(2)
}
