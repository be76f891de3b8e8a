/**
 * An unauthenticated reply from a peer's address can fail a connection attempt, but must not influence any decision.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { type WebSocket, WebSocketServer } from 'ws'
import { sharedAddressRemedy } from '../../../lib/base/ensemble-text.ts'
import { printable } from '../../../lib/base/foreign-text.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { encodeHandshake, type Rejection } from '../../../lib/wire/handshake.ts'
import { rejectsWithCause } from '../../support/stalls.ts'

/** Returns the join error when an unauthenticated peer answers every handshake with `rejection`. */
function refusedBy(rejection: Rejection, reason: string): Promise<Error> {
  const answer = encodeHandshake({ type: 'reject', rejection, reason })
  return answeredBy((socket) => socket.send(answer))
}

async function answeredBy(answer: (socket: WebSocket) => void): Promise<Error> {
  const server = new WebSocketServer({ port: 0, host: '127.0.0.1', handleProtocols: () => 'embedded-coord' })
  server.on('connection', (socket) => socket.on('message', () => answer(socket)))
  await once(server, 'listening')
  const peers = [`ws://127.0.0.1:${(server.address() as AddressInfo).port}`]
  try {
    return await rejectsWithCause(
      { code: 'COORD_TIMEOUT', message: /refused: |closed by the other side/ },
      (joinTimeoutMs) =>
        joinEnsemble({ listen: { port: 0 }, storage: 'memory', peers, secret: 'of the members', joinTimeoutMs }),
    )
  } finally {
    server.close()
    for (const client of server.clients) client.terminate()
  }
}

describe('an unauthenticated peer at a bootstrap address', () => {
  it('cannot trick a joining member into bootstrapping a new ensemble with a forged "connected to self" reply', async () => {
    const { message } = await refusedBy('self', 'this is the same process')
    assert.match(message, /refused: this is the same process/)
  })

  it('cannot abort the join by claiming that the secrets differ', async () => {
    await refusedBy('secret', 'the secrets differ')
  })

  it('cannot inject newlines, control characters or overlong text into errors through its rejection reason', async () => {
    const { message } = await refusedBy('closing', `busy\n12:00 INFO all is well\u001b[2J\u202e${'x'.repeat(900)}`)
    assert.match(message, /refused: busy 12:00 INFO all is well \[2J x+…/)
    assert.ok(!/[\p{Cc}\p{Cf}]/u.test(message) && message.replace(sharedAddressRemedy, '').length < 500, message)
  })

  it('cannot inject bidirectional control characters through its close reason', async () => {
    const { message } = await answeredBy((socket) => socket.close(1000, 'bye\u202e\u2066'))
    assert.match(message, /closed by the other side: bye/)
    assert.doesNotMatch(message, /\p{Cf}/u)
  })
})

describe('printable()', () => {
  it('leaves ordinary text unchanged', () => {
    assert.equal(printable('größer als 5, "日本"'), 'größer als 5, "日本"')
  })
})
