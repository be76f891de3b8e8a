import { promisify } from 'node:util'
import { Server, ServerCredentials } from '@grpc/grpc-js'
import { Greeter } from './greeter.mjs'
import { join } from './join.mjs'

const coord = await join('auto')
const server = new Server()
server.addService(Greeter.service, {
  greet: (_call, reply) => setTimeout(() => reply(null, { text: `hello from ${process.pid}` }), 20),
})
const port = await promisify(server.bindAsync).call(server, '127.0.0.1:0', ServerCredentials.createInsecure())
const registration = await coord.services.register('greeter', { address: '127.0.0.1', port })

async function shutDown() {
  await registration.drain({ graceMs: 1000, timeoutMs: 3000 })
  await promisify(server.tryShutdown).call(server)
  await coord.close()
}
let stopping // a signal can arrive twice
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (stopping ??= shutDown()))
