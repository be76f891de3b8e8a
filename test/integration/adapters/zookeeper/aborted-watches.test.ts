import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { connectZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import { until } from '../../../support/until.ts'
import { served } from './served.ts'

describe('a client of a ZooKeeper address', () => {
  it('removes the watch of a call that is aborted before its reply arrives', async () => {
    await using gateway = await served()
    const upstream = connect(gateway.port, '127.0.0.1')
    await using proxy = createServer((socket) => socket.pipe(upstream).pipe(socket)).listen(0, '127.0.0.1')
    await once(proxy, 'listening')
    await using client = await connectZooKeeper(`127.0.0.1:${(proxy.address() as AddressInfo).port}`)
    const controller = new AbortController()
    upstream.pause()
    const read = client.exists('/', { watch: () => {}, signal: controller.signal })
    await until('the watch', () => gateway.coord.hosting.watchCount === 1)
    controller.abort()
    await assert.rejects(read, { name: 'AbortError' })
    await sleep(20)
    upstream.resume()
    await client.sync()
    assert.equal(gateway.coord.hosting.watchCount, 0)
  })
})
