/** Represents a failed run as comparable data: the check that failed and its message. */
import { EntryFailure } from '../../../lib/core/state/entry-failure.ts'
import { Violation } from './invariants/invariant.ts'
import { runSchedule } from './run-seed.ts'
import type { Schedule } from './schedule.ts'

export interface Failure {
  /** The name of the violated invariant, `Assertion` if an assertion failed, or else the error's name. */
  readonly check: string
  readonly message: string
}

export function failureOf(error: unknown): Failure {
  if (error instanceof EntryFailure) return { ...failureOf(error.cause), message: error.message }
  if (error instanceof Violation) return { check: error.invariant, message: error.message }
  if (!(error instanceof Error)) return { check: 'Error', message: String(error) }
  const check = error.name === 'AssertionError' ? 'Assertion' : error.name
  return { check, message: error.message }
}

/** Runs a schedule and returns its failure, if any. */
export function tryRun(schedule: Schedule): Failure | undefined {
  try {
    runSchedule(schedule)
    return undefined
  } catch (error) {
    return failureOf(error)
  }
}
