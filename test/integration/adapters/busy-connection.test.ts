import assert from 'node:assert/strict'
import { webSocketTransport } from '../../../adapters/transport-websocket/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { limits, never } from './transports.ts'

describe('a WebSocket connection whose frames take long', () => {
  it('lets timers run between the frames that have already arrived', async () => {
    const [port = 0] = await freePorts(1)
    const transport = webSocketTransport({ listen: { port } })
    const roomy = { ...limits, frameBytesMax: 1_000_000 }
    const frames = 24
    await transport.listen((connection) => {
      connection.open({ frame: () => {}, closed: () => {} })
      for (let sent = 0; sent < frames; sent++) connection.send(new Uint8Array(70_000))
    }, roomy)
    const dialed = await transport.dial(`ws://127.0.0.1:${port}`, roomy, never)
    let [received, sinceTimer, most] = [0, 0, 0]
    const timer = setInterval(() => (sinceTimer = 0), 1)
    await new Promise<void>((resolve, reject) => {
      const frame = (): void => {
        for (const end = performance.now() + 4; performance.now() < end; );
        most = Math.max(most, ++sinceTimer)
        if (++received === frames) resolve()
      }
      dialed.open({ frame, closed: reject })
    }).finally(() => clearInterval(timer))
    await transport.close()
    assert.ok(most <= 3, `${most} frames in one turn`)
  })
})
