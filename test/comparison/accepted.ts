/** The outcomes that may differ from the previous release. Empty this list after each release. */
import type { Accepted } from './differences.ts'

export const accepted: readonly Accepted[] = [
  {
    scenario: /^shutdowns \| .* \| (\.then|await|wrapped await) \|/,
    key: 'works on without its lock',
    before: true,
    after: false,
    scenariosMax: 63,
    reason: 'A client keeps its locks until the run that has closed it returns.',
  },
  {
    scenario: /^shutdowns \| .* \| (\.then|await) \| .* \| exits \| quorum$/,
    key: 'lock passes on',
    before: [1300, 3000],
    // The 10 s of a session count from its last heartbeat, which precedes the exit.
    after: [8000, 15_000],
    scenariosMax: 50,
    reason: "After an exit inside that run, the locks wait for the session's end. Releasing them allowed two writers.",
  },
  {
    scenario: /^calls \| .* \| (long outage|cut off) \| before$/,
    key: 'Counter.add',
    before: 'COORD_NO_QUORUM',
    after: 'COORD_CONNECTION_LOSS',
    scenariosMax: 3,
    reason: 'An add no longer starts with a read, so its write is in flight when the outage begins.',
  },
  {
    scenario: /^calls \| embedded \| lost session \| before$/,
    key: 'Counter.add',
    before: 'ok',
    after: 'COORD_CONNECTION_LOSS',
    scenariosMax: 1,
    reason: 'The next session can repeat a read, but not an add that is in flight.',
  },
  {
    scenario: /^pipelines \| optional submits/,
    key: 'unfinished',
    before: [20, 20],
    after: [0, 0],
    scenariosMax: 1,
    reason: 'A run stops waiting for a queue whose room other producers take.',
  },
  {
    scenario: /^pipelines \| seed 120 \|/,
    key: 'rejected unrelated writes',
    before: [0, 0],
    after: [1, 2],
    scenariosMax: 2,
    reason: "A task's submit resolves one microtask later, which changes this producer's race for the last room.",
  },
]
