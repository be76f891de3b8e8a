/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

const wrongMtu = {
  scenario: /^hand-overs \| a wrong MTU on the leader$/,
  scenariosMax: 1,
  reason: 'A leader that keeps losing the link of a voter hands over.',
}

export const accepted: readonly Accepted[] = [
  { ...wrongMtu, key: "writer's lock is lost", before: true, after: false },
  { ...wrongMtu, key: 'large write', before: 'COORD_CONNECTION_LOSS', after: 'ok' },
  {
    scenario: /^recoveries \| a singleton outlasts its term by 60000 ms$/,
    key: 'COORD_WARN_STILL_RUNNING',
    before: false,
    after: true,
    scenariosMax: 1,
    reason: 'A function that outlasts its term by 30 s causes a warning.',
  },
]
