/** Tests the session lease that the member's thread writes to shared memory for the main thread. */
import assert from 'node:assert/strict'
import { SessionServer } from '../../../../lib/modes/thread/session-server.ts'
import type { Clock } from '../../../../lib/ports/clock.ts'
import type { SessionItem } from '../../../../lib/ports/session-link.ts'
import type { ChannelHandlers } from '../../../../lib/remote/protocol/channel.ts'
import { protocolVersion } from '../../../../lib/remote/protocol/protocol.ts'

describe('the session lease in shared memory', () => {
  it('is not extended by a worker thread stall, or by events that arrive after the session is lost', async () => {
    let now = 1_000
    let stallMs = 0
    /** Both threads read the same clock, and the member's thread stalls between readings. */
    const read = (): number => {
      now += stallMs
      return now
    }
    let deliver = (_item: SessionItem): void => {}
    const confirmedUntil = 5_000
    const clock = {
      now: read,
      setTimer: () => ({ cancel: () => {} }),
      afterMicrotasks: (callback: () => void) => queueMicrotask(callback),
    } as unknown as Clock
    const link = { id: 1n, password: new Uint8Array(16), timeoutMs: 4_000, confirmedUntil }
    const server = new SessionServer({
      hosting: {
        door: {
          open: (_opening, told) => {
            deliver = told
            return { ...link, call: () => {}, touch: () => {}, abandon: () => {} } as never
          },
        },
        clock,
        serving: true,
        lastZxid: 1n as never,
      },
      main: { now: read, hasTurned: () => true },
      stallAllowanceMs: 4_000,
      guards: { add: () => {}, delete: () => {} },
    })
    let handlers: ChannelHandlers | undefined
    server.serve({
      bufferedBytes: 0,
      open: (given) => {
        handlers = given
      },
      send: () => {},
      close: () => {},
    })
    const memory = new SharedArrayBuffer(8)
    const until = (): number => Number(Atomics.load(new BigInt64Array(memory), 0)) / 1000
    const opening = { timeoutMs: 4_000, requestTimeoutMs: 1_000 }
    const names = { link: '0'.repeat(32), nextLink: '1'.repeat(32) }
    handlers?.message({ kind: 'lease', memory })
    handlers?.message({ kind: 'hello', version: protocolVersion, level: 12, ...names, opening, received: 0, sentAt: 0 })
    await new Promise((resolve) => setImmediate(resolve))
    stallMs = 300
    deliver({ kind: 'state', state: 'connected', reason: '', seen: 0n as never })
    await new Promise((resolve) => setImmediate(resolve))
    assert.ok(until() > 4_000 && until() <= confirmedUntil, `${until()}`)
    deliver({ kind: 'state', state: 'lost', reason: '', seen: 0n as never })
    await new Promise((resolve) => setImmediate(resolve))
    assert.equal(until(), 0)
    deliver({ kind: 'event', event: { type: 'changed', path: '/', zxid: 1n as never } })
    await new Promise((resolve) => setImmediate(resolve))
    assert.equal(until(), 0)
  })
})
