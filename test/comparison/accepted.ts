/** The outcomes that may be worse than in the previous release. Empty this list after each release. */
export interface Accepted {
  /** Matches lines of the report, which have the form `family | scenario | entry: before -> after`. */
  readonly line: RegExp
  readonly reason: string
  /** Limits the entry to one baseline. */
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
    line: /^calls \| .* \| GroupMembership\.update.*, events: \[updated\] -> \[joined left updated\]$/,
    reason: 'A member whose session has expired may now see itself leave and rejoin, as all other views do.',
  },
  {
    against: '0.7.0',
    line: /^calls \| coord of 0\.6\.0 \| .* \| (Election|Schedule)\..*, events: .* -> (?!.*failed)/,
    reason: 'On that coord, the terms of 0.7.0 failed with a TypeError instead of ending.',
  },
  {
    line: /^pipelines \| .* \| COORD_WARN_(RETRYING|LONG_RUN):/,
    reason:
      'Work that a budget holds up warns, even if it catches the rejection. A run that waits for room keeps its slot.',
  },
  {
    line: /^pipelines \| .* > .*(late|no) worker.* \| COORD_WARN_NO_WORKERS:/,
    reason: 'The queue really has no worker. The previous release stalled before it submitted to that queue.',
  },
  {
    line: /^pipelines \| .* > .* \| rejects unrelated writes:/,
    reason: 'A run that waits takes room as soon as there is any, so its follow-ups can reach into the reserve.',
  },
  {
    line: /^pipelines \| .* > ×\d{3,} .* > .*receipt.* \| (repeated runs|finishes):/,
    reason:
      'A waiting fan-out refills its queue at once, so thousands of small follow-ups keep the reserve spent for longer. Their other writes are rejected meanwhile, but no item is done twice.',
  },
  {
    line: /^pipelines \| .* > ×\d{2,} \w+ of \d+K, same queue.* \| finishes:/,
    reason: "A large fan-out to the run's own queue waits 30 s before it uses the reserve, instead of starting again.",
  },
  {
    line: /^pipelines \| .* \| share \| .* \| COORD_WARN_(EVENT_LOOP_BLOCKED|STILL_WAITING):/,
    reason: 'These pipelines run on the real clock, so a busy machine causes these warnings.',
  },
  {
    line: /^pipelines \| .* items of [^>]* > .* \| items done twice: 0 -> \d$/,
    reason:
      "A queue's consumer repeats its follow-ups after a rejection. The previous release stalled before they ran.",
  },
  {
    line: /^pipelines \| .* \| (\d|1\d) MiB steady: \d+ (jobs|tasks) [^>]* > ×\d+ items of [^>]* > .* \| stalls:/,
    reason:
      'Below 20 MiB, a producer that refills one short queue can reach the 95% at which consumers of take() are rejected. Every release can stall there, but runs that wait shorten their queue sooner.',
  },
  {
    against: '0.6.0',
    line: /^calls \| .* \| Client\.removeWatches, ms until COORD_NO_WATCHER:/,
    reason: "The rejection waits for the session's earlier calls, because promises settle in the order of their calls.",
  },
  {
    against: '0.6.0',
    line: /^shutdowns \| .* \| (\.then|await|wrapped await) \| .* \| (COORD_WARN_\w+|resolves[^:]*|exits before the signal aborts|\w+ passes on):/,
    reason: "A run's own close() resolves before the run is stopped. A restart job would otherwise stop every process.",
  },
  {
    against: '0.6.0',
    line: /\| (reordered without an event|GroupMembership\..*, events):/,
    reason:
      'A group member that gets a new session is `updated`. It was wrong to report that a running member had left.',
  },
  {
    against: '0.6.0',
    line: /^recoveries \| closes a worker and its coord in an outage .* \| (runs|COORD_WARN_(JOB_MAY_REPEAT|UNHANDLED_FAILURE)):/,
    reason:
      'close() gives up on an outage after requestTimeoutMs. Waiting for the session outlasted the grace period of a container.',
  },
]
