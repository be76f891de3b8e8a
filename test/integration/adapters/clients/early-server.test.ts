import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'

describe('serveClients when the application calls listen() afterwards', () => {
  it('serves clients that connect before the member has started', async () => {
    const server = createServer()
    await using coord = await joinEnsemble({
      listen: { server },
      storage: 'memory',
      secret: 'a secret that is only for this test',
      waitFor: 'start',
    })
    const serving = serveClients(coord, { server, authenticate: () => ({ root: '/', access: 'write' }) })
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    await serving
    const { port } = server.address() as AddressInfo
    await using client = await connect(`ws://127.0.0.1:${port}/coord`, { token: 'any' })
    const lock = await client.lock('/l')
    assert.equal(lock.held, true)
    await lock.release()
    server.close()
  })
})
