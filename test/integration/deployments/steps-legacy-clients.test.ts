/** Jobs with steps beside clients of release 0.2.0. */
import assert from 'node:assert/strict'
import { serveClients } from '../../../adapters/clients/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { releasedWithClients } from '../../released/build.ts'
import { until } from '../sockets/fixture.ts'

describe('compatibility of job steps with release 0.2.0', () => {
  it('a 0.2.0 client is never assigned a child job, and can cancel a child and retry its parent', async () => {
    const earlier = await releasedWithClients('0.2.0')
    await using coord = await joinEnsemble({ valueEncoding: 'json' })
    await using server = await serveClients(coord, { port: 0 })
    await using client = await earlier.connect(server.address, { valueEncoding: 'json' })
    const seen: unknown[] = []
    await client.jobs('parcels').work((value) => seen.push(value))
    let charges = 0
    const worker = await coord.jobs('orders').work(async (_, run) => {
      await run.step('charge', () => ++charges)
      await run.child('ship', coord.jobs('parcels'), 'child')
    })
    worker.on('failed', () => {})
    const order = await client.jobs('orders').submit(1, { id: 'x' })
    const childId = async (): Promise<string> => {
      await until('the child is submitted', async () => (await coord.jobs('parcels').counts()).waiting === 1)
      return (await coord.getChildren('/jobs/parcels/items')).children[0] as string
    }
    const child = client.jobs('parcels').job(await childId())
    await (await coord.jobs('parcels').submit('plain')).result()
    await child.cancel()
    await assert.rejects(order.result(), /cancelled, replaced or deleted/)
    await order.retry()
    await childId()
    await order.cancel()
    await until('the history is deleted', async () => !(await coord.exists('/jobs/orders/steps'))?.numChildren)
    assert.deepEqual([seen, charges], [['plain'], 1])
  })
})
