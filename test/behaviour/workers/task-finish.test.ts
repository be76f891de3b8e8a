import assert from 'node:assert/strict'
import type { RecipeSession } from '../../../lib/api/recipe-context.ts'
import { CoordError } from '../../../lib/base/errors.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('a finished task', () => {
  it('is deleted even if reads fail temporarily during an outage', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const workers = ensemble.coords[0].workers('/tasks')
    let runs = 0
    let failures = 0
    await ensemble.until(
      workers.work(async (_value, run) => {
        runs += 1
        await run.report('half')
        const { session } = run as unknown as { readonly session: RecipeSession }
        const exists = session.exists.bind(session)
        session.exists = (path, options) => {
          if (failures === 2) return exists(path, options)
          failures += 1
          return Promise.reject(new CoordError('COORD_CONNECTION_LOSS'))
        }
      }),
    )
    await ensemble.until(workers.submit(1))
    await ensemble.advance(10_000)
    assert.deepEqual({ runs, failures }, { runs: 1, failures: 2 })
    assert.deepEqual((await ensemble.until(workers.status())).tasks, [])
  })
})
