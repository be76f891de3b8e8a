/** Three processes compete for locks, semaphores and jobs. */
import type { Client, Lock } from '../../../lib/index.ts'
import { deploy, makeLeader } from '../disruptions.ts'
import { resultOf, type Scenario } from '../scenario.ts'

const lease = (client: Client, path: string, permits: number) => client.semaphore(path, permits).acquire()

/** The resources that each task acquires together. */
const requests: Record<string, (client: Client, task: number) => Promise<Lock>[]> = {
  'two locks': (client) => [client.lock('/a'), client.lock('/b')],
  'two leases of one semaphore': (client) => [lease(client, '/a', 3), lease(client, '/a', 3)],
  'two small semaphores': (client) => [lease(client, '/a', 2), lease(client, '/b', 1)],
  'a small semaphore and a lock': (client) => [lease(client, '/a', 1), client.lock('/b')],
  'a lock and a small semaphore': (client) => [client.lock('/b'), lease(client, '/a', 1)],
  'two roomy semaphores': (client) => [lease(client, '/a', 100), lease(client, '/b', 100)],
  'a roomy semaphore and its own lock': (client, task) => [lease(client, '/a', 100), client.lock(`/b/${task}`)],
}

/** Request handlers shed load with `tryAcquire`, while a distant process waits for the same semaphore. */
const polling: Scenario = {
  name: 'a distant waiter among forty callers of tryAcquire',
  async run(api, { seed }) {
    const networkDelayMs = { min: 0.5, max: 2 }
    await using ensemble = await api.createTestEnsemble({ size: 3, seed, durable: true, networkDelayMs, syncMs: 5 })
    const [far, follower, leader] = ensemble.coords
    await makeLeader(ensemble, leader)
    for (const near of [follower, leader]) {
      ensemble.delay(near, far, 35)
      ensemble.delay(far, near, 35)
    }
    const stop = new AbortController()
    const pollers = Array.from({ length: 40 }, async (_, index) => {
      while (!stop.signal.aborted) {
        await ensemble.sleep(1 + index / 4)
        const held = await (index % 2 ? follower : leader).semaphore('/a', 3).tryAcquire()
        if (held !== undefined) await ensemble.sleep(2).then(() => held.release())
      }
    })
    const wait = async () => (await far.semaphore('/a', 3).acquire({ timeoutMs: 700 })).release()
    let isStarved = false
    for (let round = 0; round < 6 && !isStarved; round += 1) {
      await ensemble.advance(60)
      isStarved = !(await ensemble.until(resultOf(wait))).startsWith('ok')
    }
    stop.abort()
    await ensemble.until(Promise.all(pollers))
    return { costs: { 'starved waiter': isStarved } }
  },
}

const besideCrash: Scenario = {
  name: 'a lease beside a lock while another process crashes',
  async run(api, { seed }) {
    await using ensemble = await api.createTestEnsemble({ size: 3, seed, durable: true, networkDelayMs: 1, syncMs: 5 })
    const [crashing, healthy, leader] = ensemble.coords
    await makeLeader(ensemble, leader)
    const take = (client: Client, order: string) => Promise.all([client.lock(`/${order}`), lease(client, '/api', 10)])
    for (const held of await ensemble.until(take(healthy, 'first'))) await ensemble.until(held.release())
    take(crashing, 'a').catch(() => {})
    await ensemble.advance(3)
    ensemble.crash(crashing)
    await ensemble.advance(100)
    const began = ensemble.now
    await ensemble.until(take(healthy, 'b'))
    return { costs: { 'waited for the crashed process': ensemble.now - began > 1000 } }
  },
}

/** The worker that gets the first job of a quiet queue has lost its database. */
const besideBrokenWorker: Scenario = {
  name: 'a retry beside a broken worker',
  async run(api, { seed }) {
    await using ensemble = await api.createTestEnsemble({ size: 3, seed, valueEncoding: 'json' })
    let broken: Client | undefined
    for (const coord of ensemble.coords) {
      const send = (): void => {
        broken ??= coord
        if (broken === coord) throw new Error('no database')
      }
      const worker = await ensemble.until(coord.jobs('mails').work(send, { attempts: 3 }))
      worker.on('failed', () => {})
    }
    const job = await ensemble.until(ensemble.coords[0].jobs('mails').submit(1))
    return { costs: { 'dead letter': !(await ensemble.until(resultOf(() => job.result()))).startsWith('ok') } }
  },
}

export function* scenarios(): Iterable<Scenario> {
  yield* [polling, besideCrash, besideBrokenWorker]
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
