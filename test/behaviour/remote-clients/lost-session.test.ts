/**
 * Tests session loss notifications. A lost session's locks may be granted again only after its client has acknowledged
 * the loss.
 */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import type { CallFrame, Hello } from '../../../lib/remote/protocol/protocol.ts'
import { notifySessionLost } from '../../../lib/remote/server/lost-session.ts'
import { VirtualFleet } from './fleet.ts'

describe('a session loss notification', () => {
  it('is not acknowledged by a frame that the client sent before receiving the notification', () => {
    const opening = { timeoutMs: 10_000, attach: { id: 7n, password: new Uint8Array(16) } }
    const sent: { readonly kind: string }[] = []
    const channel = { send: (message: { readonly kind: string }) => sent.push(message) }
    let heard = 0
    const take = notifySessionLost(channel as never, { opening, sentAt: 5 } as Hello, () => {
      heard += 1
    })
    assert.deepEqual(
      sent.map(({ kind }) => kind),
      ['welcome', 'items'],
    )
    // A read-only session sends its reads right after the welcome, before it has seen the notification.
    const frame: CallFrame = { kind: 'calls', calls: [], received: 0, sentAt: 6 }
    take(frame)
    assert.equal(heard, 0)
    take({ ...frame, received: 1 })
    assert.equal(heard, 1)
  })
})

describe('a session that is lost while calls are queued', () => {
  const kinds: Readonly<Record<string, (client: Client<Uint8Array>, index: number) => Promise<unknown>>> = {
    // Consecutive adds are in flight together, so only those behind a compare-and-set are queued.
    'counter updates': (client, index) =>
      index === 100 ? client.counter('/c').compareAndSet(100, 0) : client.counter('/c').add(1),
    'job submissions': (client) => client.jobs('mails').submit(new Uint8Array(1)),
  }
  for (const [name, call] of Object.entries(kinds))
    for (const losesReplies of [true, false])
      it(`fails ${losesReplies ? `only the ${name} that were in flight` : `no ${name} if all replies have arrived`}, and runs the rest in the next session @slow`, async () => {
        const sessionTimeoutMs = 2000
        await using fleet = await VirtualFleet.start({
          members: 1,
          join: { sessionTimeoutMs },
          delayMs: { min: 10, max: 10 },
        })
        const { client, process } = fleet.connect({ sessionTimeoutMs })
        await fleet.until(client.exists('/c'))
        // Jobs are submitted in batches of 250.
        const all = Promise.allSettled(Array.from({ length: 300 }, (_, index) => call(client, index)))
        await fleet.advance(losesReplies ? 5 : 45)
        process.pause(2 * sessionTimeoutMs)
        if (losesReplies) fleet.cut({ process })
        const codes = (await fleet.until(all)).map((one) => (one.status === 'rejected' ? one.reason.code : 'done'))
        assert.deepEqual(new Set(codes), new Set(losesReplies ? ['done', 'COORD_CONNECTION_LOSS'] : ['done']))
      })
})
