/** The deployments in which a generated pipeline can run, each with a budget of the given size. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../lib/index.ts'
import type { TestEnsemble } from '../../lib/testing/index.ts'
import { RemoteClients } from './remote-clients.ts'
import type { Api } from './scenario.ts'

export interface Site extends AsyncDisposable {
  readonly client: Client
  readonly clock: Pick<TestEnsemble, 'now' | 'sleep' | 'advance'> & { until<T>(promise: Promise<T>): Promise<T> }
  /** A pipeline has stalled if it finishes no new item for this long. */
  readonly patienceMs: number
}

const valueEncoding = 'json'

const siteOf = (ensemble: TestEnsemble, client: Client, timers?: RemoteClients): Site => ({
  client,
  clock: ensemble,
  patienceMs: 600_000,
  async [Symbol.asyncDispose]() {
    using _ = timers
    if (timers !== undefined) await ensemble.until(client.close())
    await ensemble[Symbol.asyncDispose]()
  },
})

export const sites = {
  async 'one member'(api, seed, memoryBudget) {
    const ensemble = await api.createTestEnsemble({ size: 1, seed, valueEncoding, memoryBudget })
    return siteOf(ensemble, ensemble.coords[0])
  },

  async 'three members'(api, seed, memoryBudget) {
    const ensemble = await api.createTestEnsemble({ size: 3, seed, valueEncoding, memoryBudget, networkDelayMs: 1 })
    return siteOf(ensemble, ensemble.coords.find(({ member }) => member.role !== 'leader') as Client)
  },

  async remote(api, seed, memoryBudget) {
    const ensemble = await api.createTestEnsemble({ size: 1, seed, valueEncoding, memoryBudget })
    const remote = new RemoteClients(api, ensemble)
    return siteOf(ensemble, await remote.connect(ensemble.coords[0]), remote)
  },

  /** The store reports a volume that holds two checkpoints and the log. The test ensemble provides only the clock. */
  async disk(api, seed, budget) {
    const ensemble = await api.createTestEnsemble({ size: 1, seed })
    const timers = new RemoteClients(api, ensemble)
    const measureSpace = async () => ({ freeBytes: 4 * budget, usedBytes: 0, logReserveBytes: 2 * budget })
    const storage = Object.assign(api.memoryStorage(), { measureSpace })
    return siteOf(ensemble, await ensemble.until(api.joinEnsemble({ name: 'a', storage, valueEncoding })), timers)
  },

  /** The client uses another coord's member. That takes real files and sockets, and therefore the real clock. */
  async share(api, _, memoryBudget) {
    const options = { share: mkdtempSync(join(tmpdir(), 'pipeline-')), valueEncoding, memoryBudget } as const
    const host = await api.joinEnsemble({ ...options, sessionTimeoutMs: 60_000 })
    const client = await api.joinEnsemble({ ...options, sessionTimeoutMs: 60_000 })
    return {
      client,
      clock: {
        get now() {
          return performance.now()
        },
        sleep: (ms) => sleep(ms),
        advance: (ms) => sleep(ms),
        until: (promise) => promise,
      },
      patienceMs: 90_000,
      async [Symbol.asyncDispose]() {
        await client.close()
        await host.close()
        rmSync(options.share, { recursive: true })
      },
    }
  },
} satisfies Record<string, (api: Api, seed: number, budget: number) => Promise<Site>>
