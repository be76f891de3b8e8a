/**
 * Serves a page with a live headline and a list of online visitors. Three of these processes form an ensemble. Put the
 * path of the tarball into package.json, run `npm install && npm start`, and open http://localhost:8081 in two
 * windows. If you kill any one process, the pages keep working.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'

const port = process.env.PORT
const ports = (process.env.PORTS ?? '8081,8082,8083').split(',')

const files = new Map([
  ['/', ['text/html', readFileSync(new URL('page.html', import.meta.url))]],
  ['/members', ['application/json', JSON.stringify(ports.map((one) => `ws://localhost:${one}`))]],
])
// With a bundler, such as Vite, the page imports 'embedded-coord/client', and these files are not needed.
const library = new URL('dist/browser/', import.meta.resolve('embedded-coord/package.json'))
for (const name of readdirSync(library))
  files.set(`/embedded-coord/${name}`, ['text/javascript', readFileSync(new URL(name, library))])

const server = createServer(({ url }, response) => {
  const [type, body] = files.get(url) ?? []
  if (type === undefined) response.writeHead(404).end()
  else response.writeHead(200, { 'content-type': type }).end(body)
})

// The members connect to each other on dedicated ports: 9081, 9082 and 9083.
const memberPort = (one) => Number(one) + 1000
const coord = await joinEnsemble({
  name: `web-${port}`,
  listen: { port: memberPort(port) },
  peers: ports.map((one) => `ws://127.0.0.1:${memberPort(one)}`),
  storage: `${import.meta.dirname}/data/web-${port}`,
})
// Without a quota, any visitor could fill the memory of all members.
await coord.create('/page').catch((error) => {
  if (error.code !== 'COORD_NODE_EXISTS') throw error
})
await coord.setQuota('/page', { hardCount: 10_000, hardBytes: 1_000_000 })
await serveClients(coord, {
  server,
  // Identify the visitor here, for example by a cookie. The browser can only read and write below `/page`.
  authenticate: () => ({ root: '/page', access: 'write' }),
  origins: ports.map((one) => `http://localhost:${one}`),
})
server.listen(port, '127.0.0.1', () => console.log(`http://localhost:${port}`))

async function shutDown() {
  // Without this header, a busy keep-alive connection keeps the server open.
  server.prependListener('request', (_request, response) => response.setHeader('connection', 'close'))
  server.keepAliveTimeout = 1000 // closes the other connections soon after their last response
  // A browser also opens spare connections, which send no request and would keep the server open.
  setTimeout(() => server.closeAllConnections(), 1000).unref()
  await new Promise((resolve) => server.close(resolve))
  await coord.close() // the pages move to another process
}
let stopping // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping ??= shutDown()))
