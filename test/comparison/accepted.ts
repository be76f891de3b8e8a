/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

export const accepted: readonly Accepted[] = [
  {
    scenario: /^contention .* small semaphore/,
    key: 'deadlock',
    before: true,
    after: false,
    scenariosMax: 6,
    reason: 'resources that are requested together no longer deadlock',
  },
  {
    scenario: /^recoveries . remote . stall of 25000 ms/,
    key: 'first call',
    before: 'COORD_CONNECTION_LOSS',
    after: 'ok',
    scenariosMax: 3,
    reason: 'the first call after a stall is not written into an expired session',
  },
]
