/** The outcomes that may be worse than in the previous release. Empty this list after each release. */
export interface Accepted {
  /** Matches lines of the report, which have the form `family | scenario | entry: before -> after`. */
  readonly line: RegExp
  readonly reason: string
  /** Limits the entry to the release before the previous one. */
  readonly against?: string
}

export const accepted: readonly Accepted[] = [
  {
    line: /^shutdowns \| .* \| crash handler \| \w+ (ignores|hangs) \| .* \| (COORD_WARN_(STILL_RUNNING|JOB_MAY_REPEAT)|resolves early|\w+ passes on):/,
    reason: "A crash handler's close() waits for work that ignores its signal, and warns of it, as after SIGTERM.",
  },
  {
    line: /^shutdowns \| leave \| (\.then|await|wrapped await) \| .* \| cut off \| resolves( early)?: \d+ -> 3\d{3}$/,
    reason: "A run's own leave() tries to give up its seat before it resolves, within the time for leaving.",
  },
  {
    against: '0.6.0',
    line: /^shutdowns \| .* \| (\.then|await|wrapped await) \| .* \| (COORD_WARN_\w+|resolves[^:]*|exits before the signal aborts|\w+ passes on):/,
    reason: "A run's own close() resolves before the run is stopped. A restart job would otherwise stop every process.",
  },
  {
    against: '0.6.0',
    line: /^recoveries \| .* \| reordered without an event:/,
    reason:
      'A group member that gets a new session is `updated`. It was wrong to report that a running member had left.',
  },
  {
    against: '0.6.0',
    line: /^recoveries \| closes a worker and its coord in an outage .* \| (runs|COORD_WARN_JOB_MAY_REPEAT):/,
    reason:
      'close() gives up on an outage after requestTimeoutMs. Waiting for the session outlasted the grace period of a container.',
  },
]
