import { once } from 'node:events'
import { createServer } from 'node:net'
import { type Coord, type JoinOptions, joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { serveOperatorPage } from 'embedded-coord/adapters/operator'
import { serveZooKeeper } from 'embedded-coord/adapters/zookeeper'
import { connect } from 'embedded-coord/client'
import { connectZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { freePorts } from '../../support/free-ports.ts'

/** Rejects if the port is in use. */
async function bind(port: number): Promise<void> {
  const server = createServer().listen(port, '127.0.0.1')
  await once(server, 'listening')
  await once(server.close(), 'close')
}

describe('when close() resolves', () => {
  it('every served port is free, although clients were connected', async () => {
    const ports = (await freePorts(4)) as [number, number, number, number]
    const serve: JoinOptions['serve'] = (coord) =>
      Promise.all([
        serveClients(coord, { port: ports[0] }),
        serveZooKeeper(coord, { port: ports[1], admin: { port: ports[2] } }),
        serveOperatorPage(coord as Coord, { port: ports[3] }),
      ])
    const coord = await joinEnsemble({ serve })
    const clients = [await connect(`ws://127.0.0.1:${ports[0]}/coord`), await connectZooKeeper(`127.0.0.1:${ports[1]}`)]
    try {
      await coord.close()
      await Promise.all(ports.map(bind))
    } finally {
      await Promise.all(clients.map((client) => client.close({ timeoutMs: 0 })))
    }
  })
})
