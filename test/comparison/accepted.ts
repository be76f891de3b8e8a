/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

export const accepted: readonly Accepted[] = [
  {
    scenario: /^recoveries \| a singleton outlasts its term by 60000 ms$/,
    key: 'COORD_WARN_STILL_RUNNING',
    before: false,
    after: true,
    scenariosMax: 1,
    reason: 'A function that outlasts its term by 30 s causes a warning.',
  },
]
