/**
 * A web server with four workers that share a member: `npx tsx examples/workers/server.ts`, then `curl localhost:8080`.
 * The workers share a visit counter, and exactly one of them writes the report.
 */
import cluster from 'node:cluster'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { joinEnsemble } from 'embedded-coord'

// In production, pass a persistent directory such as /var/lib/visits/coord as the argument.
const share = process.argv[2] ?? join(tmpdir(), 'embedded-coord-workers')
const coord = await joinEnsemble({ share })
const visits = coord.counter('/visits')

let stopServing: () => Promise<unknown>
if (cluster.isPrimary) {
  // The primary joins first and therefore hosts the member, so a busy worker cannot delay the other workers.
  const workers = Array.from({ length: 4 }, () => cluster.fork())
  const exited = Promise.all(workers.map((worker) => once(worker, 'exit')))
  // The primary exits last, because its exit would end the workers at once.
  stopServing = () => {
    for (const worker of workers) worker.process.kill()
    return exited
  }
} else {
  const name = `worker ${cluster.worker?.id}`
  const server = createServer((_request, response) => {
    visits.add(1).then(
      (count) => response.end(`${name}: visit ${count}\n`),
      (error: Error) => response.writeHead(503).end(`${error.message}\n`),
    )
  })
  server.listen(Number(process.env['PORT'] ?? 8080), '127.0.0.1', () => console.log(`${name} listens`))
  stopServing = () => {
    // Without this header, a busy keep-alive connection keeps the server open.
    server.prependListener('request', (_request, response) => response.setHeader('connection', 'close'))
    server.keepAliveTimeout = 1000 // closes the other connections soon after their last response
    setTimeout(() => server.closeAllConnections(), 5000).unref() // for connections that never send a request
    return new Promise((resolve) => server.close(resolve))
  }
  coord.singleton('report', (term) => {
    console.log(`${name} writes the report`)
    const report = (): Promise<void> => visits.get().then((count) => console.log(`${count} visits`), console.error)
    const timer = setInterval(() => void report(), 10_000)
    term.signal.addEventListener('abort', () => clearInterval(timer))
  })
}

async function shutDown(): Promise<void> {
  await stopServing()
  await coord.close()
  process.exit()
}
let isStopping = false // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM'])
  process.on(signal, () => {
    if (!isStopping) void shutDown()
    isStopping = true
  })
