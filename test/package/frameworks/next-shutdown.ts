/** Checks that a built copy of the Next.js example finishes a request and a job after a repeated SIGTERM. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../support/free-ports.ts'
import { Server } from '../tarball/scripts.ts'

export async function checkNextShutdown(folder: string): Promise<void> {
  const [port, coordPort] = (await freePorts(2)) as [number, number]
  const env = { COORD_PORT: coordPort, COORD_PEERS: `ws://127.0.0.1:${coordPort}`, COORD_SECRET: 'for this test only' }
  const server = new Server(folder, port, env)
  try {
    await server.get('/api/coord')
    await fetch(`${server.url}/api/mails`, { method: 'POST', body: '{"to":"ann"}' })
    while (!server.output.includes('sending to ann')) await sleep(10)
    // The server has begun this request when it asks for the body, which is withheld until after the signal.
    const headers = { expect: '100-continue', connection: 'close' }
    const slow = request(`${server.url}/api/mails`, { method: 'POST', headers })
    await once(slow, 'continue')
    const stopped = server.stop()
    await sleep(300)
    const stoppedAgain = server.stop()
    const [response] = (await once(slow.end('{"to":"bob"}'), 'response')) as [IncomingMessage]
    assert.equal(response.resume().statusCode, 200)
    await Promise.all([stopped, stoppedAgain])
    assert.match(server.output, /sent to ann/)
  } finally {
    server.kill()
  }
}
