/** Three processes run tasks that each acquire several resources together. Nothing fails. */
import type { Client, Lock } from '../../../lib/index.ts'
import { deploy } from '../disruptions.ts'
import type { Scenario } from '../scenario.ts'

const lease = (client: Client, path: string, permits: number) => client.semaphore(path, permits).acquire()

const requests: Record<string, (client: Client, task: number) => Promise<Lock>[]> = {
  'two locks': (client) => [client.lock('/a'), client.lock('/b')],
  'two leases of one semaphore': (client) => [lease(client, '/a', 3), lease(client, '/a', 3)],
  'two small semaphores': (client) => [lease(client, '/a', 2), lease(client, '/b', 1)],
  'a small semaphore and a lock': (client) => [lease(client, '/a', 1), client.lock('/b')],
  'a lock and a small semaphore': (client) => [client.lock('/b'), lease(client, '/a', 1)],
  'two roomy semaphores': (client) => [lease(client, '/a', 100), lease(client, '/b', 100)],
  'a roomy semaphore and its own lock': (client, task) => [lease(client, '/a', 100), client.lock(`/b/${task}`)],
}

export function* scenarios(): Iterable<Scenario> {
  for (const mode of ['embedded', 'remote'] as const)
    for (const [title, request] of Object.entries(requests))
      yield {
        name: `${mode} | ${title}`,
        isSample: mode === 'remote',
        async run(api, { seed }) {
          await using deployment = await deploy(api, seed, mode)
          const { ensemble, client, peer, third } = deployment
          let [started, finished] = [0, 0]
          const runTask = async (caller: Client, afterMs: number): Promise<void> => {
            await ensemble.sleep(afterMs)
            const all = await Promise.all(request(caller, started++))
            await ensemble.sleep(10)
            await Promise.all(all.map((held) => held.release()))
            finished += 1
          }
          await ensemble.until(runTask(client, 0))
          for (let round = 0; round < 8; round += 1) {
            for (const [index, caller] of [client, peer, third, client, peer, third].entries())
              runTask(caller, (index * (round + seed)) % 8).catch(() => {})
            await ensemble.advance(1000)
          }
          const hasQueued = (await ensemble.until(peer.exists('/a/line'))) !== undefined
          return { violations: { deadlock: finished < started }, costs: { 'semaphore calls have queued': hasQueued } }
        },
      }
}
