/** What the history keeps must not be a part of a larger buffer, which `historyBytes` would not count. */
import assert from 'node:assert/strict'
import { History } from '../../../../adapters/socket.io/history.ts'
import { decodeMessage, encodeMessage } from '../../../../adapters/socket.io/messages.ts'
import { ManualClock } from '../../../unit/runtime/manual-clock.ts'

describe('the history of the Socket.IO adapter', () => {
  function historyWith(bytes: Buffer): History {
    const history = new History(new ManualClock(), { serverId: 'a', sessionMs: 60_000, historyBytes: 2 ** 20 })
    history.onReceived(decodeMessage(bytes), { sender: 'b', zxid: 1n, sequence: 1, bytes })
    return history
  }

  it('does not keep the buffer in which a broadcast arrived', () => {
    const bytes = encodeMessage({ type: 'broadcast', nsp: '/', rooms: [], except: [], flags: {}, data: ['said'] })
    const history = historyWith(bytes)
    bytes.fill(0)
    const offset = { position: { zxid: 1n, sequence: 0 }, serverId: 'a', serverSequence: 0 }
    assert.equal(history.eventsAfter(offset, '/', 'sid', new Map())?.[0]?.[0], 'said')
  })

  it("keeps a session's binary data outside of Node's buffer pool", () => {
    const session = { sid: 's', pid: 'p', rooms: [], joinOffsets: [], data: { key: Buffer.from('key') } }
    const saved = historyWith(encodeMessage({ type: 'session', nsp: '/', session })).takeSession('/', 'p')
    assert.deepEqual(saved, session)
    assert.equal((saved as typeof session).data.key.buffer.byteLength, 3)
  })
})
