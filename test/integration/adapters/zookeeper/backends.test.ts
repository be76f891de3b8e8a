/** Runs the backends for ZooKeeper's servers through our gateway. test/interop/zookeeper runs the same cases on ZooKeeper. */
import assert from 'node:assert/strict'
import { connectZooKeeper, serveZooKeeper, type ZooKeeperGateway } from '../../../../adapters/zookeeper/index.ts'
import { ignoring } from '../../../../lib/base/errors.ts'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import { jobsBackendCases } from '../../../behaviour/recipes/cases/jobs.ts'
import { limitBackendCases } from '../../../behaviour/recipes/cases/rate-limit.ts'
import { stagesOn } from '../../../interop/zookeeper/zookeeper-stage.ts'
import { until } from '../../sockets/fixture.ts'

describe('the backends of connectZooKeeper', () => {
  let coord: Coord<unknown>
  let gateway: ZooKeeperGateway
  const connect = () => connectZooKeeper(`127.0.0.1:${gateway.port}`, { valueEncoding: 'json' })

  before(async () => {
    coord = await joinEnsemble({ valueEncoding: 'json' })
    gateway = await serveZooKeeper(coord, { port: 0 })
  })

  after(async () => {
    await gateway.close()
    await coord.close()
  })

  const open = stagesOn(() => [gateway, gateway])
  jobsBackendCases(open)
  limitBackendCases(open)

  it('keep the dispatcher idle for as long as a worker is elected master', async () => {
    const mails = coord.jobs<number, boolean>('mails')
    const runs: number[] = []
    /** Returns whether the dispatcher has assigned the job, because only its assignments allow durable steps. */
    const ownWorker = await mails.work((value, run) => {
      runs.push(value)
      try {
        return run.step('probe', () => true)
      } catch {
        return false
      }
    })
    let count = 0
    const assigners = async () => {
      const submitted = await Promise.all(Array.from({ length: 10 }, () => mails.submit(count++)))
      return [...new Set(await Promise.all(submitted.map((job) => job.result())))]
    }
    assert.deepEqual(await assigners(), [true])
    await using client = await connect()
    const master = await client.jobs<number, boolean>('mails').work((value) => runs.push(value) < 0)
    await until('the worker is the master', () => master.isMaster)
    assert.deepEqual([await assigners(), ownWorker.isMaster], [[false], false])
    await master.close()
    assert.deepEqual(await assigners(), [true])
    assert.equal(runs.length, count)
  })

  it('retry a dead letter although the server deletes the empty container of the jobs meanwhile', async () => {
    await using client = await connect()
    const invoices = client.jobs('invoices')
    const worker = await invoices.work(() => assert.fail('no address'), { attempts: 1 })
    worker.on('failed', () => {})
    const job = await invoices.submit('March')
    await assert.rejects(job.result(), { code: 'COORD_JOB_FAILED' })
    await worker.close()
    const { session } = client.recipeContext()
    const { multi } = session
    session.multi = (async (...args: Parameters<typeof multi>) => {
      session.multi = multi
      await coord.delete('/jobs/invoices/items').catch(ignoring('COORD_NO_NODE'))
      return session.multi(...args)
    }) as typeof multi
    await job.retry()
    assert.deepEqual([session.multi === multi, (await job.status())?.state], [true, 'waiting'])
  })

  it('reject the features that need a state machine', async () => {
    await using client = await connect()
    const hooks = client.jobs<string, string>('hooks')
    const unavailable = { code: 'COORD_UNIMPLEMENTED', message: /is not available over ZooKeeper's protocol/ }
    for (const call of [
      () => hooks.submit('', { orderKey: 'ann' }),
      () => hooks.submit('', { failedKeptMs: 1000 }),
      () => hooks.groups(),
      () => hooks.setLimits({}),
      () => hooks.group('shop').pause(),
      () => hooks.group('shop').status(),
      () => hooks.job('ann').retry({ value: '' }),
    ])
      await assert.rejects(async () => call(), unavailable)
    const worker = await hooks.work((_, run) => run.retryAfter(1), { attempts: 1 })
    worker.on('failed', () => {})
    await assert.rejects((await hooks.submit('')).result(), { message: unavailable.message })
    await assert.rejects(hooks.job('ann').result(), { code: 'COORD_NO_NODE', message: /extendedTypesEnabled/ })
    const limit = client.rateLimit('api', { limit: 5, perMs: 1000 })
    await assert.rejects(limit.use('ann', { uses: 2 }), { code: 'COORD_UNIMPLEMENTED' })
  })
})
