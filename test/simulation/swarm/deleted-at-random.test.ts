/**
 * Deletes the nodes and parent nodes of locks, leases and terms at random, while members are partitioned, rejoin and
 * lose their sessions. Once all members have the same log, the number of holders must be within the limit.
 */
import assert from 'node:assert/strict'
import { setMaxListeners } from 'node:events'
import type { Client } from '../../../lib/coord/client.ts'
import type { Held, Lock } from '../../../lib/recipes/index.ts'
import type { SubmittedTask } from '../../../lib/recipes/workers/workers.ts'
import { Random } from '../../../lib/testing/random.ts'
import { createTestEnsemble } from '../../behaviour/modes/mode.ts'
import { aborted, pathsBelow } from '../../behaviour/recipes/fixture.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { isExpected } from './workload.ts'

const seeds = seedsToRun(2)
const steps = 40
const permits = { '/lock': 1, '/seats': 2, '/boss': 1 } as const

describe('locks, semaphores and leader elections under random node deletions', () => {
  for (const seed of seeds) {
    it(`never exceed their holder limit and can still be acquired (seed ${seed})`, async () => {
      const random = new Random(seed, 'deletions')
      await using ensemble = await createTestEnsemble({ size: 3, seed, networkDelayMs: { min: 0, max: 20 } })
      const { coords } = ensemble
      const handles: { readonly path: keyof typeof permits; readonly held: Held }[] = []
      const ending = new AbortController()
      const { signal } = ending
      setMaxListeners(0, signal)
      const use = async (path: keyof typeof permits, take: () => Promise<Lock>): Promise<void> => {
        while (!signal.aborted) {
          const held = await take()
          handles.push({ path, held })
          await Promise.race([ensemble.sleep(random.between(100, 3000)), aborted(held.signal), aborted(signal)])
          await held.release()
        }
      }
      const running = coords.flatMap((coord) => {
        coord.elect('/boss', { onElected: (held) => void handles.push({ path: '/boss', held }) })
        return [
          use('/lock', () => coord.lock('/lock', { signal })),
          use('/seats', () => coord.semaphore('/seats', 2).acquire({ signal })),
          use('/seats', () => coord.semaphore('/seats', 2).acquire({ signal })),
        ]
      })
      const settled = Promise.allSettled(running)
      const heldAt = (path: string): number => handles.filter((one) => one.path === path && one.held.held).length
      for (let step = 0; step < steps; step += 1) {
        const coord = random.pick(coords)
        const others = coords.filter((other) => other !== coord)
        const handle = random.pick(handles.filter(({ held }) => held.held))
        const folder = random.pick(['/lock', '/seats', '/seats/leases', '/seats/line', '/boss'])
        // The node may already be gone.
        const remove = (path: string): Promise<unknown> => coord.delete(path, { recursive: true }).catch(() => {})
        const fault = random.between(0, 9)
        let removal: Promise<unknown> | undefined
        if (fault < 4) removal = remove(handle?.held.path ?? folder)
        else if (fault < 7) removal = remove(folder)
        else if (fault < 9) ensemble.partition([coord], others)
        else ensemble.expireSession(coord)
        await ensemble.advance(random.between(1, 2000))
        ensemble.heal()
        // The other members' syncs do not wait for a deletion that is still in flight.
        if (removal !== undefined) await ensemble.until(removal)
        // Retry once, because the call fails if its session expires meanwhile.
        await ensemble.until(Promise.all(coords.map((one) => one.sync().catch(() => one.sync()))))
        // The replicas are equal now, but a watch event may still be queued behind earlier replies.
        await ensemble.advance(1)
        for (const [path, most] of Object.entries(permits))
          assert.ok(heldAt(path) <= most, `step ${step}: ${heldAt(path)} hold ${path}`)
      }
      await ensemble.advance(10_000)
      for (const path of Object.keys(permits)) {
        const count = handles.length
        await ensemble.advance(path === '/boss' ? 0 : 10_000)
        assert.ok(path === '/boss' ? heldAt(path) === 1 : handles.length > count, `nobody gets ${path} any more`)
      }
      ending.abort()
      await ensemble.until(settled)
    })
  }
})

