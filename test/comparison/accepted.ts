/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

export const accepted: readonly Accepted[] = [
  {
    scenario: /^deploys \| a new worker beside bad partitions \| (balanced|capacity)$/,
    key: 'shares',
    before: '0,3,3,2',
    after: '2,2,2,2',
    scenariosMax: 2,
    reason: 'Partitions that fail everywhere no longer push the working ones off a healthy worker.',
  },
]
