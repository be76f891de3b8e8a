/** Submitted tasks are retried like jobs, and a failed task does not keep its id. */
import assert from 'node:assert/strict'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const test = testWith(() => createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json', networkDelayMs: 1 }))

describe('a task that has failed permanently', () => {
  for (const moment of ['after finished()', 'in the listener of failed'])
    test(`runs with the new value if its id is submitted ${moment}`, async (ensemble) => {
      const tasks = ensemble.coords[0].workers<string>('/resize', { attempts: 2 })
      const runs: string[] = []
      const worker = await ensemble.until(
        tasks.work((file, { attempt }) => {
          runs.push(`${file} ${attempt}`)
          assert.equal(file, 'cat.png')
        }),
      )
      const submit = (file: string) => tasks.submit(file, { id: 'avatar' })
      const reported = new Promise((resolve) =>
        worker.on('failed', (_error, _id, _failures, isPermanent) => isPermanent && resolve('failed')),
      )
      const first = await ensemble.until(submit('cat.pgn'))
      const failed = moment === 'after finished()' ? first.finished() : reported
      const second = await ensemble.until(failed.then(() => submit('cat.png')))
      assert.equal(await ensemble.until(second.finished()), 'done')
      assert.deepEqual(runs, ['cat.pgn 1', 'cat.pgn 2', 'cat.png 1'])
    })

  test("can be submitted again as soon as the master has reported its worker's crash", async (ensemble) => {
    const tasksOf = (index: 0 | 1) => ensemble.coords[index].workers<string>('/resize', { attempts: 1 })
    const [tasks, doomed] = [tasksOf(0), tasksOf(1)]
    const master = await ensemble.until(tasks.work(() => new Promise(() => {})))
    await ensemble.until(tasks.submit('keeps the master busy'))
    await ensemble.until(doomed.work(() => new Promise(() => {})))
    await ensemble.until(tasks.submit('huge.png', { id: 'avatar' }))
    await ensemble.advance(1000)
    ensemble.crash(ensemble.coords[1])
    const reported = new Promise((resolve) => master.once('failed', resolve))
    await ensemble.until(
      reported.then(() => tasks.submit('small.png', { id: 'avatar' })),
      60_000,
    )
    await ensemble.advance(1000)
    const { tasks: all } = await ensemble.until(tasks.status())
    assert.equal(all.find(({ id }) => id === 'k-avatar')?.state, 'waiting')
  })
})
