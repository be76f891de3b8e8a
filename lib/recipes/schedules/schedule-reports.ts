/** Process warnings about schedules: throttled warnings about skipped runs, and warnings about duplicate schedules. */
import { warnOf } from '../../api/events/emit.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import type { Clock } from '../../ports/clock.ts'

/** The maximum number of missed runs to report or catch up on. Older missed runs are dropped. */
export const missedMax = 1000
/**
 * The minimum interval between warnings about skipped runs. Each warning includes the count since the previous warning.
 */
const quietMs = 3_600_000

export class SkipReports {
  readonly #path: string
  readonly #clock: Clock
  readonly #outcome: 'skipped' | 'delayed'
  #count = 0
  #isCounted = true
  #lastAt = -Infinity

  constructor(path: string, clock: Clock, outcome: 'skipped' | 'delayed') {
    this.#path = path
    this.#clock = clock
    this.#outcome = outcome
  }

  report(times: readonly number[], reason: string): void {
    const last = times.at(-1)
    if (last === undefined) return
    this.#count += times.length
    // The search for missed runs is capped at `missedMax` scheduled times, one of which may be the current run. If it
    // hit the cap, report the count as a lower bound.
    if (times.length >= missedMax - 1) this.#isCounted = false
    if (this.#clock.now() - this.#lastAt < quietMs) return
    this.#lastAt = this.#clock.now()
    const number = `${this.#isCounted ? '' : 'at least '}${this.#count}`
    const subject = this.#count === 1 ? 'the firing' : `${number} scheduled runs, most recently the run`
    this.#count = 0
    this.#isCounted = true
    warnOf(
      'COORD_WARN_SCHEDULE_SKIPPED',
      `the schedule at ${this.#path} ${this.#outcome} ${subject} at ${new Date(last).toISOString()}`,
      reason,
    )
  }
}

/** The open schedules of each client and its namespaces, by path. */
const schedules = new WeakMap<object, Map<string, object>>()

/** Throws if the client already has a schedule at this path, because only one of the two jobs would run each time. */
export function requireNoSchedule({ rootOwner }: RecipeContext, path: string): void {
  if (schedules.get(rootOwner)?.has(path) === true)
    throw new TypeError(
      `this client already has a schedule at ${path}: choose another name, or close that schedule first`,
    )
}

/** Registers a schedule, and returns a function that unregisters it. */
export function registerSchedule({ rootOwner }: RecipeContext, path: string, schedule: object): () => void {
  const open = schedules.get(rootOwner) ?? new Map<string, object>()
  schedules.set(rootOwner, open.set(path, schedule))
  return () => {
    if (open.get(path) === schedule) open.delete(path)
  }
}
