/** A round-robin TCP balancer with health checks, which stands in for yours. It knows nothing about the documents. */
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'

const port = Number(process.env.PORT ?? 8080)
const backends = (process.env.WEB_PORTS ?? '8081,8082,8083').split(',').map((port) => ({ port, isReady: false }))
let turn = 0

async function check(backend) {
  for (; ; await sleep(100)) {
    const asked = fetch(`http://127.0.0.1:${backend.port}/ready`, { signal: AbortSignal.timeout(2000) })
    backend.isReady = (await asked.catch(() => undefined))?.ok === true
  }
}

async function balance(client) {
  client.on('error', () => client.destroy())
  const first = turn++ % backends.length
  for (const backend of [...backends.slice(first), ...backends.slice(0, first)]) {
    if (!backend.isReady) continue
    const upstream = connect(backend.port, '127.0.0.1')
    if (await once(upstream, 'connect').catch(() => false)) return pipeline(client, upstream, client, () => {})
  }
  client.destroy()
}

for (const backend of backends) void check(backend)
createServer((client) => void balance(client)).listen(port, '127.0.0.1', () =>
  console.log(`Open http://localhost:${port}/#notes`),
)
