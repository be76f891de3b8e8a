// One pod of the Deployment in orders.yaml. For local development, set COORD_STANDALONE=1.
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'
import { kubernetesLease } from 'embedded-coord/adapters/bootstrap-kubernetes'
import { health } from 'embedded-coord/adapters/metrics'

const { COORD_STANDALONE: standalone, COORD_SECRET: secrets, POD_IP: host, PORT: port = '8080' } = process.env
// To rotate the secret, roll out with COORD_SECRET=old,new and then with COORD_SECRET=new.
const secret = secrets?.split(',')

// With waitFor: 'start', the probes already respond during the 30 s that the very first start takes.
const memoryBudget = 64 * 2 ** 20 // leaves room for a snapshot within 512 MiB
const coord = await joinEnsemble(
  standalone
    ? {}
    : {
        listen: { port: 7400, host },
        secret,
        bootstrap: kubernetesLease('orders'),
        storage: 'memory',
        memoryBudget,
        waitFor: 'start',
      },
)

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
}).listen(Number(port), host)

// Requests keep arriving until every Kubernetes node has learned that this pod is terminating.
const drainMs = 5000
async function shutDown() {
  await sleep(drainMs)
  // Without this header, a busy keep-alive connection keeps the server open.
  server.prependListener('request', (_request, response) => response.setHeader('connection', 'close'))
  server.keepAliveTimeout = 1000 // closes the other connections soon after their last response
  // Limit the wait for open requests, because the member must hand over its vote before the pod is killed.
  await Promise.race([new Promise((resolve) => server.close(resolve)), sleep(5000, undefined, { ref: false })])
  await coord.close()
}
let stopping // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping ??= shutDown()))
