/** Tests how a remote client behaves when its member, its connection or the client itself goes silent. */
import assert from 'node:assert/strict'
import type { Machine } from '../../../lib/testing/world.ts'
import { type RemoteProcess, VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'

const delayMs = { min: 1, max: 5 }

describe('a remote client during repeated outages of 70% of the session timeout', () => {
  for (const sessionTimeoutMs of [2000, 10_000, 600_000]) {
    const silentMs = 0.7 * sessionTimeoutMs
    const strikes: Readonly<Record<string, (fleet: VirtualFleet, client: RemoteProcess<Uint8Array>) => Promise<void>>> =
      {
        'the client stalls': async (fleet, { process }) => {
          process.pause(silentMs)
          await fleet.advance(silentMs)
        },
        'the member stalls': async (fleet) => {
          fleet.serving().process.pause(silentMs)
          await fleet.advance(silentMs)
        },
        'the network drops all packets': async (fleet, client) => {
          fleet.isolate(client)
          await fleet.advance(silentMs)
          fleet.world.network.heal()
        },
        'the network drops all packets and the connection resets': async (fleet, client) => {
          fleet.isolate(client)
          fleet.cut(client)
          await fleet.advance(silentMs)
          fleet.world.network.heal()
        },
      }
    for (const [what, strike] of Object.entries(strikes))
      it(`keeps its lock with a ${sessionTimeoutMs / 1000} s session timeout when ${what}`, async () => {
        await using fleet = await VirtualFleet.start({ members: 1, delayMs })
        const client = fleet.connect({ sessionTimeoutMs })
        const lock = await fleet.until(client.client.lock('/lock'))
        for (let round = 0; round < 8; round += 1) {
          // Vary the offset from the last heartbeat.
          await fleet.advance(sessionTimeoutMs * (0.2 + 0.013 * round))
          await strike(fleet, client)
          assert.equal(lock.held, true, `round ${round}`)
        }
        await fleet.advance(sessionTimeoutMs)
        assert.equal(lock.held, true)
      })
  }
})

describe('a client connection', () => {
  it('is never idle long enough for a proxy to close it, even with a long session timeout', async () => {
    await using fleet = await VirtualFleet.start({ delayMs })
    let [last, longest] = [0, 0]
    const client = fleet.connect({
      sessionTimeoutMs: 3_600_000,
      misread: (frame) => {
        longest = Math.max(longest, fleet.now - last)
        last = fleet.now
        return frame
      },
    })
    await fleet.until(client.client.lock('/lock'))
    last = fleet.now
    longest = 0
    await fleet.advance(600_000)
    assert.ok(longest > 0 && longest < 25_000, `${longest} ms`)
    assert.equal(client.dials, 1)
  })

  it('fails over in time to complete a call if its member stops responding', async () => {
    for (const sessionTimeoutMs of [20_000, 600_000]) {
      await using fleet = await VirtualFleet.start({ delayMs })
      const { client, process } = fleet.connect<string>({ valueEncoding: 'utf8', sessionTimeoutMs })
      await fleet.until(client.create('/price', 'one'))
      const { id } = client.session
      fleet.separate(process, [fleet.serving()])
      const since = fleet.now
      const written = client.setData('/price', 'two')
      assert.equal((await fleet.until(client.getData('/price'))).data, 'two')
      assert.equal((await fleet.until(written)).version, 1)
      assert.ok(fleet.now - since < 7000, `${fleet.now - since} ms`)
      assert.equal(client.session.id, id)
    }
  })

  it('never delays a call beyond its request timeout', async () => {
    for (const requestTimeoutMs of [400, 3000, 10_000]) {
      await using fleet = await VirtualFleet.start({ delayMs })
      const client = fleet.connect({ sessionTimeoutMs: 600_000, requestTimeoutMs })
      await fleet.until(client.client.create('/a'))
      fleet.isolate(client)
      const since = fleet.now
      const calls = [client.client.getData('/a'), client.client.setData('/a', undefined), client.client.sync()]
      const codes = await fleet.until(Promise.all(calls.map((call) => call.catch(({ code }) => code as string))))
      assert.deepEqual(codes, ['COORD_NO_QUORUM', 'COORD_CONNECTION_LOSS', 'COORD_NO_QUORUM'])
      assert.ok(fleet.now - since <= requestTimeoutMs * 1.1 + 1, `${fleet.now - since} ms`)
    }
  })
})

describe('a client whose first failover target has no quorum', () => {
  it('moves on to another member before its lock is lost, on every failover', async () => {
    await using fleet = await VirtualFleet.start({ members: 5, delayMs })
    const { client } = fleet.connect()
    const lock = await fleet.until(client.lock('/lock'))
    let [suspendedAt, longest] = [0, 0]
    client.on('state', (next) => {
      if (next === 'suspended') suspendedAt = fleet.now
      else longest = Math.max(longest, fleet.now - suspendedAt)
    })
    for (let round = 0; round < 3; round += 1) {
      const own = fleet.serving()
      const next = fleet.machines[(fleet.machines.indexOf(own) + 1) % 5] as Machine
      fleet.separate(next)
      await fleet.advance(5000)
      fleet.crash(own)
      await fleet.advance(8000)
      assert.deepEqual([client.state, lock.held], ['connected', true])
      assert.ok(longest > 0 && longest < 4000, `${longest} ms`)
      fleet.world.network.heal()
      await fleet.until(fleet.startMember(own))
      await fleet.advance(20_000)
    }
  })
})

describe('a remote read after the session has expired', () => {
  it('waits for a new session when a browser tab resumes after a long suspension', async () => {
    await using fleet = await VirtualFleet.start({ delayMs })
    const { client, process } = fleet.connect()
    await fleet.until(client.create('/news', Buffer.from('x')))
    const { id } = client.session
    process.suspendHost(600_000)
    await fleet.advance(599_999)
    const seen: unknown[] = []
    const reads = [client.getData('/news'), client.exists('/news', { watch: (event) => seen.push(event.type) })]
    await fleet.until(Promise.all(reads))
    assert.notEqual(client.session.id, id)
    await fleet.until(client.setData('/news', Buffer.from('y')))
    assert.equal(seen.length, 1)
  })

  it('times out if no new session opens, and fails immediately if it is aborted', async () => {
    await using fleet = await VirtualFleet.start({ delayMs })
    const remote = fleet.connect({ sessionTimeoutMs: 4000 })
    await fleet.until(remote.client.sync())
    fleet.isolate(remote)
    await fleet.advance(2000)
    const [since, aborting] = [fleet.now, new AbortController()]
    const late = assert.rejects(remote.client.exists('/a'), { code: 'COORD_NO_QUORUM' })
    const aborted = assert.rejects(remote.client.exists('/b', { signal: aborting.signal }), { name: 'AbortError' })
    await fleet.advance(6000)
    aborting.abort()
    await fleet.until(aborted)
    assert.ok(fleet.now - since < 6500)
    await fleet.until(late)
    assert.ok(fleet.now - since >= 9900 && fleet.now - since <= 11_100, `${fleet.now - since} ms`)
  })
})
