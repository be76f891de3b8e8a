/** Errors and warnings say "no quorum" only if there is none. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { logOutages } from '../../../lib/join/log-outages.ts'
import { FirstContact } from '../../../lib/remote/client/first-contact.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { capturedWarnings } from '../../support/system-faults.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const blamesSlowness = /^(?!.*no quorum).*slow/

function hangDisks(fleet: VirtualFleet): void {
  for (const { disk } of fleet.machines) disk.syncMs = (): number => 60_000
}

describe('the cause in a message about a delay @slow', () => {
  it('is a slow link or disk if a read times out although there is a quorum', async () => {
    await using fleet = await VirtualFleet.start({ durable: true })
    const coord = fleet.machine.coord as Coord
    hangDisks(fleet)
    coord.create('/a').catch(() => {})
    await assert.rejects(fleet.until(coord.exists('/a')), { code: 'COORD_NO_QUORUM', message: blamesSlowness })
  })

  it('is the quorum if there is none', async () => {
    await using fleet = await VirtualFleet.start({ join: { requestTimeoutMs: 2_000 } })
    fleet.separate(fleet.machine)
    await fleet.advance(3_000)
    await assert.rejects(fleet.until((fleet.machine.coord as Coord).create('/a')), /this member has no quorum/)
  })

  it('is an outage that has only just ended', async () => {
    await using fleet = await VirtualFleet.start({ durable: true, join: { sessionTimeoutMs: 30_000 } })
    const coord = fleet.machine.coord as Coord
    fleet.separate(fleet.machine)
    await fleet.advance(8_000)
    fleet.world.network.heal()
    await fleet.until(coord.sync())
    hangDisks(fleet)
    await assert.rejects(
      fleet.until(coord.lock('/lock', { timeoutMs: 100 })),
      /just recovered from an outage of \d+ ms/,
    )
    await fleet.advance(1_000)
    await assert.rejects(fleet.until(coord.lock('/lock', { timeoutMs: 100 })), blamesSlowness)
  })

  it("is the session's own burst if a lock waits behind it", async () => {
    await using fleet = await VirtualFleet.start()
    const coord = fleet.machine.coord as Coord
    for (const { name } of fleet.machines) fleet.world.network.narrow(fleet.machine.name, name, 250)
    for (let index = 0; index < 50; index += 1) coord.create(`/${index}`, new Uint8Array(30_000)).catch(() => {})
    await assert.rejects(fleet.until(coord.lock('/lock', { timeoutMs: 100 })), /earlier writes of this session/)
  })

  it("is the member's own disk if that fails the calls of recipes", async () => {
    await using ensemble = await createTestEnsemble({ size: 3, durable: true, valueEncoding: 'json' })
    using _ = capturedWarnings()
    const [coord] = ensemble.coords
    const limit = coord.rateLimit('api', { limit: 5, perMs: 1000 })
    const calls = [() => limit.tryTake('key'), () => coord.topic('/news').publish(1)]
    await ensemble.until(limit.tryTake('key'))
    ensemble.fillDisk(coord)
    coord.create('/a').catch(() => {})
    await ensemble.advance(1_000)
    for (const call of calls) await assert.rejects(ensemble.until<unknown>(call()), /no space left/)
  })

  it('is the connection if an upload outlasts the lease', async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    const { client, process } = fleet.connect()
    await fleet.until(client.sync())
    fleet.world.network.narrow(process.name, fleet.machine.name, 10)
    await fleet.advance(5_500)
    await assert.rejects(fleet.until(client.create('/a', new Uint8Array(500_000))), blamesSlowness)
  })

  it('is the session if its replacement waits although there is a quorum', async () => {
    await using fleet = await VirtualFleet.start({ durable: true })
    using warnings = capturedWarnings()
    logOutages(fleet.machine.coord as Coord)
    hangDisks(fleet)
    fleet.machine.member?.sessions.loseAll('a test')
    await fleet.advance(6_000)
    assert.match(warnings.messages.find((text) => text.startsWith('this process has had')) ?? '', blamesSlowness)
  })

  it('is the connection if a disconnected client cannot acquire a lock', async () => {
    await using fleet = await VirtualFleet.start()
    const remote = fleet.connect()
    await fleet.until(remote.client.sync())
    fleet.isolate(remote)
    await fleet.advance(6_000)
    const message = /^(?!.*quorum).*was not acquired within 500 ms: .*not responding/
    await assert.rejects(fleet.until(remote.client.lock('/lock', { timeoutMs: 500 })), { message })
  })

  it('is a slow link or disk if a free lock cannot be acquired in time', async () => {
    await using fleet = await VirtualFleet.start({ durable: true })
    hangDisks(fleet)
    await assert.rejects(fleet.until((fleet.machine.coord as Coord).lock('/lock', { timeoutMs: 500 })), blamesSlowness)
  })

  for (const isRemote of [false, true])
    it(`is close() if it cuts short a call of ${isRemote ? 'a remote' : 'a local'} session`, async () => {
      await using fleet = await VirtualFleet.start({ durable: true })
      const client = isRemote ? fleet.connect().client : (fleet.machine.coord as Coord)
      const session = await fleet.until(client.openSession())
      hangDisks(fleet)
      const rejected = assert.rejects(session.create('/a'), /close\(\) timed out/)
      await fleet.until(Promise.all([session.close({ timeoutMs: 100 }), rejected]))
    })

  it('follows the handshake while a client opens its first session', () => {
    const contact = new FirstContact('no answer')
    const { greeted } = contact.through(() => assert.fail())
    greeted?.(undefined, '', true)
    assert.match(contact.reason, blamesSlowness)
    greeted?.(undefined, '', false)
    assert.equal(contact.reason, 'the member has no quorum')
  })
})
