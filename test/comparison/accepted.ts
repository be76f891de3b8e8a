/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

const ownClose = {
  scenario: /^shutdowns \| [^|]+ \| (\.then|await|wrapped await) \|/,
  scenariosMax: 200,
  reason: "A run's own close() no longer resolves early. It waits for the run until its limit, like any other call.",
}
const awaitedOwnClose = { ...ownClose, scenario: /^shutdowns \| [^|]+ \| (await|wrapped await) \|/ }

/** The times that differ, each with the closed object, the caller and the work for which it does. */
const ownCloseTimes = [
  // 0.13.0 let the process exit early, so that its session had to expire.
  ['lock passes on', /(coord|leave|namespace) \| (\.then|await) /, [10_000, 14_000], [1000, 2000]],
  ['work passes on', /(coord|leave|namespace) \| (\.then|await) /, [10_000, 14_000], [1000, 2000]],
  ['signal aborts', /[^|]+ \| \.then /, [1700, 3100], [1000, 1500]],
  // A handle waits up to 30 s for a run that ignores its signal, or that awaits the call.
  ['resolves early', /handle \| \.then \| job hangs /, [1500, 1600], [31_500, 32_000]],
  ['resolves', /handle(, coord)? \| (wrapped )?await /, [1500, 10_000], [21_000, 32_000]],
  ['resolves', /namespace \| (wrapped )?await \| schedule /, [1300, 1400], [31_500, 32_000]],
  ['lock passes on', /handle, coord \| (\.then|await|wrapped await) /, [2900, 15_000], [1500, 32_000]],
  ['work passes on', /handle(, coord)? \| (\.then|await) \| (job|step|task) /, [3000, 15_000], [1500, 32_000]],
  ['work passes on', /handle \| (wrapped )?await \| schedule /, [10_000, 22_000], [30_000, 42_000]],
  // Without a quorum, the call now waits for its cleanup.
  ['resolves', /(leave|namespace) \| (wrapped )?await \| job .* cut off/, [1500, 2000], [3500, 10_000]],
  ['resolves early', /(leave|namespace) \| \.then \| job .* cut off/, [1500, 2000], [3500, 10_000]],
] as const

export const accepted: readonly Accepted[] = [
  ...[
    'resolves while the work runs',
    'exits before the signal aborts',
    'COORD_WARN_STILL_RUNNING',
    'COORD_WARN_SCHEDULE_SKIPPED',
    'COORD_WARN_JOB_MAY_REPEAT',
  ].map((key) => ({ ...ownClose, key, before: true, after: false })),
  ...['is interrupted', 'COORD_WARN_STILL_RUNNING', 'COORD_WARN_POSSIBLE_DEADLOCK'].map((key) => ({
    ...ownClose,
    key,
    before: false,
    after: true,
  })),
  ...ownCloseTimes.map(([key, { source }, before, after]) => ({
    ...ownClose,
    scenario: new RegExp(`^shutdowns \\| ${source}`),
    key,
    before,
    after,
  })),
  {
    scenario: /^shutdowns \| (handle|namespace) \| crash handler \| schedule ignores \|/,
    key: 'COORD_WARN_POSSIBLE_DEADLOCK',
    before: false,
    after: true,
    scenariosMax: 4,
    reason:
      "A handler for a run's uncaught error has that run's async context, so its close() looks like the run's own.",
  },
  {
    scenario: /^shutdowns \| (coord|leave|namespace) \| (wrapped )?await \| schedule /,
    key: 'failures',
    before: [0, 0],
    after: [1, 1],
    scenariosMax: 9,
    reason: 'A run that awaits the close() of its client outlasts it, so the next leader reports it as unfinished.',
  },
  {
    ...ownClose,
    scenario: /^shutdowns \| handle \| \.then \| schedule ignores /,
    key: 'failures',
    before: [1, 1],
    after: [0, 0],
  },
  { ...awaitedOwnClose, key: 'repeats finished work', before: false, after: true },
  {
    ...ownClose,
    scenario: /^shutdowns \| handle, coord \| \.then \| job ignores \| lives \|/,
    key: 'repeats finished work',
    before: false,
    after: true,
  },
  {
    scenario: /^deploys \| a broken worker of partitions \|/,
    key: 'running partitions',
    before: [9, 11],
    after: [12, 12],
    scenariosMax: 3,
    reason: 'A failing partition moves to another worker.',
  },
  {
    scenario: /^deploys \| a new worker beside bad partitions \|/,
    key: 'shares',
    before: '2,2,2,2',
    after: '0,3,3,2',
    scenariosMax: 3,
    reason: 'Bad partitions are still retried, and count as load of the worker on which they began to fail.',
  },
]
