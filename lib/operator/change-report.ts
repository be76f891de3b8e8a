/**
 * The outcome of an operator action. If the target does not exist, the action throws instead of returning a report
 * (unknown-target.ts).
 */

export interface ChangeReport {
  /** The number of jobs, tasks, items or other targets that the action changed. */
  readonly changed: number
  /** The effect of the action, or the reason why it had none. */
  readonly message: string
  /** The address or process of the instance or worker that was changed, whose id says nothing. */
  readonly name?: string | undefined
  /** Set if the action is not allowed in the target's current state, for example when cancelling a finished job. */
  readonly rejected?: true | undefined
}

export const changed = (message: string, count: number = 1): ChangeReport => ({ changed: count, message })

/** Appends a consequence, if there is one, to the report of a change. */
export const withConsequence = (report: ChangeReport, text: string | undefined): ChangeReport =>
  text === undefined ? report : { ...report, message: `${report.message}; ${text}` }

/**
 * Builds the report for a target that is already in the requested state. This counts as success, so actions are
 * idempotent for scripts.
 */
export const unchanged = (reason: string): ChangeReport => ({ changed: 0, message: `nothing changed: ${reason}` })

export const rejected = (reason: string): ChangeReport => ({ ...unchanged(reason), rejected: true })
