/** Durable steps need the job dispatcher, which the ZooKeeper protocol does not expose. */
import assert from 'node:assert/strict'
import { connectZooKeeper, serveZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import { joinEnsemble } from '../../../../lib/index.ts'

const unsupported = { code: 'COORD_UNIMPLEMENTED', message: /durable steps are not available on Apache ZooKeeper/ }

describe('durable steps over connectZooKeeper', () => {
  it('are rejected with COORD_UNIMPLEMENTED before any step runs or any child job is submitted', async () => {
    await using coord = await joinEnsemble()
    await using gateway = await serveZooKeeper(coord, { port: 0 })
    await using client = await connectZooKeeper(`127.0.0.1:${gateway.port}`, { valueEncoding: 'json' })
    const [orders, parcels] = [client.jobs('orders'), client.jobs('parcels')]
    const job = await orders.submit('value')
    await assert.rejects(job.send('approval'), unsupported)
    let charges = 0
    const worker = await orders.work(
      (_, run) => {
        assert.throws(() => run.sleep('nap', 1), unsupported)
        assert.throws(() => run.waitFor('approval'), unsupported)
        assert.throws(() => run.child('ship', parcels, 'book'), unsupported)
        return run.step('charge', () => ++charges)
      },
      { attempts: 1 },
    )
    const failure = new Promise((_, reject) => worker.on('failed', reject))
    await assert.rejects(failure, unsupported)
    await assert.rejects(job.result(), { code: 'COORD_JOB_FAILED', message: unsupported.message })
    assert.deepEqual([charges, (await parcels.counts()).waiting], [0, 0])
  })
})
