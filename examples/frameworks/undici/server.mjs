import { once } from 'node:events'
import { createServer } from 'node:http'
import { join } from './join.mjs'

const coord = await join('auto')
const server = createServer((_request, response) => setTimeout(() => response.end(`hello from ${process.pid}`), 20))
await once(server.listen(0, '127.0.0.1'), 'listening')
const registration = await coord.services.register('web', { url: `http://127.0.0.1:${server.address().port}` })

async function shutDown() {
  await registration.drain({ graceMs: 1000, timeoutMs: 3000 })
  // Without this header, a busy keep-alive connection keeps the server open.
  server.prependListener('request', (_request, response) => response.setHeader('connection', 'close'))
  server.keepAliveTimeout = 1000 // closes the other connections soon after their last response
  await once(server.close(), 'close')
  await coord.close()
}
let stopping // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping ??= shutDown()))
