// Runs in the folder of the gRPC or undici example. The service's only instance has no URL, and nothing listens on its
// port. Prints how often the balancer resolves or connects in two idle seconds after a failed request.
import { subscribe } from 'node:diagnostics_channel'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'

const [example, port] = process.argv.slice(2)
const coord = await joinEnsemble()
await coord.services.register('greeter', { address: '127.0.0.1', port: Number(port) })
const view = await coord.services.watch('greeter')

let work = 0
subscribe('net.client.socket', () => work++)
Object.defineProperty(view, 'available', {
  get() {
    work++
    return Reflect.get(Object.getPrototypeOf(view), 'available', view)
  },
})

let error
if (example === 'grpc') {
  // biome-ignore lint/correctness/noUndeclaredDependencies: the example declares it
  const { Client, credentials } = await import('@grpc/grpc-js')
  const { registerCoordResolver } = await import('./resolver.mjs')
  registerCoordResolver({ services: { watch: async () => view } })
  const client = new Client('coord:greeter', credentials.createInsecure(), {
    'grpc.service_config': JSON.stringify({ loadBalancingConfig: [{ round_robin: {} }] }),
  })
  error = await new Promise((resolve) =>
    client.makeUnaryRequest('/Greeter/Greet', () => Buffer.alloc(0), String, '', resolve),
  )
} else {
  const { poolOf } = await import('./pool.mjs')
  error = await poolOf(view)
    .request({ path: '/', method: 'GET' })
    .catch((reason) => reason)
}
await sleep(2000)
console.log(JSON.stringify({ work, error: error.message }))
process.exit()
