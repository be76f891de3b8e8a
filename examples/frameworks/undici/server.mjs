import { once } from 'node:events'
import { createServer } from 'node:http'
import { join } from './join.mjs'

const coord = await join('auto')
const server = createServer((_request, response) => setTimeout(() => response.end(`hello from ${process.pid}`), 20))
await once(server.listen(0, '127.0.0.1'), 'listening')
const registration = await coord.services.register('web', { url: `http://127.0.0.1:${server.address().port}` })

process.once('SIGTERM', async () => {
  await registration.drain({ graceMs: 1000, timeoutMs: 3000 })
  await once(server.close(), 'close')
  await coord.close()
})
