/** Decides where the outcomes of two builds differ. Either direction counts, because an earlier time can be harmful. */
import type { Outcome } from './scenario.ts'

type Kind = keyof Outcome
type Value = string | number | boolean | undefined

export interface Difference {
  readonly kind: Kind
  readonly key: string
  readonly before: Value
  readonly after: Value
}

/** How many interleavings must show a difference. */
const interleavings = 5
const tolerance = { ratio: 1.25, ms: 700 }

const differByRatio = (a: Value, b: Value): boolean =>
  Math.max(Number(a), Number(b)) > Math.min(Number(a), Number(b)) * tolerance.ratio

const differs: Record<Kind, (before: Value, after: Value) => boolean> = {
  violations: differByRatio,
  costs: differByRatio,
  warnings: differByRatio,
  times: (before, after) => differByRatio(before, after) && Math.abs(Number(after) - Number(before)) > tolerance.ms,
  // After a TypeError, the earlier release lacks the method or option.
  results: (before, after) => before !== undefined && before !== 'TypeError' && after !== undefined && before !== after,
}

const valueIn = (outcome: Outcome, kind: Kind, key: string): Value =>
  kind === 'warnings' ? outcome.warnings?.includes(key) === true : outcome[kind]?.[key]

const keysIn = (outcome: Outcome, kind: Kind): readonly string[] =>
  kind === 'warnings' ? (outcome.warnings ?? []) : Object.keys(outcome[kind] ?? {})

/** Lists every entry that differs, however slightly. */
export function changesBetween(before: Outcome, after: Outcome): Difference[] {
  return (Object.keys(differs) as Kind[])
    .flatMap((kind) =>
      Array.from(new Set([...keysIn(before, kind), ...keysIn(after, kind)]), (key) => ({
        kind,
        key,
        before: valueIn(before, kind, key),
        after: valueIn(after, kind, key),
      })),
    )
    .filter((change) => change.before !== change.after)
}

export const isSignificant = ({ kind, before, after }: Difference): boolean => differs[kind](before, after)

/** The lowest and the highest number, or the exact value of an entry that is no number. */
type Bounds = readonly [min: number, max: number] | string | boolean

/** An intended difference from the previous release. */
export interface Accepted {
  /** Matches `family | scenario`. */
  readonly scenario: RegExp
  readonly key: string
  readonly before: Bounds
  readonly after: Bounds
  /** How many scenarios of one run it may excuse. */
  readonly scenariosMax: number
  readonly reason: string
}

const isWithin = (value: Value, bounds: Bounds): boolean =>
  typeof bounds === 'object' ? typeof value === 'number' && value >= bounds[0] && value <= bounds[1] : value === bounds

/** Counts the difference for the first entry that covers it, and returns whether there is one. */
export function accept(uses: Map<Accepted, number>, title: string, { key, before, after }: Difference): boolean {
  for (const [entry, count] of uses) {
    if (count >= entry.scenariosMax || entry.key !== key || !entry.scenario.test(title)) continue
    if (!isWithin(before, entry.before) || !isWithin(after, entry.after)) continue
    uses.set(entry, count + 1)
    return true
  }
  return false
}

/** Runs a scenario on one build, in the interleaving with this index. */
export type Rerun = (index: number) => Promise<Outcome>

/**
 * Keeps the differences that do not depend on the interleaving: every run of the new build must differ from every run
 * of the old one. A new violation counts even if it occurs once, unless the old build has it too.
 */
export async function confirm(suspects: readonly Difference[], before: Rerun, after: Rerun): Promise<Difference[]> {
  let left = suspects.map((suspect) => ({ suspect, olds: [suspect.before], news: [suspect.after] }))
  for (let index = 1; index < interleavings && left.length > 0; index += 1) {
    const [old, next] = [await before(index), await after(index)]
    left = left.filter(({ suspect: { kind, key }, olds, news }) => {
      olds.push(valueIn(old, kind, key))
      if (kind !== 'violations' || news[0] !== true) news.push(valueIn(next, kind, key))
      return olds.every((one) => news.every((other) => differs[kind](one, other)))
    })
  }
  return left.map(({ suspect }) => suspect)
}
