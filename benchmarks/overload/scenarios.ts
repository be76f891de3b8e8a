/** The rows of the overload table. The gate runs each of them, so give every call that can wait a row. */
import type { WaitOptions } from '../../lib/api/waiting/wait-options.ts'
import type { Client } from '../../lib/index.ts'
import { queueScenarios } from './queue-scenarios.ts'
import type { Scenario } from './scenario.ts'
import { writeScenarios } from './write-scenarios.ts'

type Acquire = (client: Client<unknown>, limits: WaitOptions) => Promise<{ release(): Promise<void> }>

const holding =
  (holdMs: number, acquire: Acquire): Scenario['prepare'] =>
  ({ sleep }) =>
  async (client, limits) => {
    const held = await acquire(client, limits)
    // Neither promise ever rejects.
    void sleep(holdMs).then(() => held.release())
  }

const lock: Acquire = (client, limits) => client.lock('/l', limits)

const lease =
  (permits: number): Acquire =>
  (client, limits) =>
    client.semaphore('/s', permits).acquire(limits)

export const scenarios: Readonly<Record<string, Scenario>> = {
  ...writeScenarios,
  lock: { input: 'holds of 40 ms', prepare: holding(40, lock) },
  'lock-short': { input: 'holds of 2 ms', prepare: holding(2, lock), limitMs: 100 },
  'lock-slow-disk': {
    input: 'holds of 40 ms, syncs of 15 ms',
    prepare: holding(40, lock),
    limitMs: 400,
    fleet: { syncMs: 15 },
  },
  'lock-shared': {
    input: 'every second call is shared, holds of 40 ms',
    prepare(scene) {
      let count = 0
      return holding(40, (client, limits) => client.lock('/l', { ...limits, shared: ++count % 2 === 0 }))(scene)
    },
  },
  lockAll: {
    input: 'two locks, holds of 40 ms',
    prepare: holding(40, (client, limits) => client.lockAll(['/a', '/b'], limits)),
  },
  semaphore: { input: '2 permits, holds of 40 ms', prepare: holding(40, lease(2)) },
  'semaphore-wide': { input: '20 permits, holds of 150 ms', prepare: holding(150, lease(20)), saturating: 40 },
  runOnce: {
    input: 'the function fails after 40 ms, so each caller gets a turn',
    prepare:
      ({ sleep }) =>
      (client, limits) =>
        new Promise((resolve, reject) => {
          const fail = async (): Promise<never> => {
            resolve(undefined)
            await sleep(40)
            throw new Error('the migration has failed')
          }
          client.runOnce('migration', fail, limits).catch(reject)
        }),
  },
  ...queueScenarios,
}
