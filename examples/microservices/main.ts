/** Starts the service that NAME selects. Its member accepts WebSocket connections on the service's own HTTP port. */
import { joinEnsemble } from 'embedded-coord'
import type { Registration } from 'embedded-coord/recipes'
import { closeServer, jsonServer, type Routes } from '../fleet/json-server.ts'
import { billing } from './billing.ts'
import { gateway } from './gateway.ts'
import { orders } from './orders.ts'

const { NAME: name, PORT: port, PEERS: peers, COORD_SECRET: secret, COORD_DIR: storage } = process.env
if ((name !== 'gateway' && name !== 'orders' && name !== 'billing') || !port || !peers || !secret || !storage)
  throw new Error('set NAME (gateway, orders or billing), PORT, PEERS, COORD_SECRET and COORD_DIR')

let routes: Routes | undefined
const server = jsonServer(() => routes).listen(Number(port), '127.0.0.1')
const coord = await joinEnsemble({
  name,
  listen: { server },
  peers: peers.split(','),
  secret,
  storage,
  sessionTimeoutMs: 3000, // shortens the first start and a failover. Keep the default of 10 s in production
  valueEncoding: 'json',
})

let registration: Registration | undefined

async function shutDown(): Promise<void> {
  // Keep serving until the callers know. Limit the waits, because there is no quorum if all services stop together.
  await registration?.drain({ graceMs: 500, timeoutMs: 1000 })
  await closeServer(server)
  await coord.close({ timeoutMs: 500 })
  server.closeAllConnections()
}

let isStopping = false // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM'])
  process.on(signal, () => {
    if (!isStopping) void shutDown()
    isStopping = true
  })

routes = {
  ...(await { gateway, orders, billing }[name](coord)),
  'GET /member': async () => [200, { role: coord.member.role, address: coord.member.address }],
}
// Register only once the routes exist.
if (name === 'orders') registration = await coord.services.register(name, { url: `http://127.0.0.1:${port}` })
