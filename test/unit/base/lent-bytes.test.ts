/** Tests that lent memory is reused only after it was returned. */
import assert from 'node:assert/strict'
import { MessageChannel } from 'node:worker_threads'
import { lendBytes, lentBytesMin, returnBytes } from '../../../lib/base/lent-bytes.ts'
import type { Connection } from '../../../lib/ports/transport.ts'
import { frameChannel } from '../../../lib/remote/protocol/frame-channel.ts'
import { portChannel } from '../../../lib/remote/protocol/port-channel.ts'
import { valueFromBytes } from '../../../lib/remote/protocol/value-bytes.ts'

describe('lent bytes', () => {
  it('are reused once, even if they are returned twice', () => {
    const first = lendBytes(100_000)
    assert.notEqual(lendBytes(100_000).buffer, first.buffer)
    returnBytes(first)
    assert.equal(lendBytes(100_000).buffer, first.buffer)
    returnBytes(first)
    assert.notEqual(lendBytes(100_000).buffer, first.buffer)
  })

  it('may be overwritten as soon as a channel has sent them', async () => {
    const data = lendBytes(lentBytesMin).fill(1)
    const frames: Uint8Array[] = []
    const { port1, port2 } = new MessageChannel()
    const cloned = new Promise((message) => portChannel(port2).open({ message, closed: () => {} }))
    portChannel(port1).send({ data })
    frameChannel({ send: (frame: Uint8Array) => frames.push(frame) } as unknown as Connection).send({ data })
    data.fill(2)
    const received = [await cloned, valueFromBytes(frames[0] as Uint8Array)] as { data: Uint8Array }[]
    port1.close()
    for (const one of received) assert.equal(Buffer.compare(one.data, Buffer.alloc(lentBytesMin, 1)), 0)
    assert.equal((received[0] as { data: Uint8Array }).data.buffer.byteLength, lentBytesMin)
  })
})