/** The member orders, with each member first once. */
const rotations = [
  [0, 1, 2],
  [1, 2, 0],
  [2, 0, 1],
] as const

/** Picks paths below `/jobs` and `/tasks` to delete: a claim on an item, a task assignment, or a whole parent node. */
async function deletionsOf(client: Client<string>, random: Random): Promise<readonly string[]> {
  const childrenOf = (path: string) => pathsBelow(client, path)
  const claims = (await childrenOf('/jobs/taken')).map((path) => [path, `${path.replace('/taken/', '/items/')}/taken`])
  const assignments = (await Promise.all((await childrenOf('/tasks/inbox')).map(childrenOf))).flat()
  const folders = ['/jobs/taken', '/jobs/line', '/tasks/inbox', '/tasks/workers', '/tasks/masters']
  const kind = random.between(0, 9)
  if (kind < 6) return random.chance(0.7) ? (random.pick(claims) ?? []) : (random.pick(claims) ?? []).slice(0, 1)
  return [random.pick(kind < 8 ? assignments : folders)].filter((path) => path !== undefined)
}

describe('queues and task workers under random node deletions', () => {
  // Only about one seed in three lets a consumer finish an item that another one has already finished.
  for (const seed of seedsToRun(10)) {
    it(`complete all work, and never complete a queue item twice (seed ${seed})`, async () => {
      const random = new Random(seed, 'deletions')
      await using ensemble = await createTestEnsemble({ size: 3, seed, valueEncoding: 'utf8' })
      const { coords } = ensemble
      const doneItems: string[] = []
      const ending = new AbortController()
      const { signal } = ending
      setMaxListeners(0, signal)
      const consume = async (coord: (typeof coords)[number]): Promise<void> => {
        while (!signal.aborted) {
          try {
            const item = await coord.queue('/jobs').take({ signal })
            const { value } = item
            // Ignore the item's signal, as most consumers do.
            await ensemble.sleep(random.pick([0, 10, 200, 800]))
            await item.done()
            doneItems.push(value)
          } catch (error) {
            if (!isExpected(error)) throw error
          }
        }
      }
      const consuming = Promise.all([...coords, ...coords].map(consume))
      const workers = await ensemble.until(
        Promise.all(coords.map((coord) => coord.workers('/tasks').work(() => ensemble.sleep(200), { capacity: 2 }))),
      )
      const tasks: SubmittedTask[] = []
      let items = 0
      for (let step = 0; step < steps / 2; step += 1) {
        const [slow, ...others] = random.pick(rotations).map((index) => coords[index]) as [...typeof coords]
        for (let count = 0; count < 3; count += 1) {
          items += 1
          await ensemble.until(others[0].queue('/jobs').put(`${items}`))
          tasks.push(await ensemble.until(others[0].workers('/tasks').submit('task')))
        }
        // Delay one process's view of the deletions and of the resulting reassignments.
        for (const other of others) ensemble.delay(other, slow, random.pick([0, 300, 900]))
        await ensemble.advance(random.between(1, 300))
        for (const path of await ensemble.until(deletionsOf(others[0], random)))
          void others[0].delete(path, { recursive: true }).catch(() => {})
        await ensemble.advance(random.between(1, 1000))
        ensemble.heal()
      }
      await ensemble.until(Promise.all(tasks.map((task) => task.finished())))
      while (new Set(doneItems).size < items) await ensemble.advance(1000)
      assert.equal(doneItems.length, items, 'an item was done twice')
      ending.abort()
      await ensemble.until(consuming)
      await ensemble.until(Promise.all(workers.map((worker) => worker.close())))
    })
  }
})
