import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { listenOn, portOf } from '../../../support/loopback.ts'

describe("a remote client's frames", () => {
  // A loopback or TLS connection can end at a proxy, which forwards the frames in the clear (RFC 6455, section 10.3).
  it('are masked on loopback too, so that no proxy can mistake a value for a request', async () => {
    await using coord = await joinEnsemble()
    await using server = createServer()
    await listenOn(server)
    await using _ = await serveClients(coord, { server, authenticate: () => ({ access: 'write' }) })
    const chunks: Buffer[] = []
    server.on('connection', (socket) => socket.on('data', (chunk: Buffer) => chunks.push(Buffer.from(chunk))))
    await using client = await connect(`ws://127.0.0.1:${portOf(server)}/coord`, { valueEncoding: 'utf8' })
    const value = 'GET /script.js HTTP/1.1\r\n\r\n'
    await client.create('/comment', value.repeat(100))
    const sent = Buffer.concat(chunks)
    assert.ok(sent.length > 100 * value.length)
    assert.equal(sent.indexOf(value), -1)
  })
})
