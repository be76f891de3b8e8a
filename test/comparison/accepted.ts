/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

const rateLimitResults = {
  'RateLimit.use': 'ok',
  'RateLimit.tryTake': 'ok: true',
  'RateLimit.status': 'ok',
  'RateLimit.giveBack': 'ok: undefined',
  'RateLimit.reset': 'ok: undefined',
  'RateLimitAnswer.giveBack': 'ok: undefined',
}

export const accepted: readonly Accepted[] = [
  ...Object.entries(rateLimitResults).flatMap(([call, result]): Accepted[] => [
    {
      scenario: /^calls . remote . move after a crash/,
      key: call,
      before: 'COORD_NO_QUORUM',
      after: result,
      scenariosMax: 1,
      reason: 'a rate limit waits while its client reconnects',
    },
    {
      scenario: /^calls . remote . move after a close/,
      key: `${call}, ms until COORD_NO_QUORUM`,
      before: [0, 0],
      after: [1900, 2000],
      scenariosMax: 1,
      reason: "the closed member's HTTP server has no handler here, so the reconnect hangs, and the wait runs out",
    },
  ]),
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
  {
    scenario: /^recoveries .* session that opens after 1300 ms/,
    key: 'lost session',
    before: true,
    after: false,
    scenariosMax: 2,
    reason: 'a slowly opened session is renewed before its first lease ends',
  },
]
