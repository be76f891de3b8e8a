/** A member and its clients share the application's HTTP server, which still receives its own requests intact. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect as connectTcp } from 'node:net'
import { text } from 'node:stream/consumers'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'

const server = createServer((request, response) => {
  void text(request).then((body) => response.end(`[${request.method} ${request.url} ${body}]`))
})
await once(server.listen(0, '127.0.0.1'), 'listening')
const { port } = server.address() as AddressInfo

const options = { secret: 'the secret of the runtime matrix', valueEncoding: 'utf8' } as const
const first = await joinEnsemble({ storage: 'memory', ...options, name: 'first', listen: { server } })
const second = await joinEnsemble({
  storage: 'memory',
  ...options,
  name: 'second',
  listen: { port: 0 },
  peers: [first.member.address as string],
})
await second.create('/greeting', 'hello')
const clients = await serveClients(first, { server, authenticate: () => ({ root: '/', access: 'write' }) })
const client = await connect(clients.address, { token: 'token', valueEncoding: 'utf8' })
await client.sync('/')
assert.equal((await client.getData('/greeting')).data, 'hello')

// As `curl --http2` sends it: a POST that offers h2c, then another request on the same connection.
const socket = connectTcp(port, '127.0.0.1').setEncoding('latin1')
let received = ''
socket.on('data', (chunk: string) => (received += chunk))
async function exchange(request: string, expected: string): Promise<void> {
  received = ''
  socket.write(request)
  while (!received.endsWith(']')) await once(socket, 'data', { signal: AbortSignal.timeout(20_000) })
  assert.equal(received.split('\r\n\r\n')[1], expected)
}
const offer = 'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk'
await exchange(
  `POST /orders HTTP/1.1\r\nHost: localhost\r\n${offer}\r\nContent-Length: 5\r\n\r\nhello`,
  '[POST /orders hello]',
)
await exchange('GET /next HTTP/1.1\r\nHost: localhost\r\n\r\n', '[GET /next ]')
socket.destroy()

await client.close()
await clients.close()
await second.leave()
await first.close()
server.close()
console.log('ok')
