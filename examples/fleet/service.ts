/**
 * One process of the fleet: a small HTTP service that embeds a member of the ensemble on its own HTTP server. This is
 * the file to copy from. `run.ts` starts three of them:
 *
 *   NAME=orders-1 PORT=7401 PEERS=ws://127.0.0.1:7401/embedded-coord,… COORD_SECRET=… COORD_DIR=… npx tsx service.ts
 */
import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'
import type { Held } from 'embedded-coord/recipes'
import { hasCode, isOutage } from './coord-errors.ts'
import { type Answer, BadRequest, closeServer, jsonServer, type Routes } from './json-server.ts'
import { type Order, Orders } from './orders.ts'

const name = requireEnv('NAME')
const port = Number(requireEnv('PORT'))
const url = `http://127.0.0.1:${port}`

interface Config {
  readonly itemsMax: number
}

const stopping = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stopping.abort())

// The member shares this server with the application. The server may listen before the ensemble has formed.
let routes: Routes | undefined
const server = jsonServer(() => routes)
server.listen(port, '127.0.0.1')

const coord = await joinEnsemble({
  name,
  listen: { server },
  peers: requireEnv('PEERS').split(','),
  // The application's server may be publicly reachable, so members authenticate each other with this secret.
  secret: requireEnv('COORD_SECRET'),
  storage: requireEnv('COORD_DIR'),
  // Bounds the failover time after a process dies. A longer timeout tolerates longer stalls.
  sessionTimeoutMs: 2_000,
  valueEncoding: 'json',
  signal: stopping.signal,
})
stopping.signal.addEventListener('abort', () => {
  // Close the session so that other processes need not wait for it to expire. That requires a quorum, which is missing
  // if all processes stop at once, so limit the wait.
  void closeServer(server).then(() => coord.close({ timeoutMs: 500 }))
})

await createMissing('/job', { beat: 0 })
await createMissing('/orders', 0)

const orders = new Orders(coord, '/orders')
// Shared by all processes and read from memory. An invalid value is ignored.
const config = await coord.cache('/config', { parse: parseConfig, default: { itemsMax: 5 } })
config.on('invalid', (error) => console.error('/config is invalid, so the previous value is kept:', error))
// The registration lasts as long as the session, and is recreated in each new session.
await coord.services.register('orders', { url, meta: { name } })
const services = await coord.services.watch('orders')
// One process becomes leader. The others track the current leader.
const election = coord.elect('/election', { onElected: job, onLeader: () => {} })

routes = {
  'GET /status': getStatus,
  'GET /orders': async () => [200, await orders.list()],
  'POST /orders': postOrder,
  'PUT /config': putConfig,
}

while (coord.state !== 'closed') await once(coord, 'state')
server.close()
// All requests are finished by now, but some clients still hold keep-alive connections.
setImmediate(() => server.closeAllConnections())
// The member closed because of a failure. Exit with an error so that the supervisor restarts the process.
if (!stopping.signal.aborted) process.exitCode = 1

/**
 * The singleton job, which runs on the leader only. It increments a counter and records the leader's name and token.
 */
async function job(term: Held): Promise<void> {
  const { token, signal } = term
  const { data } = await coord.getData<{ beat: number }>('/job', { signal })
  let beat = data?.beat ?? 0
  while (!signal.aborted) {
    beat += 1
    try {
      // `ifHeld` fences the write: a deposed leader cannot commit, even before it notices that its term has ended.
      const operation = { type: 'setData', path: '/job', data: { beat, by: name, token: `${token}` } } as const
      await coord.multi([operation], { ifHeld: term, signal })
      await delay(200, undefined, { signal })
    } catch (error) {
      if (signal.aborted || hasCode(error, 'COORD_LOCK_LOST')) return
      if (!isOutage(error)) throw error
    }
  }
}

async function putConfig(body: unknown): Promise<Answer> {
  const next = parseConfig(body)
  await config.set(next)
  return [200, next]
}

async function postOrder(body: unknown): Promise<Answer> {
  const order = parseOrder(body)
  const { itemsMax } = config.value
  if (order.items > itemsMax) return [422, { error: `an order can have at most ${itemsMax} items` }]
  const isNew = await orders.count(order)
  return [isNew ? 201 : 200, { id: order.id, countedBefore: !isNew }]
}

/** Reports the status from this process's memory, without contacting other members. */
async function getStatus(): Promise<Answer> {
  const { leader } = election
  const { data: lastBeat } = await coord.getData('/job')
  return [
    200,
    {
      name,
      pid: process.pid,
      state: coord.state,
      role: coord.member.role,
      leader: leader && { name: leader.name, token: `${leader.token}` },
      lastBeat,
      config: config.value,
      services: services.instances.map((instance) => ({ name: instance.meta?.['name'], url: instance.url })),
      members: coord.member.members.map((member) => member.name).sort(),
      orders: await orders.summary(),
    },
  ]
}

function parseOrder(body: unknown): Order {
  const { id, items } = (body ?? {}) as Partial<Order>
  if (typeof id !== 'string' || !/^[\w-]{1,64}$/.test(id))
    throw new BadRequest('id must consist of 1 to 64 letters, digits, hyphens or underscores')
  if (!Number.isInteger(items) || Number(items) < 1) throw new BadRequest('items must be a positive integer')
  return { id, items: Number(items) }
}

function parseConfig(data: unknown): Config {
  const { itemsMax } = (data ?? {}) as Partial<Config>
  if (!Number.isInteger(itemsMax) || Number(itemsMax) < 1) throw new BadRequest('itemsMax must be a positive integer')
  return { itemsMax: Number(itemsMax) }
}

/** Creates a node unless another process has already created it. */
async function createMissing(path: string, data: unknown): Promise<void> {
  for (;;) {
    try {
      await coord.create(path, data)
      return
    } catch (error) {
      if (hasCode(error, 'COORD_NODE_EXISTS')) return
      // A retry is safe because only one create can succeed.
      if (!isOutage(error)) throw error
    }
  }
}

function requireEnv(variable: string): string {
  const value = process.env[variable]
  if (value === undefined || value === '') throw new Error(`set the environment variable ${variable}`)
  return value
}
