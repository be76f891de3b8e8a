/** One of three chat servers. The servers form an ensemble, so they need no Redis and no database. See README.md. */
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { joinEnsemble } from 'embedded-coord'
import { createAdapter } from 'embedded-coord/adapters/socket.io'
import { Server } from 'socket.io'

const index = Number(process.env.INDEX ?? 0)
const webPorts = (process.env.WEB_PORTS ?? '8081,8082,8083').split(',').map(Number)
const memberPorts = (process.env.MEMBER_PORTS ?? '9081,9082,9083').split(',').map(Number)
const origins = webPorts.map((port) => `http://localhost:${port}`)

const historyLength = 50
const historyMs = 3_600_000

const coord = await joinEnsemble({
  name: `chat-${index}`,
  listen: { host: '127.0.0.1', port: memberPorts[index] },
  peers: memberPorts.map((port) => `ws://127.0.0.1:${port}`),
  storage: `${import.meta.dirname}/data/chat-${index}`,
  valueEncoding: 'json',
})
await coord.create('/messages').catch(unless('COORD_NODE_EXISTS'))

const files = new Map([
  ['/', ['text/html; charset=utf-8', readFileSync(new URL('page.html', import.meta.url))]],
  ['/page.js', ['text/javascript', readFileSync(new URL('page.js', import.meta.url))]],
  ['/servers', ['application/json', JSON.stringify(origins)]],
])
const http = createServer(({ url }, response) => {
  const [type, body] = files.get(url.split('?')[0]) ?? []
  if (type === undefined) response.writeHead(404).end()
  else response.writeHead(200, { 'content-type': type }).end(body)
})

const io = new Server(http, {
  adapter: createAdapter(coord),
  connectionStateRecovery: {},
  // Unlike HTTP long-polling, WebSockets need no sticky sessions.
  transports: ['websocket'],
  allowRequest: ({ headers }, answer) => answer(null, origins.includes(headers.origin)),
})

function unless(code) {
  return (error) => {
    if (error.code !== code) throw error
  }
}

const isText = (value, maxLength) => typeof value === 'string' && value.trim() !== '' && value.length <= maxLength

async function loadHistory() {
  const { children } = await coord.getChildren('/messages', { consistency: 'linearizable' })
  const latest = children.toSorted().slice(-historyLength)
  const nodes = await Promise.all(
    latest.map((name) => coord.getData(`/messages/${name}`).catch(unless('COORD_NO_NODE'))),
  )
  return nodes.flatMap((node) => node?.data ?? [])
}

io.on('connection', (socket) => {
  // A real application takes the name from the user's login.
  const { name } = socket.handshake.auth
  socket.data.name ??= isText(name, 30) ? name : 'Anonymous'

  socket.on('say', async (id, text, acknowledge) => {
    if (typeof acknowledge !== 'function') return
    if (!isText(id, 40) || !isText(text, 500)) {
      acknowledge({ error: 'A message must have 1 to 500 characters.' })
      return
    }
    const message = { id, name: socket.data.name, text }
    try {
      await coord.create('/messages/message-', message, { mode: 'persistent-sequential-ttl', ttlMs: historyMs })
    } catch (error) {
      // Without an acknowledgement, the page sends the message again.
      console.error(`Cannot store a message: ${error.message}`)
      return
    }
    io.emit('said', message)
    acknowledge({})
  })

  // A recovered client has already received the messages that it missed.
  if (!socket.recovered)
    loadHistory().then(
      (messages) => socket.emit('history', messages),
      // Make the page reconnect, which loads the history again.
      () => socket.conn.close(),
    )
})

async function sendOnlineList() {
  const sockets = await io.fetchSockets().catch(() => undefined)
  if (sockets !== undefined)
    io.local.emit('online', sockets.map(({ data }) => data.name).sort(new Intl.Collator().compare))
}
// Poll, because the clients of a killed server cause no `disconnect` event anywhere.
const polling = setInterval(() => void sendOnlineList(), 1000)

await io.sockets.adapter.init()
http.listen(webPorts[index], '127.0.0.1', () => console.log(`${origins[index]} (pid ${process.pid})`))

async function shutDown() {
  clearInterval(polling)
  // Without this header, a busy keep-alive connection keeps the server open.
  http.prependListener('request', (_request, response) => response.setHeader('connection', 'close'))
  http.keepAliveTimeout = 1000 // closes the other connections soon after their last response
  // Closing Socket.IO first hands the clients' sessions to the other servers.
  await io.close()
  await coord.close()
}
let stopping // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping ??= shutDown()))
