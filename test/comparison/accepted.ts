/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

const ownClose = {
  scenario: /^shutdowns \| [^|]+ \| (\.then|await|wrapped await) \|/,
  scenariosMax: 200,
  reason: "A run's own close() no longer resolves early. It waits for the run until its limit, like any other call.",
}
const awaitedOwnClose = { ...ownClose, scenario: /^shutdowns \| [^|]+ \| (await|wrapped await) \|/ }
const untilLimit = [0, 45_000] as const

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
  ...['resolves', 'resolves early', 'signal aborts', 'lock passes on', 'work passes on'].map((key) => ({
    ...ownClose,
    key,
    before: untilLimit,
    after: untilLimit,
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
  { ...ownClose, key: 'failures', before: [0, 1], after: [0, 1] },
  { ...awaitedOwnClose, key: 'repeats finished work', before: false, after: true },
  {
    ...ownClose,
    scenario: /^shutdowns \| handle, coord \| \.then \| job ignores \| lives \|/,
    key: 'repeats finished work',
    before: false,
    after: true,
  },
  {
    scenario: /^calls \|/,
    key: 'Workers.partition',
    before: 'COORD_NO_QUORUM',
    after: 'ok: undefined',
    scenariosMax: 20,
    reason: 'partition() takes a lock, and so waits for the end of an outage.',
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
