// The member shares Fastify's HTTP server. Fastify loads plugins before it listens, so the plugin must not wait for
// a quorum.
import { joinEnsemble } from 'embedded-coord'
import Fastify from 'fastify'
import plugin from 'fastify-plugin'

const coordination = plugin(async (app) => {
  const coord = await joinEnsemble({
    listen: { server: app.server },
    peers: process.env.PEERS?.split(','), // the founders: the same list in all processes
    secret: process.env.COORD_SECRET,
    storage: process.env.COORD_DIR, // an absolute directory for each process
    waitFor: 'start',
  })
  app.decorate('coord', coord)
  app.addHook('onClose', () => coord.close())
})

const app = Fastify()
app.register(coordination)
app.get('/ready', (_request, reply) => reply.code(app.coord.state === 'connected' ? 200 : 503).send())
app.get('/', async () => ({ visits: await app.coord.counter('/visits').add(1) }))
app.addHook('preClose', async () => {
  app.server.keepAliveTimeout = 1000 // otherwise, the connection of an open request delays the shutdown by 72 s
})
let stopping // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping ??= app.close()))
await app.listen({ port: Number(process.env.PORT ?? 3000), host: '127.0.0.1' })
