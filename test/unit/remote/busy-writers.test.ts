/**
 * Tests fairness between remote clients that write continuously and the member's own application. Delay is measured in
 * log entries, not in time.
 */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { fullGrant } from '../../../lib/remote/server/grant.ts'
import { RemoteHost } from '../../../lib/remote/server/remote-host.ts'
import { World } from '../../../lib/testing/world.ts'
import { HandClient } from '../../behaviour/remote-clients/hand-client.ts'

/** A slow disk keeps all of the writes in flight at the same time. */
const syncMs = 1_000

describe('write scheduling between local and remote clients @slow', () => {
  it('lets a local write overtake most of the backlog from remote clients that flood the member', async () => {
    const world = new World({ seed: 1, network: { delayMs: { min: 0, max: 0 } }, syncMs, clockDrift: 0, join: {} })
    const machine = world.addMachine('a', true)
    const coord = (await world.until(world.start(machine, [machine.address]), 'a founder', 60_000)) as Coord<Uint8Array>
    await world.until(coord.create('/own'), 'a write', 10_000)
    const host = new RemoteHost(coord.hosting)
    const operation = { type: 'setData', path: '/own', data: undefined, version: -1 }
    const clients = ['ab', 'cd', 'ef'].map((name) => {
      const client = new HandClient(coord, fullGrant, host)
      const link = name.repeat(16)
      client.greet({}, { link, nextLink: link })
      return client
    })
    await world.scheduler.advance(5 * syncMs)
    const calls = Array.from({ length: 10_000 }, (_, index) => {
      return { kind: 'write', id: index + 1, cxid: index + 1, operation }
    })
    for (const client of clients) client.send({ kind: 'calls', calls, received: 0, sentAt: 1 })
    await world.scheduler.advance(syncMs / 2)
    const before = coord.hosting.lastZxid
    const { mzxid } = await world.until(coord.setData('/own', undefined), 'a write', 10 * syncMs)
    const others = Number(mzxid - before)
    assert.ok(others > 1_000 && others < 10_000, `${others} of 30,000 writes came first`)
    host.close()
    await world.end()
  })
})
