import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

const program = `
import { runInNewContext } from 'node:vm'
import { serveClients } from './adapters/clients/index.ts'
import { joinEnsemble } from './lib/index.ts'

const coord = await joinEnsemble({ valueEncoding: 'json' })
await coord.create('/price', 5)
const { address } = await serveClients(coord, { port: 0 })
for (const name of ['ArrayBuffer', 'Uint8Array']) globalThis[name] = runInNewContext(name)
const { connect } = await import('./adapters/clients/client.ts')
const client = await connect(address, { valueEncoding: 'json' })
await client.setData('/price', 6)
console.log((await client.getData('/price')).data)
process.exit()
`

describe('the client under jsdom, which replaces ArrayBuffer and Uint8Array', () => {
  it('connects to a member, reads and writes', async () => {
    const args = ['--import', 'tsx', '--input-type=module', '--eval', program]
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 60_000 })
    assert.equal(stdout.trim(), '6')
  })
})
