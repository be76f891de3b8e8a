/** A change with `asOf` applies to the targets that the operator has seen, and to no others. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { Operator } from '../../../lib/operator/index.ts'
import { Job } from '../../../lib/recipes/jobs/job.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

async function start() {
  const ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
  const [coord] = ensemble.coords
  const operator = new Operator(coord)
  return {
    coord,
    operator,
    run: <T>(script: () => Promise<T>): Promise<T> => ensemble.until(script()),
    now: () => ({ asOf: operator.overview().lastZxid }),
    /** Lets each job of the queue `mails` fail with its error. */
    async fail(errors: Readonly<Record<string, string>>): Promise<void> {
      const jobs = coord.jobs<string>('mails')
      const worker = await jobs.work((error) => Promise.reject(new Error(error)), { attempts: 1 })
      worker.on('failed', () => {})
      for (const [id, error] of Object.entries(errors))
        await (await jobs.submit(error, { id })).result().catch(() => {})
      await worker.close()
    },
    [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose](),
  }
}

const outdated = { code: 'COORD_BAD_VERSION', message: /has changed since it was shown/ }

describe('a change as of a zxid', () => {
  afterEach(() => mock.restoreAll())

  it('retries only the failed jobs with exactly the error, that match the search, and that were shown', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      await stage.fail({ north1: 'timeout', north2: 'timeout after the card was charged', south: 'timeout' })
      const shown = stage.now()
      await stage.fail({ north3: 'timeout' })
      await operator.retryJobs('mails', { exactError: 'Error: timeout', search: 'north', ...shown })
      assert.deepEqual(
        (await coord.jobs('mails').list('waiting')).map(({ id }) => id),
        ['north1'],
      )
    })
  })

  it('cancels a job, but neither its replacement nor an earlier dead letter with its id', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      const jobs = coord.jobs('mails')
      await stage.fail({ ann: 'declined' })
      await jobs.submit('january', { id: 'ann' })
      const shown = stage.now()
      await jobs.submit('february', { id: 'ann', replace: true })
      await assert.rejects(operator.jobAction('mails', 'cancel', { id: 'ann', ...shown }), outdated)
      assert.match(
        (await operator.jobAction('mails', 'retry', { id: 'ann', ...shown })).message,
        /when that job has ended/,
      )
      await operator.jobAction('mails', 'cancel', { id: 'ann', ...stage.now() })
      assert.deepEqual(await jobs.counts(), { waiting: 0, running: 0, failed: 1 })
    })
  })

  it('does not retry a job that fails with the same id between the check and the write', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      await stage.fail({ ann: 'declined' })
      const retrying = mock.method(Job.prototype, 'tryRetry', async function (this: Job) {
        retrying.mock.restore()
        await stage.fail({ ann: 'charged twice' })
        return this.tryRetry()
      })
      const { message } = await operator.jobAction('mails', 'retry', { id: 'ann', ...stage.now() })
      assert.match(message, /changed during the retry/)
      assert.deepEqual(await coord.jobs('mails').counts(), { waiting: 0, running: 0, failed: 2 })
    })
  })

  it('reverts an older change and rolls back, unless the application has written since', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      const limit = await coord.cache('/limit')
      for (const value of [1, 2, 3]) await limit.set(value)
      const changes = [
        (asOf: object) => operator.revert('/limit', { number: 2, ...asOf }),
        (asOf: object) => operator.workAction('/limit', 'rollBack', { id: '1', ...asOf }),
      ]
      for (const change of changes) {
        const shown = stage.now()
        await coord.setData('/limit', 4)
        await assert.rejects(change(shown), outdated)
        assert.equal((await coord.getData('/limit')).data, 4)
        await change(stage.now())
        await coord.sync()
        assert.equal((await coord.getData('/limit')).data, 1)
      }
    })
  })

  it('does not write a node that was created again with the same version', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      await coord.create('/colour', 'red')
      const { asOf } = stage.now()
      await coord.delete('/colour')
      await coord.create('/colour', 'blue')
      await assert.rejects(operator.setData('/colour', Buffer.from('"green"'), 0, undefined, asOf), outdated)
    })
  })

  it('retries the failed tasks that were shown', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      const tasks = coord.workers('/exports', { attempts: 1 })
      const worker = await tasks.work(() => Promise.reject(new Error('no disk')))
      worker.on('failed', () => {})
      await (await tasks.submit('march')).finished()
      const shown = stage.now()
      await (await tasks.submit('april')).finished()
      await worker.close()
      assert.equal((await operator.workAction('/exports', 'retryTask', shown)).changed, 1)
      const [list] = (await operator.work()).workers
      assert.deepEqual([list?.waiting, list?.failed], [1, 1])
    })
  })
})
