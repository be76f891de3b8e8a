/** Tests a remote session that loses replies and fails over. */
import assert from 'node:assert/strict'
import { RenewingSession } from '../../../lib/coord/client.ts'
import { RemoteConnector } from '../../../lib/remote/client/connector.ts'
import { frameChannel } from '../../../lib/remote/protocol/frame-channel.ts'
import type { ItemFrame } from '../../../lib/remote/protocol/protocol.ts'
import { VirtualProcess } from '../../../lib/testing/process.ts'
import { Random } from '../../../lib/testing/random.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { codeOf } from '../../support/outcomes.ts'
import { VirtualFleet } from './fleet.ts'

const delayMs = { min: 5, max: 5 }

describe('a remote session whose replies are lost', () => {
  it('does not match a reply from a previous connection to a new request', async () => {
    await using fleet = await VirtualFleet.start({ members: 3, delayMs })
    const { world, machines } = fleet
    const { network } = world
    const { client, process: me } = fleet.connect<string>({ valueEncoding: 'utf8' })
    await fleet.until(client.create('/n'))
    const first = fleet.serving()
    for (const name of ['a0', 'a1', 'a2']) await fleet.until(client.create(`/n/${name}`))
    // This reply is lost with the channel, and the member is then fully partitioned.
    network.block(first.name, me.name)
    const x = client.create('/n/x')
    await fleet.advance(60)
    const others = machines.filter((machine) => machine !== first)
    fleet.separate(first)
    for (const { process } of others) network.reset(first.process, process)
    network.block(me.name, first.name)
    network.reset(me, first.process)
    assert.equal(await fleet.until(x), '/n/x')
    for (const name of ['b0', 'b1', 'b2']) await fleet.until(client.create(`/n/${name}`))
    // The client can reach only the first member, which has missed all changes since the partition.
    fleet.separate(me, others)
    const y = client.create('/n/y').catch(({ code }) => code as string)
    await fleet.advance(10)
    for (const machine of machines) network.reset(me, machine.process)
    network.unblock(me.name, first.name)
    network.unblock(first.name, me.name)
    assert.equal(await fleet.until(y), 'COORD_CONNECTION_LOSS')
    network.heal()
  })

  it('rejects an applied but unacknowledged write with COORD_CONNECTION_LOSS if the session expires during failover', async () => {
    let isSlow = false
    const authenticate = async (): Promise<string[]> => {
      if (isSlow) await new Promise(() => {})
      return ['ann']
    }
    const join = { authSchemes: [{ scheme: 'slow', authenticate }] }
    await using fleet = await VirtualFleet.start({ members: 3, delayMs, join })
    const { network } = fleet.world
    const { client, process: me } = fleet.connect<string>({ valueEncoding: 'utf8' })
    await fleet.until(client.addAuth('slow', 'x'))
    await fleet.until(client.create('/n'))
    const first = fleet.serving()
    const { id } = client.session
    network.block(first.name, me.name)
    const code = codeOf(client.create('/n/x'))
    await fleet.advance(60)
    isSlow = true
    network.block(me.name, first.name)
    network.reset(me, first.process)
    await fleet.advance(4000)
    assert.equal(fleet.world.expireSession(id), true)
    assert.equal(await fleet.until(code), 'COORD_CONNECTION_LOSS')
    network.heal()
  })

  it('applies a write exactly once if it was issued before the session opened, even if read-only connections are allowed @slow', async () => {
    for (let cutAtMs = 14; cutAtMs <= 26; cutAtMs += 2) {
      await using fleet = await VirtualFleet.start({ members: 3, delayMs })
      const { world, machines } = fleet
      const me = new VirtualProcess('me', world.scheduler, { offsetMs: 0, rate: 1, timersFirst: true })
      const transport = world.network.transport(me, 'mem://me')
      const limits = { frameBytesMax: 1 << 24, dialTimeoutMs: 1000 }
      const entropy = new Random(1, 'me')
      let at = 0
      const sessionFactory = new RemoteConnector({
        clock: me.clock,
        entropy,
        dial: async (signal, isSame) => {
          if (!isSame) at = (at + 1) % 3
          return frameChannel(await transport.dial(fleet.doorOf(machines[at] as Machine), limits, signal))
        },
      })
      const timing = { timeoutMs: 10_000, requestTimeoutMs: 10_000 }
      const renewing = new RenewingSession({
        sessionFactory,
        clock: me.clock,
        entropy,
        ...timing,
        readOnly: true,
        pid: 1,
      })
      const created = renewing.current.create('/x-', undefined, { mode: 'persistent-sequential' }).catch(() => '')
      await fleet.advance(cutAtMs)
      for (const { name } of machines) world.network.block(name, me.name)
      await fleet.advance(60)
      fleet.crash(machines[at] as Machine)
      for (const { process } of machines) world.network.reset(me, process)
      for (const { name } of machines) world.network.unblock(name, me.name)
      await fleet.until(created)
      const { client } = fleet.connect({})
      const { children } = await fleet.until(client.getChildren('/', { consistency: 'linearizable' }))
      assert.equal(children.filter((name) => name.startsWith('x-')).length, 1, `cut after ${cutAtMs} ms`)
      me.kill()
    }
  })

  it('rejects an unanswered write after the request timeout, even if the member has a quorum', async () => {
    await using fleet = await VirtualFleet.start({ delayMs })
    const misread = (frame: ItemFrame): ItemFrame => {
      return { ...frame, items: frame.items.filter(({ kind }) => kind !== 'reply') }
    }
    const { client } = fleet.connect({ requestTimeoutMs: 3000, misread })
    await fleet.advance(100)
    const since = fleet.world.now
    assert.equal(await fleet.until(client.create('/a').catch(({ code }) => code)), 'COORD_CONNECTION_LOSS')
    assert.ok(fleet.world.now - since < 3100, `${fleet.world.now - since} ms`)
  })

  it('measures each write’s timeout from when it is sent, however long the queue is @slow', async () => {
    await using fleet = await VirtualFleet.start({ delayMs: { min: 200, max: 200 } })
    const { client } = fleet.connect({ requestTimeoutMs: 3000 })
    await fleet.until(client.sync())
    const since = fleet.world.now
    const data = new Uint8Array(1_000_000)
    await fleet.until(Promise.all(Array.from({ length: 40 }, (_, index) => client.create(`/${index}`, data))))
    assert.ok(fleet.world.now - since > 3000)
  })

  it('acquires a lock quickly after many waiters ahead of it give up at once @slow', async () => {
    await using fleet = await VirtualFleet.start({ members: 3, delayMs })
    const [busy, last] = [fleet.connect({}), fleet.connect({})]
    await fleet.until(busy.client.lock('/l'))
    for (let index = 0; index < 100; index += 1) busy.client.lock('/l').catch(() => {})
    await fleet.advance(1000)
    const waiting = last.client.lock('/l')
    await fleet.advance(1000)
    fleet.world.expireSession(busy.client.session.id)
    fleet.kill(busy)
    const since = fleet.world.now
    await fleet.until(waiting)
    // One round trip per predecessor would take a second.
    assert.ok(fleet.world.now - since < 200, `${fleet.world.now - since} ms`)
  })
})
