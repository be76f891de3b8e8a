/**
 * Requests with an Upgrade header on a shared HTTP server. Node 22.21, 24.9 and 26 each changed how they are parsed.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server } from 'node:http'
import { type AddressInfo, connect as connectTcp } from 'node:net'
import { text } from 'node:stream/consumers'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'

let requests: string[] = []

async function listen(options: object = {}): Promise<Server> {
  const server = createServer(options, (request, response) => {
    const index = requests.push(`${request.url}`) - 1
    void text(request).then((body) => {
      requests[index] += ` ${body}`
      response.end()
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return server
}

const portOf = (server: Server): number => (server.address() as AddressInfo).port

/**
 * Sends a POST that offers h2c, followed by a GET on the same connection. Returns the first status and what the
 * application received.
 */
async function post(server: Server, rest: string): Promise<[status: string | undefined, ...requests: string[]]> {
  requests = []
  const socket = connectTcp(portOf(server), '127.0.0.1')
  socket.write(`POST /first HTTP/1.1\r\nHost: shop\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n${rest}`)
  const [reply] = await once(socket, 'data')
  const status = String(reply).split(' ')[1]
  if (status === '200') {
    socket.write('GET /next HTTP/1.1\r\nHost: shop\r\n\r\n')
    await once(socket, 'data')
  }
  socket.destroy()
  return [status, ...requests]
}

const withLength = (body: string): string => `Content-Length: ${body.length}\r\n\r\n${body}`
const served = (body: string): string[] => ['200', `/first ${body}`, '/next ']
const secret = 'the secret of the runtime matrix'

const server = await listen()
const first = await joinEnsemble({ name: 'first', listen: { server }, storage: 'memory', secret })
const large = 'x'.repeat(300_000)
assert.deepEqual(await post(server, withLength(large)), served(large))
assert.deepEqual(await post(server, 'Transfer-Encoding: chunked\r\n\r\n3\r\ntea\r\n0\r\n\r\n'), served('tea'))

// Content-Length comes after maxHeadersCount.
const smuggled = 'GET /smuggled HTTP/1.1\r\nHost: shop\r\n\r\n'
const overflow = await post(server, `${'a: b\r\n'.repeat(2100)}${withLength(smuggled)}`)
assert.deepEqual(overflow, overflow[0] === '200' ? served(smuggled) : ['431'])

// Fastify forwards the upgrades of its second server for `localhost` like this.
const secondary = await listen()
secondary.on('upgrade', server.emit.bind(server, 'upgrade'))
const isBodyConsumed = Number.parseInt(process.versions.node, 10) >= 26
assert.deepEqual(await post(secondary, withLength('tea')), isBodyConsumed ? ['400'] : served('tea'))

// The application accepts upgrades only at a path of its own.
const selective = await listen({ shouldUpgradeCallback: ({ url }: IncomingMessage) => url === '/chat' })
const peers = [first.member.address as string]
const second = await joinEnsemble({ name: 'second', listen: { server: selective }, storage: 'memory', peers, secret })
const clients = await serveClients(second, { server: selective, authenticate: () => ({}) })
const client = await connect(clients.address)
const third = await joinEnsemble({
  name: 'third',
  listen: { port: 0 },
  storage: 'memory',
  peers: [second.member.address as string],
  secret,
})
assert.deepEqual(await post(selective, withLength('tea')), served('tea'))

await client.close()
await clients.close()
await third.leave()
await second.leave()
await first.close()
for (const each of [server, secondary, selective]) each.close()
console.log('ok')
