/**
 * `npm run bench -- growth [--short] [--only TEXT] [--place PLACE]` measures every call and recipe at sizes N and 3N,
 * in one process and in memory. Without `--place`, the member runs on the same event loop, and some cases also run over
 * a connection. The exit code is 1 if time, memory or the longest event-loop block grows quadratically. The ratios
 * within one run are stable, even on a busy machine.
 */
import { parseArgs } from 'node:util'
import { calls } from './calls.ts'
import type { Case } from './case.ts'
import { gateway } from './gateway.ts'
import { hostile } from './hostile.ts'
import { jobGroups } from './job-groups.ts'
import { type Figures, leastOf, measure, warmUp } from './measure.ts'
import { operators } from './operators.ts'
import { type Place, places } from './places.ts'
import { recipes } from './recipes.ts'
import { steps } from './steps.ts'

const factor = 3
/** The limit for the ratio of 3N to N, between linear (3) and quadratic (9). */
const ratioMax = 5.5
/** The absolute tolerance at 3N, which covers about two garbage collections or one compilation. */
const slack: Figures = { cpuMs: 120, blockMs: 150, heldMiB: 16 }
const names: Readonly<Record<keyof Figures, string>> = { cpuMs: 'time', blockMs: 'longest block', heldMiB: 'memory' }

interface Result {
  readonly one: Case
  readonly small: Figures
  readonly large: Figures
}

function tooSteep({ small, large }: Result): readonly (keyof Figures)[] {
  const figures = Object.keys(slack) as (keyof Figures)[]
  return figures.filter((name) => large[name] > ratioMax * small[name] + slack[name])
}

/** Measures a case, and retries a result that grows too fast, because noise is unlikely to recur. */
async function resultOf(one: Case, place: Place, roundsMax: number): Promise<Result> {
  const [small, large]: Figures[][] = [[], []]
  await warmUp(one, Math.ceil(one.size / 3), place)
  for (let round = 1; ; round += 1) {
    small?.push(await measure(one, one.size, place))
    large?.push(await measure(one, factor * one.size, place))
    const result = { one, small: leastOf(small ?? []), large: leastOf(large ?? []) }
    if (round >= roundsMax || (round > 0 && tooSteep(result).length === 0)) return result
  }
}

function rowOf(result: Result): string {
  const { one, small, large } = result
  const pair = (name: keyof Figures): string => `${small[name].toFixed(0)} → ${large[name].toFixed(0)}`
  const ratio = (large.cpuMs / small.cpuMs).toFixed(1)
  const steep = tooSteep(result).map((name) => names[name])
  const verdict = steep.length === 0 ? '' : `too steep: ${steep.join(', ')}`
  const size = one.size.toLocaleString('en-US')
  return `| ${one.name} | ${size} | ${pair('cpuMs')} | ${ratio} | ${pair('blockMs')} | ${pair('heldMiB')} | ${verdict} |`
}

/** Cases that have been slower or have failed with a remote member. */
const tellingElsewhere: ReadonlySet<string> = new Set([
  'large values written at once',
  'initial state of a watched tree',
  'restoring watches after a session loss',
  'lock: many waiters',
  'command line: tree',
])

function isPlace(name: string): name is Place {
  return Object.hasOwn(places, name)
}

/** Returns whether all cases pass. */
export async function runGrowth(args: readonly string[]): Promise<boolean> {
  const text = { type: 'string', default: '' } as const
  const options = { short: { type: 'boolean', default: false }, only: text, place: text } as const
  const { values } = parseArgs({ args: [...args], options })
  const { place, only, short } = values
  if (place !== '' && !isPlace(place)) throw new TypeError(`--place must be one of ${Object.keys(places).join(', ')}`)
  const all = [...calls, ...recipes, ...steps, ...jobGroups, ...operators, ...gateway, ...hostile].filter(({ name }) =>
    name.includes(only),
  )
  const runs: readonly (readonly [Place, readonly Case[]])[] =
    place === ''
      ? [
          // Run these cases first: they create off-heap garbage, and its collection slows down as other cases fill the
          // heap.
          ['connect', all.filter(({ name }) => tellingElsewhere.has(name))],
          ['here', all],
        ]
      : [[place, all]]
  let isRight = true
  for (const [where, cases] of runs) {
    if (cases.length === 0) continue
    console.log(`\n| ${where} | N | CPU ms at N → 3N | ratio | longest block, ms | held, MiB | |`)
    console.log('| --- | --- | --- | --- | --- | --- | --- |')
    for (const one of cases) {
      const size = short ? Math.ceil(one.size / 2) : one.size
      const result = await resultOf({ ...one, size }, where, 3)
      if (tooSteep(result).length > 0) isRight = false
      console.log(rowOf(result))
    }
  }
  return isRight
}
