/** A call that ends before its reply arrives has no listener, so its watch must not stay on the member. */
import assert from 'node:assert/strict'
import { testWith } from '../../support/with-fixture.ts'
import { coordOf, startFleet } from './moves.ts'

const test = testWith(() => startFleet({ members: 1 }))

describe('the watch of a call whose reply is late', () => {
  test('is removed if the call is aborted, unless another listener needs it', async (fleet) => {
    const { client, process } = fleet.connect()
    await fleet.until(client.sync())
    fleet.world.network.block(fleet.machine.name, process.name)
    const controller = new AbortController()
    const events: string[] = []
    const aborted = ['/', '/missing', '/shared'].map((path) =>
      assert.rejects(client.exists(path, { watch: () => events.push('aborted'), signal: controller.signal })),
    )
    const kept = client.exists('/shared', { watch: () => events.push('kept') })
    await fleet.advance(50)
    controller.abort()
    fleet.world.network.heal()
    await fleet.until(Promise.all([...aborted, kept, client.create('/shared')]))
    assert.deepEqual([events, coordOf(fleet.machine).hosting.watchCount], [['kept'], 0])
  })

  test('is removed if the call times out', async (fleet) => {
    const { client, process } = fleet.connect({ sessionTimeoutMs: 60_000, requestTimeoutMs: 500 })
    await fleet.until(client.sync())
    fleet.world.network.block(fleet.machine.name, process.name)
    await assert.rejects(fleet.until(client.exists('/a', { watch: () => {} })), { code: 'COORD_NO_QUORUM' })
    fleet.world.network.heal()
    await fleet.advance(10_000)
    assert.equal(coordOf(fleet.machine).hosting.watchCount, 0)
  })
})
