/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

export const accepted: readonly Accepted[] = [
  {
    scenario: /^contention . a lease beside a lock while another process crashes/,
    key: 'waited for the crashed process',
    before: true,
    after: false,
    scenariosMax: 1,
    reason: 'an overdue waiter passes a process that has stopped',
  },
  {
    scenario: /^contention . a retry beside a broken worker/,
    key: 'dead letter',
    before: true,
    after: false,
    scenariosMax: 1,
    reason: 'a retry avoids the workers that have failed the job',
  },
]
