// Replaces an example's way of finding its ensemble: it joins the voter of outages.test.ts as an observer instead.
import { subscribe } from 'node:diagnostics_channel'
import { finished } from 'node:stream'
import { joinEnsemble as join } from 'embedded-coord'
import { memoryStorage } from 'embedded-coord/testing'

export * from 'embedded-coord'
export const kubernetesLease = () => undefined

process.on('newListener', (event) => event === 'SIGINT' && setImmediate(console.log, 'handles signals'))

// A request that withholds its body stays open until the body has arrived, as if its handler were slow.
const openResponses = new Set()
subscribe('http.server.request.start', ({ server, request, response }) => {
  if (request.headers.expect === undefined) return
  server.keepAliveTimeout = 3_600_000 // longer than any test, as it is longer than a grace period behind a balancer
  openResponses.add(response)
  const end = response.end.bind(response)
  response.end = (...args) => {
    finished(request.resume(), () => openResponses.delete(response) && end(...args))
    return response
  }
})

export async function joinEnsemble({ valueEncoding }) {
  const coord = await join({
    valueEncoding,
    peers: [process.env.PEERS],
    listen: { port: 0 },
    role: 'observer',
    storage: memoryStorage(),
    requestTimeoutMs: 3000,
  })
  const close = coord.close.bind(coord)
  let repeated
  // The second signal arrives in the middle of the shutdown, however fast that is.
  coord.close = async (options) => {
    if (openResponses.size > 0) console.log('closes during a request')
    repeated ??= new Promise((resolve) => process.kill(process.pid, 'SIGINT') && setTimeout(resolve, 100))
    await repeated
    await close(options)
    console.log(`${process.pid} has closed`)
  }
  return coord
}
