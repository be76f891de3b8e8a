/**
 * The web application for the rolling deploy tests. It serves rate-limited requests, runs the jobs that they submit,
 * acquires a lock in a loop, and runs a schedule. All processes append their events to one file, with timestamps from a
 * common clock.
 */
import { appendFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'
import { health } from 'embedded-coord/adapters/metrics'
import { FileStorage } from 'embedded-coord/adapters/storage-file'

const { EVENTS, DIRECTORY, WEB_PORT, PORTS, SHARE, NODE_APP_INSTANCE: index } = process.env
const ports = PORTS.split(',').map(Number)
const note = (event) =>
  appendFileSync(
    EVENTS,
    `${JSON.stringify({ at: Number(process.hrtime.bigint()) / 1e6, pid: process.pid, ...event })}\n`,
  )

const member = {
  name: `orders-${index}`,
  listen: { port: ports[index] },
  peers: ports.map((port) => `ws://127.0.0.1:${port}`),
  storage: new FileStorage(`${DIRECTORY}/${index}`),
}
const coord = await joinEnsemble({
  // PM2 starts the new process before it stops the old process, so they cannot use the same member port.
  ...(SHARE === undefined ? member : { share: SHARE }),
  valueEncoding: 'json',
  // Use long timeouts so that a busy machine causes no session loss or failover. A deploy must not depend on either.
  sessionTimeoutMs: 60_000,
  timing: { syncLimitMs: 10_000 },
  requestTimeoutMs: 60_000,
  joinTimeoutMs: 120_000,
})

const jobs = coord.workers('/jobs')
await jobs.work(
  async (job) => {
    note({ job, is: 'begun' })
    await sleep(200)
    note({ job, is: 'done' })
  },
  { capacity: 4 },
)
coord.schedule('report', { everyMs: 500 }, ({ scheduledAt }) => note({ firing: scheduledAt.getTime() }))
const locking = async () => {
  while (coord.state !== 'closed') {
    await coord.withLock('/locks/ledger', async () => {
      note({ lock: 'taken' })
      await sleep(20)
      note({ lock: 'given' })
    })
    await sleep(10)
  }
}
locking().catch((error) => {
  if (error.code !== 'COORD_CLOSED') note({ failure: String(error) })
})

const limit = coord.rateLimit('api', { limit: 1_000_000, perMs: 60_000 })
const { ready, canStop } = health(coord)
const server = createServer((request, response) => {
  const { pathname: path } = new URL(request.url, 'http://localhost')
  if (path === '/ready') ready(request, response)
  else if (path === '/can-stop') canStop(request, response)
  else {
    note({ request: path })
    Promise.all([limit.tryTake('all'), jobs.submit(path)]).then(
      () => response.end('submitted'),
      (error) => {
        note({ failure: `${path}: ${String(error)}` })
        response.writeHead(500).end()
      },
    )
  }
})
server.listen(Number(WEB_PORT), '127.0.0.1')

const stop = () => {
  const end = () => void coord.close({ timeoutMs: 10_000 }).then(() => process.exit())
  server.close(end)
}
for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, stop)
