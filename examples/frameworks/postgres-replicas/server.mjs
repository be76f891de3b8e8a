// One of several interchangeable replicas on ECS, Nomad or a PaaS. The replicas find each other through a row in
// PostgreSQL, and must be able to connect to each other on port 7400. The ensemble's data is in memory only: jobs and
// other data are lost if all replicas stop.
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'
import { postgresLease } from 'embedded-coord/adapters/bootstrap-postgres'
import { health } from 'embedded-coord/adapters/metrics'
import pg from 'pg'

const { DATABASE_URL: connectionString, COORD_SECRET: secrets, HOST: httpHost, PORT: port = '8080' } = process.env
// Without it, pg would connect to its default database.
if (!connectionString) throw new Error('DATABASE_URL is not set')

// With 0.0.0.0, the replica advertises its first routable address. Set PRIVATE_IP if the container has several networks.
const host = process.env.PRIVATE_IP || '0.0.0.0'

// The lease gets a dedicated pool, so that its renewals never wait behind the application's queries.
const pool = new pg.Pool({ connectionString, max: 2, connectionTimeoutMillis: 3000, query_timeout: 3000 })

// The HTTP port opens only after the replica has joined, so a rollout waits even if the platform checks only /live.
// The very first start takes 30 s: give the health check a grace period of at least 60 s.
const coord = await joinEnsemble({
  listen: { port: 7400, host },
  // To rotate the secret, deploy with COORD_SECRET=old,new and then with COORD_SECRET=new.
  secret: secrets?.split(','),
  bootstrap: postgresLease(pool, 'orders'),
  storage: 'memory',
  // Leaves room for a snapshot in a container of 512 MiB, started with --max-old-space-size=256.
  memoryBudget: 64 * 2 ** 20,
})

const { live, ready } = health(coord)
const probes = { '/live': live, '/ready': ready }

const server = createServer(async (request, response) => {
  const probe = probes[request.url]
  if (probe !== undefined) return probe(request, response)
  try {
    response.end(`${await coord.counter('/visits').add(1)}\n`)
  } catch (error) {
    response.writeHead(503).end(`${error.code}\n`)
  }
}).listen(Number(port), httpHost)

async function shutDown() {
  // Without this header, a busy keep-alive connection keeps the server open.
  server.prependListener('request', (_request, response) => response.setHeader('connection', 'close'))
  server.keepAliveTimeout = 1000 // closes the other connections soon after their last response
  // Limit the wait for open requests, because the member must hand over its vote before the replica is killed.
  await Promise.race([new Promise((resolve) => server.close(resolve)), sleep(5000, undefined, { ref: false })])
  // End the pool last, because the member uses the lease while it closes.
  await coord.close()
  await pool.end()
}
let stopping // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping ??= shutDown()))
