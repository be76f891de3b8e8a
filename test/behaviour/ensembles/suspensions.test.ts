/** The clock rounds each suspension up, which must not shorten a wait for another process's lease. */
import assert from 'node:assert/strict'
import type { Machine } from '../../../lib/testing/world.ts'
import { Replicas } from '../../support/replicas.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const suspensionMs = 17

async function suspendOften(time: VirtualFleet | Replicas, { process }: Machine, times: number): Promise<void> {
  for (let count = 0; count < times; count++) {
    process.suspendHost(suspensionMs)
    await time.advance(20)
    process.clock.now()
  }
}

describe('a member on a machine that is often suspended', () => {
  it('does not count that time towards the grace period after a restart', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, join: { sessionTimeoutMs: 4000 } })
    const { client, process } = fleet.connect({ sessionTimeoutMs: 4000 })
    await fleet.until(client.lock('/x'))
    process.pause(60_000)
    fleet.crash(fleet.machine)
    const next = fleet.startMember(fleet.machine).then((coord) => coord.lock('/x'))
    await fleet.advance(100)
    await suspendOften(fleet, fleet.machine, 100)
    await fleet.until(next)
    // Unlike the system clock's timers, virtual timers ignore the rounding, so an overlap cannot be observed here.
    assert.ok(fleet.now >= 4000 + 100 * suspensionMs, `${fleet.now} ms`)
  })

  it('waits for replaceAfterMs before it starts an ensemble', async () => {
    await using replicas = new Replicas()
    const { coord, machine } = await replicas.start()
    await suspendOften(replicas, machine, 300)
    await replicas.waitFor(() => coord.explain().serving)
    assert.ok(replicas.now >= 30_000, `${replicas.now} ms`)
  })

  it("does not start a client's lease in the future after a slow authentication", async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    fleet.authenticate = (grant) => fleet.sleep(1500).then(() => grant)
    const leadsMs: number[] = []
    const { client } = fleet.connect({
      misread(frame, now) {
        leadsMs.push(frame.heardAt - now)
        return frame
      },
    })
    await suspendOften(fleet, fleet.machine, 50)
    await fleet.until(client.lock('/x'))
    assert.ok(leadsMs.length > 0 && leadsMs.every((ms) => ms <= 0), leadsMs.join())
  })
})
