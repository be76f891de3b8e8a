/** Process warnings about schedules: throttled warnings about skipped runs, and warnings about duplicate schedules. */
import { warnOf } from '../../api/events/emit.ts'
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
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

/** The paths of the schedules started in each session, across a client and its namespaces. */
const schedules = new WeakMap<RecipeSession, Set<string>>()

/**
 * Registers a schedule, and warns if the client already has a schedule at this path, because only one of the two jobs
 * would run at each scheduled time. Returns a function that unregisters the schedule.
 */
export function registerSchedule({ session }: RecipeContext, path: string): () => void {
  const paths = schedules.get(session) ?? new Set<string>()
  schedules.set(session, paths)
  if (paths.has(path))
    warnOf(
      'COORD_WARN_SCHEDULE_DUPLICATE',
      `this process has two schedules at ${path}: only one of their jobs runs at each scheduled time`,
      'Give each job a unique name, or close the first schedule before starting the second.',
    )
  paths.add(path)
  return () => paths.delete(path)
}
