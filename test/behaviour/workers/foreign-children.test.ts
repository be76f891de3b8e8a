/** Another program creates a node below a task. Only the child `assigned` shows that the task has had a worker. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../modes/mode.ts'

describe('a foreign child of a task', () => {
  it('keeps no task from starting', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [coord] = ensemble.coords
    const pool = coord.workers('/resize')
    const { id } = await ensemble.until(pool.submit('annotated'))
    await ensemble.until(pool.submit('other'))
    await ensemble.until(coord.create(`/resize/tasks/${id}/note`))
    const started: unknown[] = []
    await ensemble.until(pool.work((value) => void started.push(value), { capacity: 2 }))
    await ensemble.advance(1000)
    assert.deepEqual(started.map(String).sort(), ['annotated', 'other'])
  })

  it('does not interrupt the run when it is deleted', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [coord] = ensemble.coords
    const pool = coord.workers('/resize')
    const signals: AbortSignal[] = []
    await ensemble.until(
      pool.work((_, { signal }) => {
        signals.push(signal)
        return ensemble.sleep(3000)
      }),
    )
    const { id } = await ensemble.until(pool.submit('annotated'))
    await ensemble.advance(100)
    await ensemble.until(coord.create(`/resize/tasks/${id}/note`).then((path) => coord.delete(path)))
    await ensemble.advance(1000)
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [false],
    )
    await ensemble.advance(3000)
  })
})
