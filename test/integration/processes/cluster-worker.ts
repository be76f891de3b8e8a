/** Three `node:cluster` workers that each run a member, either on a dedicated port or on their shared web server. */
import cluster from 'node:cluster'
import { createServer } from 'node:http'
import { CoordError, joinEnsemble } from 'embedded-coord'
import { webSocketTransport } from 'embedded-coord/adapters/transport-websocket'

const [place = '', port = ''] = process.argv.slice(2)

if (cluster.isPrimary) {
  for (let count = 0; count < 3; count++) cluster.fork()
  cluster.on('message', (_worker, message) => process.send?.(message))
  process.once('SIGTERM', () => {
    for (const worker of Object.values(cluster.workers ?? {})) worker?.process.kill('SIGKILL')
    process.disconnect()
  })
} else {
  const server = createServer((_request, response) => response.end('app'))
  if (place === 'shared') server.listen(Number(port), '127.0.0.1')
  const address = `ws://127.0.0.1:${port}`
  const listen = place === 'shared' ? { server } : { port: Number(port) }
  try {
    // The default `takenWaitMs` waits for a supervisor's previous process to exit, but there is no such process here.
    const transport = webSocketTransport({ listen, advertise: address, takenWaitMs: 1000 })
    const coord = await joinEnsemble({
      transport,
      storage: 'memory',
      peers: [address],
      secret: 'a secret that is only for this test',
    })
    coord.singleton('mailer', () => process.send?.('runs'))
  } catch (error) {
    process.send?.(error instanceof CoordError ? `${error.code}: ${error.message}` : String(error))
  }
}
