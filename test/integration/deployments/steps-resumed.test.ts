/** Random workflows that an earlier release has suspended, resumed from its store by the current sources. */
import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as yieldTurn } from 'node:timers/promises'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { followPlan, type Plan, planOf, queues } from '../../behaviour/steps/step-plans.ts'
import { type Release, released, releasesSince } from '../../released/build.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { until } from '../../support/until.ts'

const current: Release = { FileStorage, joinEnsemble }

/** Runs a plan up to its first waits on `first`, and the rest on the current sources. */
async function resume(first: Release, plan: Plan): Promise<unknown> {
  const folder = await mkdtemp(join(tmpdir(), 'steps-resumed-'))
  const effects: string[] = []
  const events: ((coord: Coord) => Promise<unknown>)[] = []
  const start = async (release: Release, sendsEvents: boolean): Promise<Coord> => {
    const storage = new release.FileStorage(folder)
    const coord = await release.joinEnsemble({ storage, valueEncoding: 'json', sessionTimeoutMs: 60_000 })
    for (const send of events) await send(coord)
    for (const queue of queues) {
      const gate = (name: string, run: JobRun): Promise<unknown> => {
        const send = (through: Coord): Promise<unknown> => through.jobs(queue).job(run.id).send(name, 1)
        if (sendsEvents) void run.step(`${name} send`, () => send(coord))
        else events.push(send)
        return run.waitFor(name)
      }
      const world = { coord, effects, gate, delay: yieldTurn }
      const worker = await coord.jobs(queue).work((value, run) => followPlan(world, queue, value as Plan, run))
      worker.on('failed', () => {})
    }
    return coord
  }
  try {
    const old = await start(first, false)
    await old.jobs('flows').submit(plan, { id: 'x' })
    await until('the job waits', async () => events.length > 0 && (await old.jobs('flows').counts()).running === 0)
    await old.close({ timeoutMs: 60_000 })
    await using coord = await start(current, true)
    return [await coord.jobs('flows').job('x').result(), effects.sort()]
  } finally {
    await rm(folder, { recursive: true })
  }
}

describe('a random workflow that a release has suspended', () => {
  for (const seed of seedsToRun(5))
    it(`resumes with the same result and side effects (seed ${seed})`, async () => {
      const parts: Plan[] = [planOf(new Random(seed, 'steps'), 's', 4, false), { kind: 'event', name: 'end', ms: 0 }]
      const plan: Plan = { kind: 'series', name: 'all', parts }
      const expected = await resume(current, plan)
      // 0.3.0 starts no step after a failure, so a nested step beside it hangs, and the job is never suspended.
      const canHang = ['"nested"', '"flaky"'].every((kind) => JSON.stringify(plan).includes(kind))
      for (const release of releasesSince(canHang ? '0.4.0' : '0.3.0'))
        assert.deepEqual(await resume(await released(release), plan), expected, release)
    })
})
