/** Durable steps of this release on an ensemble that is still at the feature level of release 0.3.0. */
import assert from 'node:assert/strict'
import { connect } from '../../../adapters/clients/client.ts'
import { featureLevels } from '../../../lib/core/zab/features.ts'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { releasedWithClients } from '../../released/build.ts'

const options = { valueEncoding: 'json', sessionTimeoutMs: 60_000 } as const

describe('a workflow on a member of release 0.3.0', () => {
  it('counts attempts per step, compensates, loops, receives events and replaces itself', async () => {
    const old = await releasedWithClients('0.3.0')
    await using coord = await old.joinEnsemble(options)
    await using server = await old.serveClients(coord, { port: 0 })
    await using client = await connect([server.address], options)
    const [orders, parcels] = [client.jobs('orders'), client.jobs('parcels')]
    const executed: string[] = []
    const fulfil = async (round: unknown, run: JobRun): Promise<unknown> => {
      if (round === 2) return 'renewed'
      const ship = (): never => {
        executed.push('ship')
        run.retryInMs = 10
        throw Object.assign(new Error('no courier'), { code: 'no_courier' })
      }
      const shipped = run.step('ship', ship, { attempts: 3 }).catch((error) => error.cause.code)
      const outcomes = [await run.waitFor('approval', { timeoutMs: 3_600_000 }), await shipped]
      for (let index = 0; index < 6; index += 1) {
        await run.sleep(`pause ${index}`, 1)
        outcomes.push(await run.child(`parcel ${index}`, parcels, index))
      }
      await run.step('refund', () => executed.push(outcomes.join()))
      return run.step('renew', async ({ signal }) => {
        await orders.submit(2, { id: run.id, replace: true, signal })
      })
    }
    await using _parcels = await parcels.work((value) => value)
    const job = await orders.submit(1, { id: 'order' })
    assert.equal(await job.send('approval'), true)
    await using worker = await orders.work(fulfil)
    worker.on('failed', () => {})

    assert.equal(await job.result(), 'renewed')
    assert.deepEqual(executed, ['ship', 'ship', 'ship', 'true,no_courier,0,1,2,3,4,5'])
    assert.equal(client.recipeContext().session.level, featureLevels['0.3.0'])
  })
})
