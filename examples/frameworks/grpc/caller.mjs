import { credentials } from '@grpc/grpc-js'
import { Greeter } from './greeter.mjs'
import { join } from './join.mjs'
import { registerCoordResolver } from './resolver.mjs'

const coord = await join('observer')
registerCoordResolver(coord)
const greeter = new Greeter('coord:greeter', credentials.createInsecure(), {
  // By default, gRPC sends all calls to the first instance.
  'grpc.service_config': JSON.stringify({ loadBalancingConfig: [{ round_robin: {} }] }),
})

const timer = setInterval(
  () => {
    greeter.greet({}, { deadline: Date.now() + 10_000 }, (error, reply) => {
      console.log(error ? `failed: ${error.message}` : reply.text)
    })
  },
  Number(process.env.INTERVAL_MS ?? 500),
)

async function shutDown() {
  clearInterval(timer)
  greeter.close()
  await coord.close()
}
let stopping // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping ??= shutDown()))
