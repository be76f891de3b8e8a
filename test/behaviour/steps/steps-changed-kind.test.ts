/** A deploy changes the kind of a durable call, and keeps its name. */
import assert from 'node:assert/strict'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { testWith } from '../../support/with-fixture.ts'

const test = testWith(() => createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' }), 'coords')

const calls: Record<string, (run: JobRun) => Promise<unknown>> = {
  step: (run) => run.step('review', () => 'reviewed'),
  sleep: (run) => run.sleep('review', 5000),
  wait: (run) => run.waitFor('review', { timeoutMs: 5000 }),
}

describe('a durable call whose kind has changed', () => {
  for (const [before, oldCall] of Object.entries(calls))
    for (const [after, newCall] of Object.entries(calls).filter(([kind]) => kind !== before))
      for (const ranMs of [1000, 7000])
        test(`runs as a ${after} although it was a ${before} for ${ranMs} ms`, async (ensemble) => {
          const posts = ensemble.coords[0].jobs('posts')
          const old = await ensemble.until(posts.work((_, run) => Promise.all([oldCall(run), run.waitFor('deployed')])))
          const job = await ensemble.until(posts.submit(1))
          await ensemble.advance(ranMs)
          await ensemble.until(old.close())
          await ensemble.until(job.send('deployed'))
          const deployedAt = ensemble.now
          await ensemble.until(posts.work((_, run) => newCall(run)))
          const result = await ensemble.until(job.result(), 60_000)
          if (after === 'step') assert.equal(result, 'reviewed')
          else assert.ok(ensemble.now - deployedAt >= 5000, 'the new call was cut short')
        })
})
