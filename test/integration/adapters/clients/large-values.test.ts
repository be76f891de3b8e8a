/** Tests the reuse of frame memory over real sockets. The virtual network copies each frame, so it never reuses one. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import type { Socket } from 'node:net'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { listenOn, portOf } from '../../../support/loopback.ts'
import { until } from '../../../support/until.ts'

const lengths = [70, 4000, 8100, 8300, 17_000, 33_000, 70_000, 300_000, 1_000_000]
const valueAt = (index: number): Buffer => Buffer.alloc(lengths[index % lengths.length] as number, `${index},`)
const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

describe('large values over sockets @slow', () => {
  for (const ending of ['uncork', 'destroy'] as const)
    it(`arrive intact beside a busy client, after a stall that ends with ${ending}()`, async () => {
      await using coord = await joinEnsemble()
      await using server = createServer()
      await listenOn(server)
      await using _ = await serveClients(coord, { server, authenticate: () => ({ access: 'write' }) })
      const address = `ws://127.0.0.1:${portOf(server)}/coord`
      const options = { valueEncoding: 'buffer', sessionTimeoutMs: 60_000, requestTimeoutMs: 60_000 } as const
      const sockets: Socket[] = []
      server.on('connection', (socket) => sockets.push(socket))
      await using slow = await connect(address, options)
      await using busy = await connect(address, options)
      const [socket] = sockets as [Socket]
      const count = 2 * lengths.length
      const received = await Promise.all(
        [slow, slow, busy, busy].map(async (client) => {
          const areIntact: boolean[] = []
          await client.topic<Buffer>('/topic').subscribe((message) => {
            areIntact.push(message.equals(valueAt(areIntact.length)))
            new Uint8Array(message.buffer).fill(0)
          })
          return areIntact
        }),
      )
      // The frames for the slow client now wait in the member's memory, as behind a full network buffer.
      socket.cork()
      for (const index of range(count)) await busy.topic('/topic').publish(valueAt(index))
      const writes = Promise.all(range(count).map((index) => slow.create(`/${index}`, valueAt(1000 + index))))
      socket[ending]()
      await writes
      await until('every message has arrived', () => received.every(({ length }) => length === count))
      assert.ok(received.flat().every(Boolean))
      // A client reconnects after a garbled frame, which would hide the damage.
      assert.equal(sockets.length, ending === 'destroy' ? 3 : 2)
      for (const index of range(count))
        for (const { data } of await Promise.all([slow, busy].map((client) => client.getData<Buffer>(`/${index}`))))
          assert.ok(data?.equals(valueAt(1000 + index)), `/${index}`)
    })
})
