/** The servers of `Bun.serve` and `Deno.serve` cannot be shared, and the error says so. */
import assert from 'node:assert/strict'
import type { Server } from 'node:http'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'

const { Bun, Deno } = globalThis as {
  Bun?: { serve(options: object): Server }
  Deno?: { serve(options: object): Server }
}
const respond = (): Response => new Response()
const address = { port: 0, hostname: '127.0.0.1' }
const server = Bun?.serve({ ...address, fetch: respond }) ?? Deno?.serve({ ...address, handler: respond })
assert.ok(server !== undefined)
server.unref()

const error = { name: 'TypeError', message: /Bun\.serve or Deno\.serve, pass a port/ }
await assert.rejects(
  joinEnsemble({ listen: { server }, storage: 'memory', secret: 'the secret of the runtime matrix' }),
  error,
)
const coord = await joinEnsemble()
await assert.rejects(serveClients(coord, { server }), error)
await coord.close()
console.log('ok')
