/** Tests a remote session that fails over two or three times in quick succession while replies are lost. */
import assert from 'node:assert/strict'
import type { Machine } from '../../../lib/testing/world.ts'
import { testWith } from '../../support/with-fixture.ts'
import { VirtualFleet } from './fleet.ts'

const test = testWith(() => VirtualFleet.start({ delayMs: { min: 5, max: 5 } }))

describe('a remote session that fails over repeatedly @slow', () => {
  test('recovers all replies that were lost when its member crashed', async (fleet) => {
    const { network } = fleet.world
    const { client, process: me } = fleet.connect<string>({ valueEncoding: 'utf8' })
    await fleet.until(client.create('/n'))
    const first = fleet.serving()
    network.block(first.name, me.name)
    const writes = [client.create('/n/x')]
    await fleet.advance(60)
    // This call acknowledges the replies that the client has received. The member has already sent more.
    writes.push(client.create('/n/y'))
    await fleet.advance(60)
    fleet.crash(first)
    network.reset(me, first.process)
    await fleet.advance(1000)
    writes.push(client.create('/n/z'))
    assert.deepEqual(await fleet.until(Promise.all(writes), 9000), ['/n/x', '/n/y', '/n/z'])
  })

  test('recovers lost replies on a second reconnect, after an earlier failover', async (fleet) => {
    const { network } = fleet.world
    const one = fleet.connect<string>({ valueEncoding: 'utf8' })
    for (const path of ['/n', '/n/1', '/n/2', '/n/3']) await fleet.until(one.client.create(path))
    fleet.crash(one.asked)
    await fleet.until(one.client.sync())
    network.block(one.asked.name, one.process.name)
    const lost = [one.client.create('/n/x'), one.client.create('/n/y')]
    await fleet.advance(60)
    network.heal()
    fleet.cut(one)
    assert.deepEqual(await fleet.until(Promise.all(lost), 2000), ['/n/x', '/n/y'])
  })

  test('fails an unanswered write with COORD_CONNECTION_LOSS instead of retrying it if the session was opened by another client', async (fleet) => {
    const before = fleet.connect()
    await fleet.until(before.client.create('/n'))
    const { id, password } = before.client.session
    const one = fleet.connect()
    const session = await fleet.until(one.client.openSession({ attach: { id, password } }))
    await fleet.until(session.sync())
    for (const { name } of fleet.machines) fleet.world.network.block(name, one.process.name)
    const written = session.create('/n/x-', undefined, { mode: 'persistent-sequential' })
    const code = written.catch((error: { readonly code: string }) => error.code)
    await fleet.advance(60)
    fleet.crash(one.asked)
    fleet.world.network.heal()
    fleet.cut(one)
    assert.equal(await fleet.until(code), 'COORD_CONNECTION_LOSS')
    assert.equal((await fleet.until(session.getChildren('/n'))).children.length, 1)
  })

  test('continues with later writes after an in-flight write is cancelled', async (fleet) => {
    const one = fleet.connect<string>({ valueEncoding: 'utf8' })
    await fleet.until(one.client.create('/n'))
    fleet.world.network.block(one.process.name, one.asked.name)
    const given = new AbortController()
    const written = one.client.create('/n/x', 'x', { signal: given.signal }).catch(() => 'given up')
    await fleet.advance(60)
    given.abort()
    assert.equal(await fleet.until(written), 'given up')
    fleet.crash(one.asked)
    fleet.world.network.heal()
    fleet.cut(one)
    assert.equal(await fleet.until(one.client.create('/n/y'), 5000), '/n/y')
  })

  it('opens a new session if the first member dies before the session is open', async () => {
    for (const ms of [16, 20, 24, 28]) {
      await using fleet = await VirtualFleet.start({ delayMs: { min: 5, max: 5 } })
      const one = fleet.connect<string>({ valueEncoding: 'utf8' })
      const states: string[] = []
      one.client.on('state', (state) => states.push(state))
      await fleet.advance(ms)
      fleet.crash(one.asked)
      await fleet.until(one.client.sync())
      assert.ok(!states.includes('lost'), `${states.join(', ')} after ${ms} ms`)
    }
  })

  it('stays on its current member when a previous member regains its quorum', async () => {
    await using fleet = await VirtualFleet.start({ delayMs: { min: 2, max: 5 } })
    const { machines, world } = fleet
    const me = fleet.connect({ sessionTimeoutMs: 30_000 })
    const lock = await fleet.until(me.client.lock('/lock'))
    const { id } = me.client.session
    const at = machines.indexOf(fleet.serving())
    const [first, next] = [0, 1].map((step) => machines[(at + step) % 3]) as [Machine, Machine]
    fleet.separate(next)
    await fleet.advance(5000)
    fleet.separate(me.process, [first])
    world.network.reset(me.process, first.process)
    // The client requests its session from the second member, then fails over to the third.
    await fleet.advance(12_000)
    assert.equal(me.client.state, 'connected')
    assert.ok(me.dials >= 3, `${me.dials} dials`)
    const states: string[] = []
    me.client.on('state', (state) => states.push(state))
    world.network.heal()
    await fleet.advance(20_000)
    assert.deepEqual([states, lock.held, me.client.session.id], [[], true, id])
  })

  it('receives a missed watch event even if the member that it fails over to crashes before the watches are restored', async () => {
    for (const ms of [5, 15, 25, 35, 45]) {
      await using fleet = await VirtualFleet.start({ members: 5, delayMs: { min: 10, max: 10 } })
      const me = fleet.connect<string>({ valueEncoding: 'utf8' })
      await fleet.until(me.client.create('/a', 'one'))
      const events: string[] = []
      await fleet.until(me.client.getData('/a', { watch: ({ type }) => events.push(type) }))
      const first = fleet.serving()
      fleet.isolate(me)
      const writer = fleet.machines.find((one) => one !== first)
      await fleet.until(writer?.coord?.setData('/a', new Uint8Array(1)) as Promise<unknown>)
      fleet.crash(first)
      fleet.world.network.heal()
      fleet.cut(me)
      while (![...fleet.hosts].some(([one, host]) => one !== first && host.sessionCount > 0)) await fleet.advance(1)
      await fleet.advance(ms)
      fleet.crash(fleet.serving(first))
      await fleet.advance(7000)
      await fleet.until(me.client.sync())
      assert.deepEqual(events, ['changed'], `the second member died after ${ms} ms`)
    }
  })
})
