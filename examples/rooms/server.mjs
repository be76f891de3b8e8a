/** One of three editor servers. Each document lives in one of them, and the others forward to it. See README.md. */
import { once, setMaxListeners } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { addAbortSignal } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { finished } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { CoordError, joinEnsemble } from 'embedded-coord'
import { proxyFetch, proxyUpgrade } from 'httpxy'
import { WebSocketServer } from 'ws'
import { Room } from './room.mjs'

const index = Number(process.env.INDEX ?? 0)
const webPorts = (process.env.WEB_PORTS ?? '8081,8082,8083').split(',').map(Number)
const memberPorts = (process.env.MEMBER_PORTS ?? '9081,9082,9083').split(',').map(Number)
const address = `http://127.0.0.1:${webPorts[index]}`
const bytesMax = 2 ** 20

const coord = await joinEnsemble({
  name: `rooms-${index}`,
  listen: { host: '127.0.0.1', port: memberPorts[index] },
  peers: memberPorts.map((port) => `ws://127.0.0.1:${port}`),
  storage: `${import.meta.dirname}/data/rooms-${index}`,
})

// Listen first, because other processes forward to this address as soon as it owns a document.
const server = createServer((_request, response) => response.writeHead(503).end())
await once(server.listen(webPorts[index], '127.0.0.1'), 'listening')
const rooms = await coord.entities('/rooms', {
  address,
  load: (id, run) => new Room(id, run),
  unload: (room) => room.unload(),
})

const webSockets = new WebSocketServer({ noServer: true, maxPayload: bytesMax })
const stopping = new AbortController()
setMaxListeners(0, stopping.signal)

const idOf = ({ url }) => /^\/rooms\/([\w-]{1,100})(?:\?|$)/.exec(url)?.[1]
const forwarded = { 'x-forwarded-to-owner': 'true' }

/** A forwarded request is not forwarded again. Its sender gets the status 421, and finds the next owner. */
function reach(request, here, there) {
  if ('x-forwarded-to-owner' in request.headers) return here()
  return rooms.route(idOf(request), here, there, { timeoutMs: 15_000 })
}

const statusOf = ({ code }) => (code === 'COORD_NOT_OWNER' ? 421 : 503)

/** `GET` returns a document's text, and `POST` appends to it. */
async function serveRoom(request) {
  const { method, url } = request
  // The body is buffered, because a move can make `route` send it again.
  const body = method === 'POST' ? await buffer(request) : undefined
  const here = () =>
    rooms.use(idOf(request), (room) => {
      if (body !== undefined) room.append(body.toString())
      return room.text
    })
  return reach(request, here, async (owner) => {
    const init = { method, body, headers: forwarded, signal: owner.signal }
    // On a reused connection, a dead owner would cause a reset, after which the request might have run.
    const answer = await proxyFetch(owner.address, `${address}${url}`, init, { agent: false }).catch((error) => {
      throw error.code === 'ECONNREFUSED' ? new CoordError('COORD_NOT_OWNER') : error
    })
    const text = await answer.text()
    if (answer.status === 421) throw new CoordError('COORD_NOT_OWNER')
    if (!answer.ok) throw new Error(`the owner answered ${answer.status}`)
    return text
  })
}

const files = new Map([
  ['/', ['text/html; charset=utf-8', 'page.html']],
  ['/page.js', ['text/javascript', 'data/page.js']],
])

/** Resolves with the status, the type and the body of the response. */
async function answer(request) {
  const { method, url, headers } = request
  const [type, file] = files.get(url) ?? []
  if (file !== undefined) return [200, type, await readFile(`${import.meta.dirname}/${file}`)]
  if (url === '/ready') return [stopping.signal.aborted ? 503 : 200]
  if (idOf(request) === undefined) return [404]
  if (method !== 'GET' && method !== 'POST') return [405]
  if (method === 'POST' && !(Number(headers['content-length']) <= bytesMax)) return [413]
  return [200, 'text/plain; charset=utf-8', await serveRoom(request)]
}

async function respond(request, response) {
  const [status, type = 'text/plain', body] = await answer(request).catch((error) => {
    if (statusOf(error) === 503) console.error(`Cannot serve ${request.url}: ${error.message}`)
    return [statusOf(error)]
  })
  // Without this header, a busy keep-alive connection keeps the server open.
  if (stopping.signal.aborted) response.setHeader('connection', 'close')
  response.writeHead(status, { 'content-type': type }).end(body)
}
server.removeAllListeners('request').on('request', (request, response) => void respond(request, response))

/** Destroys the socket when the signal aborts. y-websocket then reconnects, and sends the edits that were in flight. */
const untilClosed = (socket, signal) => finished(addAbortSignal(signal, socket)).catch(() => {})

server.on('upgrade', (request, socket, head) => {
  socket.on('error', () => socket.destroy())
  if (idOf(request) === undefined) return socket.destroy()
  void untilClosed(socket, stopping.signal)
  const here = () =>
    rooms.use(idOf(request), (room, leaving) => {
      webSockets.handleUpgrade(request, socket, head, (client) => room.join(client))
      return untilClosed(socket, leaving)
    })
  const there = async (owner) => {
    const closed = untilClosed(socket, owner.signal)
    const upstream = await proxyUpgrade(owner.address, request, socket, head, { headers: forwarded, agent: false })
    upstream.on('close', () => socket.destroy())
    await closed
    upstream.destroy()
  }
  reach(request, here, there).catch(() => socket.destroy())
})

async function shutDown() {
  stopping.abort()
  await rooms.drain()
  await sleep(1000) // lets the balancer and the other processes notice
  server.keepAliveTimeout = 1000 // closes the other connections soon after their last response
  await once(server.close(), 'close')
  await coord.close()
}
let stopped // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopped ??= shutDown()))
console.log(`${address} (pid ${process.pid})`)
