/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

export const accepted: readonly Accepted[] = [
  // The interleaving decides which worker lost its partitions.
  ...['0,3,3,2', '3,0,3,2', '3,3,0,2'].map((before) => ({
    scenario: /^deploys \| a new worker beside bad partitions \| (balanced|capacity)$/,
    key: 'shares',
    before,
    after: '2,2,2,2',
    scenariosMax: 2,
    reason: 'Partitions that fail everywhere no longer push the working ones off a healthy worker.',
  })),
  ...(
    [
      ['result', 'ok: undefined', 'COORD_BAD_ARGUMENTS'],
      ['after', 'a,2,b,4', 'a,3,b,3'],
      ['owner', 'a,2,b,4', 'a,3,b,3'],
    ] as const
  ).map(([key, before, after]) => ({
    scenario: /^access \| .* \| replaces the rollout$/,
    key,
    before,
    after,
    scenariosMax: 4,
    reason: 'A rollout of other keys no longer discards the open rollout.',
  })),
  {
    scenario: /^calls \| .* \| (late|90 % in, holding nothing)$/,
    key: 'RateLimit.take, ms until ok: undefined',
    before: [5000, 7500],
    after: [3000, 5500],
    scenariosMax: 4,
    reason: 'A waiting take() of a rate limit continues as soon as its client has reconnected.',
  },
]
