/** A ZooKeeper client keeps its session while the gateway applies backpressure to it. */
import assert from 'node:assert/strict'
import type { Coord } from 'embedded-coord'
import { frame } from '../../../../adapters/zookeeper/framing.ts'
import { exchanges } from '../../../../adapters/zookeeper/operations.ts'
import { opcodes } from '../../../../adapters/zookeeper/protocol.ts'
import { pathWatchRequest, requestHeader } from '../../../../adapters/zookeeper/records.ts'
import { VirtualFleet } from '../../../behaviour/remote-clients/fleet.ts'
import { hello, ping, VirtualClient } from './virtual-client.ts'

const data = new Uint8Array(10_000)
const write = frame((writer) => {
  requestHeader.write(writer, { xid: 1, opcode: opcodes.setData })
  exchanges.setData.request.write(writer, { path: '/value', data, version: -1 })
})
const read = frame((writer) => {
  requestHeader.write(writer, { xid: 1, opcode: opcodes.getData })
  pathWatchRequest.write(writer, { path: '/value', watch: false })
})

/** A socket that delivers nothing while it is paused, and downloads 2 Mbit/s. */
class SlowClient extends VirtualClient {
  readonly unsent: Buffer[] = []
  bytesPerMs = 250
  isHalfClosed = false
  #isPaused = false

  override pause(): void {
    this.#isPaused = true
  }
  override resume(): void {
    this.#isPaused = false
  }
  override write(chunk: Buffer): boolean {
    this.writableLength += chunk.length
    this.writableNeedDrain = true
    return super.write(chunk)
  }

  async run(fleet: VirtualFleet, ms: number): Promise<void> {
    for (let at = 0; at < ms; at += 100) {
      if (at % 3_000 === 0 && !this.isHalfClosed) this.unsent.push(ping)
      while (!this.#isPaused && this.unsent.length > 0) this.send(this.unsent.shift() as Buffer)
      this.writableLength = Math.max(0, this.writableLength - 100 * this.bytesPerMs)
      if (this.writableNeedDrain && this.writableLength === 0) {
        this.writableNeedDrain = false
        this.emit('drain')
      }
      await fleet.advance(100)
    }
  }
}

/** Connects a client that pipelines `count` copies of a packet. The members' links carry 2 Mbit/s. */
async function pipeline(fleet: VirtualFleet, packet: Buffer, count: number): Promise<SlowClient> {
  const coord = fleet.machine.coord as Coord
  await fleet.until(coord.create('/value', data))
  for (const from of fleet.machines)
    for (const to of fleet.machines) fleet.world.network.narrow(from.name, to.name, 250)
  const client = new SlowClient(coord)
  client.send(hello())
  await fleet.advance(500)
  client.unsent.push(...Array.from({ length: count }, () => packet))
  return client
}

describe('ZooKeeper gateway under a burst', () => {
  it('keeps the session of a client whose writes wait for slow links between the members', async () => {
    await using fleet = await VirtualFleet.start()
    const client = await pipeline(fleet, write, 1_200)
    await client.run(fleet, 60_000)
    assert.equal(client.isEnded, false)
    assert.equal((await fleet.until((fleet.machine.coord as Coord).exists('/value')))?.version, 1_200)
  })

  it('keeps the session of a client that downloads slowly', async () => {
    await using fleet = await VirtualFleet.start()
    const client = await pipeline(fleet, read, 1_200)
    await client.run(fleet, 60_000)
    assert.equal(client.isEnded, false)
    assert.ok(Buffer.concat(client.received).length > 1_200 * data.length)
  })

  it('ends the session of a client that falls silent with unread replies', async () => {
    await using fleet = await VirtualFleet.start()
    const client = await pipeline(fleet, read, 1_200)
    await client.run(fleet, 2_000)
    await fleet.advance(15_000)
    assert.equal(client.isEnded, true)
  })

  it('stops receiving from a client that sends requests faster than it downloads replies', async () => {
    await using fleet = await VirtualFleet.start()
    const client = await pipeline(fleet, Buffer.concat(Array.from({ length: 1_000 }, () => read)), 200)
    await client.run(fleet, 5_000)
    assert.ok(client.unsent.length > 100)
  })

  for (const [backlog, packet] of [
    ['unread replies', read],
    ['outstanding writes', write],
  ] as const)
    it(`processes the requests that wait behind ${backlog} at a half-close @slow`, async () => {
      await using fleet = await VirtualFleet.start()
      const client = await pipeline(fleet, packet, 1_050)
      client.send(Buffer.concat(client.unsent.splice(0)))
      await fleet.advance(100)
      client.send(write)
      client.isHalfClosed = true
      client.emit('end')
      // The client can no longer ping, so the backlog must clear within its session timeout.
      client.bytesPerMs = 10_000
      for (const from of fleet.machines)
        for (const to of fleet.machines) fleet.world.network.narrow(from.name, to.name, 10_000)
      await client.run(fleet, 5_000)
      const stat = await fleet.until((fleet.machine.coord as Coord).exists('/value'))
      assert.equal(stat?.version, packet === write ? 1_051 : 1)
      assert.equal(client.isEnded, true)
    })

  it('disconnects a half-closed client that never reads its replies @slow', async () => {
    await using fleet = await VirtualFleet.start()
    const client = await pipeline(fleet, read, 1_200)
    await client.run(fleet, 2_000)
    client.emit('end')
    await fleet.advance(15_000)
    assert.equal(client.isEnded, true)
  })
})
