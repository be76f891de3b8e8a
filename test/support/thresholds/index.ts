/** Runs the library with the small thresholds of table.ts. Only the loaded modules change, not the sources. */
import assert from 'node:assert/strict'
import { Random } from '../../../lib/testing/random.ts'

/** A threshold is named by its file and its constant, with a space between them. */
type Choice = (threshold: string, isLimit: boolean) => boolean

/** The state that register.ts keeps in a global variable, because a process can load two copies of a module. */
export interface Thresholds {
  isSmall: Choice
  readonly connected: Set<string>
  connect(file: string, name: string, usual: unknown, set: (value: unknown) => void): void
  update(): void
}

export function loadedThresholds(): Thresholds {
  const thresholds = Reflect.get(globalThis, Symbol.for('thresholds'))
  return thresholds ?? assert.fail('start Node.js with --import ./test/support/thresholds/register.ts')
}

/** Lowers the chosen thresholds until the result is disposed. */
export function lowerThresholds(choice: Choice): Disposable {
  const thresholds = loadedThresholds()
  const choose = (isSmall: Choice) => {
    thresholds.isSmall = isSmall
    thresholds.update()
  }
  const before = thresholds.isSmall
  choose(choice)
  return { [Symbol.dispose]: () => choose(before) }
}

/**
 * Lowers about three thresholds in four, because one small threshold can hide the code behind another. The choice for
 * one threshold does not depend on the rest of the table.
 */
export const smallThresholds = (seed: number): Disposable =>
  lowerThresholds((threshold, isLimit) => !isLimit && new Random(seed, threshold).chance(0.75))

/** Odd seeds run with small thresholds, and even seeds with the usual ones. */
export const thresholdsOf = (seed: number): Disposable | undefined =>
  seed % 2 === 1 ? smallThresholds(seed) : undefined

/** Lowers most limits, and all thresholds, because some of those must stay below a limit. */
export const smallLimitsOf = (seed: number): Disposable =>
  lowerThresholds((threshold, isLimit) => !isLimit || new Random(seed, threshold).chance(0.75))
