/**
 * A web application whose member shares its HTTP server. Each request writes a node. The first argument determines
 * whether the server or the coord closes first on SIGTERM. Before exiting, the process reports the ids of the requests
 * that it received.
 */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { CoordError, joinEnsemble } from 'embedded-coord'

const [order = '', port = '', ports = ''] = process.argv.slice(2)

const received: unknown[] = []
const server = createServer((request, response) => {
  received.push(request.headers['request-id'])
  coord.create('/orders/o-', undefined, { mode: 'persistent-sequential', parents: true }).then(
    (path) => response.end(path),
    (error: unknown) => {
      // The write was not applied, so the request can be retried on another process.
      const isRefused = error instanceof CoordError && error.code === 'COORD_CLOSED'
      response.writeHead(isRefused ? 503 : 500).end(String(error))
    },
  )
})
const coord = await joinEnsemble({
  name: `app-${port}`,
  listen: { server },
  storage: 'memory',
  peers: ports.split(',').map((each) => `ws://127.0.0.1:${each}`),
  secret: 'a secret that is only for this test',
  waitFor: 'start',
})
process.once('SIGTERM', () => void stop())
server.listen(Number(port), '127.0.0.1')
await coord.ready()
process.send?.('ready')

async function stop(): Promise<void> {
  if (order === 'coord-first') await coord.close()
  const closed = once(server, 'close')
  server.close()
  await closed
  await coord.close()
  process.send?.(received, () => process.disconnect())
}
