/** The overviews count the workers and instances that can take work, and not those that are only registered. */
import assert from 'node:assert/strict'
import { troublesOf } from '../../../adapters/operator/browser/troubles.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { advanceUntil } from '../../support/until.ts'

/** Lists the problems from one child item per recipe, so that only a member's counts can reveal them. */
const problemsOf = async (operator: Operator): Promise<string[]> =>
  troublesOf(await operator.work({ limit: 1 })).map(({ of, text }) => `${of} ${text}`)

describe('a shortage', () => {
  it('of instances is reported once the last one drains', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
    const [coord] = ensemble.coords
    const operator = new Operator(coord)
    const registering = [1, 2, 3].map((port) => coord.services.register('checkout', { address: '127.0.0.1', port }))
    for (const instance of await ensemble.until(Promise.all(registering))) {
      assert.deepEqual(await ensemble.until(problemsOf(operator)), [])
      await ensemble.until(instance.drain({ graceMs: 0 }))
    }
    assert.deepEqual(await ensemble.until(problemsOf(operator)), [
      '/services/checkout takes no requests: all instances are draining',
    ])
  })

  it("of a queue's workers is reported if all of them drain", async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const operator = new Operator(coord)
    await ensemble.until(coord.jobs('mails').work(() => {}))
    const [id] = (await ensemble.until(coord.getChildren('/jobs/mails/workers'))).children
    await ensemble.until(operator.workAction('/jobs/mails', 'drainWorker', { id }))
    await ensemble.until(coord.jobs('mails').submit('welcome'))
    assert.deepEqual(await ensemble.until(problemsOf(operator)), [
      'mails 1 job is waiting, but all workers are draining',
    ])
  })

  it("is reported after a partition's only worker has died, whose task then waits @slow", async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
    const [watcher, runner] = ensemble.coords
    const operator = new Operator(watcher)
    let hasStarted = false
    await ensemble.until(watcher.workers('/shards').partition({ europe: 1 }))
    await ensemble.until(runner.workers('/shards').work(() => new Promise(() => (hasStarted = true))))
    await advanceUntil(ensemble, () => hasStarted, 'the partition runs')
    ensemble.crash(runner)
    await ensemble.advance(60_000)
    const [shards] = (await ensemble.until(operator.work())).workers
    assert.deepEqual([shards?.waiting, shards?.running, shards?.tasks], [1, 0, []])
    assert.deepEqual(await ensemble.until(problemsOf(operator)), [
      '/shards 1 task is waiting, but there are no workers',
    ])
  })
})
