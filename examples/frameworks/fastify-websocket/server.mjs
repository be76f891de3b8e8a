// One port serves the application's requests and WebSockets, the links between members (/embedded-coord), and remote
// clients (/coord). A script on the same host connects with `await connect('ws://127.0.0.1:3000/coord')`.
import websocket from '@fastify/websocket'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import Fastify from 'fastify'
import plugin from 'fastify-plugin'

const coordination = plugin(async (app) => {
  const coord = await joinEnsemble({
    listen: { server: app.server },
    peers: process.env.PEERS?.split(','), // the founders: the same list in all processes
    secret: process.env.COORD_SECRET,
    storage: process.env.COORD_DIR, // an absolute directory for each process
    valueEncoding: 'json',
    waitFor: 'start',
  })
  await serveClients(coord, { server: app.server })
  app.decorate('coord', coord)
  app.addHook('onClose', () => coord.close())
})

const app = Fastify()
app.register(websocket)
app.register(coordination)
app.get('/', async () => ({ visits: await app.coord.counter('/visits').add(1) }))
// Broadcast each message to all visitors, whichever process they are connected to.
app.register(async (chat) => {
  const visitors = new Set()
  const room = chat.coord.topic('/chat')
  chat.addHook('onReady', async () => {
    void room.subscribe((text) => {
      for (const visitor of visitors) visitor.send(text)
    })
  })
  chat.get('/chat', { websocket: true }, (visitor) => {
    visitors.add(visitor)
    visitor.on('message', (text) => room.publish(`${text}`).catch(() => visitor.close(1013)))
    visitor.on('close', () => visitors.delete(visitor))
  })
})
app.addHook('preClose', async () => {
  app.server.keepAliveTimeout = 1000 // otherwise, the connection of an open request delays the shutdown by 72 s
})
let stopping // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping ??= app.close()))
await app.listen({ port: Number(process.env.PORT ?? 3000), host: '127.0.0.1' })
