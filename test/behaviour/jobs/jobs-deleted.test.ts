/** No job is lost while an operator deletes the queue's nodes, clocks jump, and notifications are delayed. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import type { Job } from '../../../lib/recipes/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { pathsBelow } from '../recipes/fixture.ts'

const seeds = 4
const steps = 15

/** Picks a random node of the queue to delete. Job nodes are excluded, because deleting a job cancels it. */
async function deletionOf(client: Client<unknown>, random: Random): Promise<string | undefined> {
  const childrenOf = (path: string) => pathsBelow(client, path)
  const inboxes = await childrenOf('/jobs/all/inbox')
  const assignments = (await Promise.all(inboxes.map(childrenOf))).flat()
  const runs = (await childrenOf('/jobs/all/items')).map((path) => `${path}/run`)
  const folders = ['inbox', 'workers', 'masters', 'ended', 'failed'].map((name) => `/jobs/all/${name}`)
  const kinds = [assignments, assignments, runs, inboxes, await childrenOf('/jobs/all/workers'), folders]
  return random.pick(random.pick(kinds))
}

describe('a job queue under random node deletions and clock jumps @slow', () => {
  for (let seed = 1; seed <= seeds; seed += 1) {
    it(`completes every job (seed ${seed})`, async () => {
      const random = new Random(seed, 'deletions')
      await using ensemble = await createTestEnsemble({ size: 3, seed, valueEncoding: 'json' })
      const { coords } = ensemble
      const done = new Set<string>()
      const work = async (value: string): Promise<void> => {
        await ensemble.sleep(random.pick([0, 50, 500]))
        if (random.chance(0.1)) throw new Error('it failed')
        done.add(value)
      }
      for (const coord of coords) {
        const worker = await ensemble.until(coord.jobs<string>('all').work(work, { capacity: 2 }))
        worker.on('failed', () => {})
      }
      const submitted: string[] = []
      for (let step = 0; step < steps; step += 1) {
        const slow = random.pick(coords)
        const others = coords.filter((coord) => coord !== slow) as [(typeof coords)[0]]
        const jobs: Promise<Job>[] = []
        for (let count = 0; count < 3; count += 1) {
          submitted.push(`${submitted.length}`)
          const options = { delayMs: random.pick([0, 0, 2_000]), group: random.pick(['a', 'b']) }
          jobs.push(others[0].jobs<string>('all').submit(submitted.at(-1) as string, options))
        }
        await ensemble.until(Promise.all(jobs))
        if (random.chance(0.2)) ensemble.jumpWallClock(random.pick(coords), random.pick([-3_600_000, 3_600_000]))
        for (const other of others) ensemble.delay(other, slow, random.pick([0, 300, 900]))
        await ensemble.advance(random.between(1, 300))
        const path = await ensemble.until(deletionOf(others[0], random))
        if (path !== undefined) void others[0].delete(path, { recursive: true }).catch(() => {})
        await ensemble.advance(random.between(1, 1_000))
        ensemble.heal()
      }
      const isOver = async (): Promise<boolean> => {
        const { waiting, running } = await ensemble.until(coords[0].jobs('all').counts())
        return waiting + running === 0
      }
      for (let waited = 0; waited < 600 && !(await isOver()); waited += 1) await ensemble.advance(1_000)
      assert.deepEqual(
        submitted.filter((value) => !done.has(value)),
        [],
      )
      assert.ok(await isOver())
    })
  }
})
