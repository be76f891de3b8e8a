/**
 * A webhook service for many tenants. Every process accepts events and delivers them, and the processes need no database
 * or broker. Each endpoint is a group of the queue, and each entity is an order key. See README.md for the API.
 */
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { joinEnsemble } from 'embedded-coord'
import type { JobRun } from 'embedded-coord/recipes'

interface Endpoint {
  readonly url: string
  readonly secret: string
}

interface Delivery {
  readonly endpoint: string
  readonly id: string
  readonly body: string
}

type Fields = Readonly<Record<string, unknown>>

const { PORT = '8080', COORD_PORT = '7400', COORD_PEERS, TIMEOUT_MS = '10000' } = process.env
// In production, pass a persistent directory such as /var/lib/webhooks as the argument.
const storage = process.argv[2] ?? join(tmpdir(), 'embedded-coord-webhooks', COORD_PORT)

const coord = await joinEnsemble({
  name: `webhooks-${COORD_PORT}`,
  listen: { port: Number(COORD_PORT) },
  peers: COORD_PEERS?.split(','),
  storage,
  valueEncoding: 'json',
})
const endpoints = coord.keyValue<Endpoint>('endpoints')
const hooks = coord.jobs<Delivery>('hooks')
await hooks.setLimits({ ratePerGroup: { limit: 10, perMs: 1000 }, sizeMaxPerGroup: 10_000 })

async function deliver({ endpoint, id, body }: Delivery, run: JobRun): Promise<void> {
  const timestamp = `${Date.now()}`
  // Read the endpoint in each attempt, so that a corrected URL also applies to the backlog.
  const target = await endpoints.get(endpoint)
  if (target === undefined) return
  const signature = createHmac('sha256', target.secret).update(`${id}.${timestamp}.${body}`).digest('base64')
  const response = await fetch(target.url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'event-id': id, timestamp, signature },
    body,
    redirect: 'manual',
    signal: run.signal,
  })
  await response.body?.cancel()
  // The tenant chooses the wait, so limit it to an hour.
  if (response.status === 429) run.retryAfter(Math.min(Number(response.headers.get('retry-after')), 3600) * 1000)
  // The event becomes a dead letter at once, and holds back its entity's later events.
  if (response.status === 410) run.retryInMs = Number.POSITIVE_INFINITY
  if (!response.ok) throw new Error(`status ${response.status}`)
}

// An endpoint that hangs occupies four slots at most, in all processes together.
const worker = await hooks.work(deliver, { capacity: 50, runningMaxPerGroup: 4, timeoutMs: Number(TIMEOUT_MS) })
worker.on('failed', (error, id, failures, isPermanent) => {
  console.error(`${isPermanent ? 'gave up on' : 'will retry'} ${id} after attempt ${failures}: ${String(error)}`)
})

function requireText(fields: Fields, name: string, form = /^[!-~]{1,200}$/): string {
  const value = fields[name]
  if (typeof value === 'string' && form.test(value)) return value
  throw new TypeError(`${name} must be a string that matches ${form}`)
}

/** The routes below `/endpoints/NAME`. */
const routes: Readonly<Record<string, (endpoint: string, fields: Fields) => Promise<unknown>>> = {
  async PUT(endpoint, fields) {
    const url = new URL(requireText(fields, 'url', /^https?:/)).href
    const secret = requireText(fields, 'secret')
    const limit = fields['perSecond'] as number | undefined
    await hooks.group(endpoint).setLimits(limit === undefined ? {} : { rate: { limit, perMs: 1000 } })
    await endpoints.set(endpoint, { url, secret })
  },
  GET: (endpoint) => hooks.group(endpoint).status(),
  async 'POST /events'(endpoint, fields) {
    const [id, orderKey] = [requireText(fields, 'id'), requireText(fields, 'entity')]
    // The id makes it safe to repeat a request whose response was lost.
    const options = { id: `${endpoint}/${id}`, idKeptMs: 86_400_000, group: endpoint, orderKey }
    const { isNew } = await hooks.submit({ endpoint, id, body: JSON.stringify(fields) }, options)
    return { isNew }
  },
  async 'GET /failed'(endpoint) {
    const deadLetters = await hooks.group(endpoint).list('failed')
    return deadLetters.map(({ value, orderKey, error }) => ({ id: value?.id, entity: orderKey, error }))
  },
  'POST /retry': async (endpoint) => ({ retried: await hooks.group(endpoint).retry() }),
  'POST /cancel': async (endpoint) => ({ cancelled: await hooks.group(endpoint).cancel() }),
  'POST /pause': (endpoint) => hooks.group(endpoint).pause(),
  'POST /resume': (endpoint) => hooks.group(endpoint).resume(),
}

async function answer(request: IncomingMessage): Promise<readonly [status: number, body: unknown]> {
  const [, endpoint, action] = /^\/endpoints\/([\w-]+)(\/\w+)?$/.exec(request.url ?? '') ?? []
  const route = routes[`${request.method} ${action ?? ''}`.trim()]
  if (endpoint === undefined || route === undefined) return [404, { error: 'no such route' }]
  try {
    // Another process may have registered the endpoint a moment ago.
    if (request.method !== 'PUT' && (await endpoints.get(endpoint, { consistency: 'linearizable' })) === undefined)
      return [404, { error: 'no such endpoint' }]
    const hasBody = request.method === 'PUT' || action === '/events'
    return [200, await route(endpoint, hasBody ? Object(await json(request)) : {})]
  } catch (error) {
    const { name, code, message } = error as NodeJS.ErrnoException
    const isInvalid = ['TypeError', 'RangeError', 'SyntaxError'].includes(name) || code === 'COORD_TOO_LARGE'
    return [isInvalid ? 400 : code === 'COORD_QUOTA_EXCEEDED' ? 429 : 503, { error: message }]
  }
}

let isStopping = false
async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const [status, body = {}] = await answer(request)
  // Without this header, a busy keep-alive connection keeps the server open.
  if (isStopping) response.setHeader('connection', 'close')
  response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(body)}\n`)
}
const server = createServer((request, response) => void respond(request, response))
await once(server.listen(Number(PORT), '127.0.0.1'), 'listening')
console.log(`accepting events at http://127.0.0.1:${PORT}`)

async function shutDown(): Promise<void> {
  if (isStopping) return // a signal can arrive twice
  isStopping = true
  server.keepAliveTimeout = 1000 // closes the other connections soon after their last response
  await once(server.close(), 'close')
  await coord.close({ timeoutMs: Number(TIMEOUT_MS) + 6000 }) // lets the running deliveries finish
}
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void shutDown())
// If the member fails, exit so that a supervisor restarts the process.
coord.on('state', (state) => {
  if (state === 'closed' && !isStopping) process.exit(1)
})
