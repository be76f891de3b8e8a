import assert from 'node:assert/strict'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'

const { moduleLoadList } = process as unknown as { moduleLoadList: readonly string[] }
const isLoaded = (): boolean => moduleLoadList.some((name) => name.includes('undici'))

const coord = await joinEnsemble()
const server = await serveClients(coord, { port: 0, host: '127.0.0.1' })
await coord.create('/first')
assert.equal(isLoaded(), false)
await server.close()
await coord.close()
// Show that the check can detect undici.
void new Headers()
assert.ok(isLoaded())
console.log('ok')
