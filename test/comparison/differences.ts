/** Decides where the outcomes of one build are worse than those of another. */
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

const isOk = (value: Value): boolean => String(value).startsWith('ok')
const isHigher = (before: Value, after: Value): boolean => Number(after) > Number(before) * tolerance.ratio

const isWorse: Record<Kind, (before: Value, after: Value) => boolean> = {
  violations: isHigher,
  costs: isHigher,
  warnings: isHigher,
  times: (before, after) => isHigher(before, after) && Number(after) > Number(before) + tolerance.ms,
  // After a TypeError, the earlier release lacks the method or option.
  results: (before, after) =>
    before !== undefined &&
    before !== 'TypeError' &&
    after !== undefined &&
    before !== after &&
    (isOk(before) || !isOk(after)),
}

const valueIn = (outcome: Outcome, kind: Kind, key: string): Value =>
  kind === 'warnings' ? outcome.warnings?.includes(key) === true : outcome[kind]?.[key]

const keysIn = (outcome: Outcome, kind: Kind): readonly string[] =>
  kind === 'warnings' ? (outcome.warnings ?? []) : Object.keys(outcome[kind] ?? {})

/** Lists every entry that differs, for better or worse. */
export function changesBetween(before: Outcome, after: Outcome): Difference[] {
  return (Object.keys(isWorse) as Kind[])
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

export const isRegression = ({ kind, before, after }: Difference): boolean => isWorse[kind](before, after)

/** Runs a scenario on one build, in the interleaving with this index. */
export type Rerun = (index: number) => Promise<Outcome>

/**
 * Keeps the regressions that do not depend on the interleaving: every run of the new build must be worse than every run
 * of the old one. A violation counts even if it occurs once, unless the old build has it too.
 */
export async function confirm(suspects: readonly Difference[], before: Rerun, after: Rerun): Promise<Difference[]> {
  let left = suspects.map((suspect) => ({ suspect, olds: [suspect.before], news: [suspect.after] }))
  for (let index = 1; index < interleavings && left.length > 0; index += 1) {
    const [old, next] = [await before(index), await after(index)]
    left = left.filter(({ suspect: { kind, key }, olds, news }) => {
      olds.push(valueIn(old, kind, key))
      if (kind !== 'violations') news.push(valueIn(next, kind, key))
      return olds.every((one) => news.every((other) => isWorse[kind](one, other)))
    })
  }
  return left.map(({ suspect }) => suspect)
}
