/** Starts the service that NAME selects. Its member accepts WebSocket connections on the service's own HTTP port. */
import { joinEnsemble } from 'embedded-coord'
import { jsonServer, type Routes } from '../fleet/json-server.ts'
import { billing } from './billing.ts'
import { gateway } from './gateway.ts'
import { orders } from './orders.ts'

const { NAME: name, PORT: port, PEERS: peers, COORD_SECRET: secret } = process.env
if ((name !== 'gateway' && name !== 'orders' && name !== 'billing') || !port || !peers || !secret)
  throw new Error('set NAME (gateway, orders or billing), PORT, PEERS and COORD_SECRET')

let routes: Routes | undefined
const server = jsonServer(() => routes).listen(Number(port), '127.0.0.1')
const coord = await joinEnsemble({ name, listen: { server }, peers: peers.split(','), secret, valueEncoding: 'json' })

process.once('SIGTERM', () => {
  server.close()
  // Limit the wait, because there is no quorum if all services stop together.
  void coord.close({ timeoutMs: 500 }).finally(() => server.closeAllConnections())
})

const start = { gateway, orders, billing }[name]
routes = {
  ...(await start(coord, `http://127.0.0.1:${port}`)),
  'GET /member': async () => [200, { role: coord.member.role, address: coord.member.address }],
}
