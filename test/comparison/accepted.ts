/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

export const accepted: readonly Accepted[] = [
  {
    scenario: /^deploys \| a broken worker of partitions/,
    key: 'running partitions',
    before: [0, 3],
    after: [9, 9],
    scenariosMax: 2,
    reason: 'A broken worker fails only its share of the partitions.',
  },
  {
    scenario: /^deploys \| an edited schedule \| 1 min late/,
    key: 'runs',
    before: [0, 0],
    after: [1, 1],
    scenariosMax: 2,
    reason: 'An edit keeps a firing that both definitions have, while it is on time.',
  },
  {
    scenario: /^deploys \| changed attempts \| in a step, from 6 to 2$/,
    key: 'job',
    before: 'COORD_JOB_FAILED',
    after: 'ok',
    scenariosMax: 1,
    reason: 'A job can catch the failure of a step that has exceeded the lowered attempts of its worker.',
  },
  {
    scenario: /^deploys \| closing during a retry \| in memory, after (0|500) ms$/,
    key: 'steps',
    before: 'book',
    after: 'book,book,mail',
    scenariosMax: 2,
    reason: 'The only in-memory member runs a retry that is due within a second, because the job would be lost.',
  },
  {
    scenario: /^deploys \| canStop beside a stalled store/,
    key: 'another voter',
    before: 'true',
    after: 'false',
    scenariosMax: 2,
    reason: 'Writes would stop without that voter.',
  },
]
