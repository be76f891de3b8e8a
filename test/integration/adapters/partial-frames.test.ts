import assert from 'node:assert/strict'
import { webSocketTransport } from '../../../adapters/transport-websocket/index.ts'
import type { Connection } from '../../../lib/ports/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { limits, never } from './transports.ts'

/** Sends a frame that takes several socket reads, and resolves with the reports that preceded the peer's frame. */
function exchange(connection: Connection): Promise<number> {
  return new Promise((resolve, reject) => {
    let reports = 0
    connection.open({ receiving: () => reports++, frame: () => resolve(reports), closed: reject })
    connection.admit?.()
    connection.send(new Uint8Array(500_000))
  })
}

describe('a partly received WebSocket frame', () => {
  it('is reported at both ends of a link', async () => {
    const [port = 0] = await freePorts(1)
    const transport = webSocketTransport({ listen: { port } })
    const roomy = { ...limits, frameBytesMax: 1_000_000 }
    let accepted: Promise<number> | undefined
    const listener = await transport.listen((connection) => {
      accepted = exchange(connection)
    }, roomy)
    const dialed = await transport.dial(`ws://127.0.0.1:${port}`, roomy, never)
    try {
      assert.ok((await exchange(dialed)) > 1)
      assert.ok(((await accepted) ?? 0) > 1)
    } finally {
      dialed.close()
      await listener?.close()
    }
  })
})
