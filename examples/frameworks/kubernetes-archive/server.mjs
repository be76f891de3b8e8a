// The pod of ../kubernetes-deployment, with an archive in PostgreSQL. See README.md.
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'
import { kubernetesLease } from 'embedded-coord/adapters/bootstrap-kubernetes'
import { postgresArchive } from 'embedded-coord/adapters/bootstrap-postgres'
import { health } from 'embedded-coord/adapters/metrics'
import pg from 'pg'

const { DATABASE_URL: connectionString, COORD_SECRET: secrets, POD_IP: host, PORT: port = '8080' } = process.env
// Without it, pg would connect to its default database.
if (!connectionString) throw new Error('DATABASE_URL is not set')

const pool = new pg.Pool({ connectionString, max: 2, connectionTimeoutMillis: 10_000, query_timeout: 15_000 })

const coord = await joinEnsemble({
  listen: { port: 7400, host },
  secret: secrets?.split(','),
  bootstrap: kubernetesLease('orders'),
  archive: postgresArchive(pool, 'orders'),
  memoryBudget: 64 * 2 ** 20, // leaves room for a snapshot within 512 MiB
  waitFor: 'start', // the probes must respond during a restore
})

const { live, ready } = health(coord)
const probes = { '/live': live, '/ready': ready }

const server = createServer(async (request, response) => {
  const probe = probes[request.url]
  if (probe !== undefined) return probe(request, response)
  try {
    // The response waits for the archive, so no number repeats, even after all pods have crashed.
    const visits = await coord.durably(() => coord.counter('/visits').add(1), { signal: AbortSignal.timeout(10_000) })
    response.end(`${visits}\n`)
  } catch (error) {
    response.writeHead(503).end(`${error.code}\n`)
  }
}).listen(Number(port), host)

// Requests keep arriving until every Kubernetes node has learned that this pod is terminating.
const drainMs = 5000
async function shutDown() {
  await sleep(drainMs)
  // Without this header, a busy keep-alive connection keeps the server open.
  server.prependListener('request', (_request, response) => response.setHeader('connection', 'close'))
  server.keepAliveTimeout = 1000 // closes the other connections soon after their last response
  // Limit the wait for open requests, because the member must close before the pod is killed.
  await Promise.race([new Promise((resolve) => server.close(resolve)), sleep(5000, undefined, { ref: false })])
  // End the pool last, because the member uploads its remaining writes while it closes.
  await coord.close({ timeoutMs: 5000 })
  await pool.end()
}
let stopping // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping ??= shutDown()))
