/** The rows for calls that wait for a disk or for the application's database. */
import type { Client } from '../../lib/index.ts'
import type { Entities, WaitOptions } from '../../lib/recipes/index.ts'
import type { Scenario, Scene } from './scenario.ts'

const value = 'x'.repeat(8000)
const common = { limitMs: 500, warmUp: 7 }

/** A write has no `timeoutMs`, so a timeout becomes a signal. */
function signalOf({ fleet }: Scene, { signal, timeoutMs }: WaitOptions): AbortSignal | undefined {
  if (timeoutMs === undefined) return signal
  const abort = new AbortController()
  fleet.world.scheduler.schedule(timeoutMs, () => abort.abort())
  return abort.signal
}

export const writeScenarios: Readonly<Record<string, Scenario>> = {
  setData: {
    ...common,
    input: 'values of 8 KB, disks of 1 MB per second',
    async prepare(scene) {
      const path = await scene.other.create('/value-', undefined, { mode: 'persistent-sequential' })
      scene.limitDisks(1000)
      return (client, limits) => client.setData(path, value, { signal: signalOf(scene, limits) })
    },
  },
  entities: {
    ...common,
    input: '`route` and `use` of new keys, from a database that needs 8 ms for each',
    async prepare({ clients, sleep }) {
      let loaded = Promise.resolve()
      const load = (): Promise<void> => {
        loaded = loaded.then(() => sleep(8))
        return loaded
      }
      const start = (client: Client<unknown>, index: number): Promise<Entities<void>> =>
        client.entities('/rooms', { address: `${index}`, load, unload: () => {} })
      const all = await Promise.all(clients.map(start))
      const at = (index: number): Entities<void> => all[index] as Entities<void>
      // The partitions spread over the processes meanwhile.
      await sleep(3000)
      let count = 0
      return (client, limits) => {
        const key = `${++count}`
        const useAt = (index: number): Promise<void> => at(index).use(key, () => {}, limits)
        const own = clients.indexOf(client)
        return at(own).route(
          key,
          () => useAt(own),
          ({ address }) => sleep(1).then(() => useAt(Number(address))),
          limits,
        )
      }
    },
  },
}
