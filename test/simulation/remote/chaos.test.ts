import assert from 'node:assert/strict'
import type { Lock } from '../../../lib/recipes/locks/held.ts'
import type { ItemFrame } from '../../../lib/remote/protocol/protocol.ts'
import { chaos } from '../../behaviour/remote-clients/chaos.ts'
import { type RemoteProcess, VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'

describe('remote clients under simulated random faults', () => {
  it('never hold the same lock at once, and apply each write exactly once', async () => {
    const { violations, terms, created } = await chaos({ seed: 16, ms: 10_000 })
    assert.deepEqual(violations, [])
    assert.ok(terms > 2, `the lock was taken ${terms} times`)
    assert.ok(created > 100, `${created} nodes were created`)
  })

  it('violate mutual exclusion if their session lease is deliberately doubled (negative control)', async () => {
    const misread = ({ confirmedMs, ...frame }: ItemFrame): ItemFrame => {
      return { ...frame, confirmedMs: confirmedMs === undefined ? undefined : confirmedMs * 2 }
    }
    const { violations } = await chaos({ seed: 2, ms: 6_000, misread })
    assert.match(violations[0] ?? '', /hold the lock/)
  })
})

describe('a remote client’s session lease when heartbeat acknowledgements are delayed', () => {
  /** Returns how long two clients held the same lock while the first client stalled and was then partitioned. */
  async function overlapMs(misread?: (frame: ItemFrame, now: number) => ItemFrame): Promise<number> {
    await using fleet = await VirtualFleet.start()
    const one = fleet.connect({ sessionTimeoutMs: 3_000, misread })
    const other = fleet.connect({ sessionTimeoutMs: 3_000, misread })
    const held = await fleet.until(one.client.lock('/lock'))
    const next = other.client.lock('/lock')
    one.process.pause(1_450)
    await fleet.advance(1_440)
    // The resuming process receives the member's messages, but its responses are lost.
    fleet.isolate(one)
    let overlap = 0
    const second = await fleet.until(next)
    for (; held.held && second.held; overlap += 1) await fleet.advance(1)
    return overlap
  }

  it('expires before another client can acquire the partitioned client’s lock', async () => {
    assert.equal(await overlapMs(), 0)
  })

  it('is not extended by client requests that the follower has not yet reported to the leader', async () => {
    await using fleet = await VirtualFleet.start({ delayMs: { min: 1, max: 1 } })
    const { machines } = fleet
    const leader = machines.find(({ coord }) => coord?.member.role === 'leader')
    let mayBreak = false
    const connect = (): RemoteProcess<unknown> => {
      const misread = (frame: ItemFrame): ItemFrame => {
        if (mayBreak && frame.isPing) {
          mayBreak = false
          fleet.isolate(one)
          fleet.crash(one.asked)
        }
        return frame
      }
      return fleet.connect<unknown>({ sessionTimeoutMs: 3_000, misread })
    }
    // Connect to a follower, which can die without causing an election.
    let one = connect()
    while (one.asked === leader) one = connect()
    const held = await fleet.until(one.client.lock('/lock'))
    const other = machines.find((machine) => machine !== one.asked)?.coord
    const next = other?.lock('/lock') as Promise<Lock>
    // The heartbeat arrives quickly but its confirmation is delayed, while client frames keep arriving.
    fleet.world.network.delay(leader?.name as string, one.asked.name, { min: 800, max: 800 })
    await fleet.advance(1_000)
    mayBreak = true
    for (let ms = 0; ms < 2_000 && mayBreak; ms += 10) {
      void one.client.exists('/').catch(() => {})
      await fleet.advance(10)
    }
    assert.equal(mayBreak, false)
    const second = await fleet.until(next)
    assert.deepEqual([held.held, second.held], [false, true])
  })

  it('starts when the member asks the leader to create the session, not when the leader replies', async () => {
    await using fleet = await VirtualFleet.start({ delayMs: { min: 1, max: 1 } })
    const leader = fleet.machines.find(({ coord }) => coord?.member.role === 'leader')
    const own = fleet.machines.find((machine) => machine !== leader)
    assert.ok(leader && own?.coord)
    fleet.world.network.delay(leader.name, own.name, { min: 800, max: 800 })
    await fleet.advance(1_000)
    const { clock } = own.process
    let leftMs = 0
    const opening = { timeoutMs: 3_000, requestTimeoutMs: 3_000 }
    const link = own.coord.hosting.door.open(opening, (item) => {
      if (item.kind === 'state' && item.state === 'connected') leftMs = (link.confirmedUntil ?? 0) - clock.now()
    })
    await fleet.advance(2_000)
    assert.ok(leftMs > 2_000 && leftMs < 2_200, `${leftMs} ms`)
  })

  it("keeps a new session from becoming 'connected' if the leader's confirmation arrives after the session timeout", async () => {
    await using fleet = await VirtualFleet.start({ delayMs: { min: 1, max: 1 } })
    const leader = fleet.machines.find(({ coord }) => coord?.member.role === 'leader')
    const own = fleet.machines.find((machine) => machine !== leader)
    assert.ok(leader && own?.coord)
    fleet.world.network.delay(leader.name, own.name, { min: 1_000, max: 1_000 })
    await fleet.advance(1_500)
    const states: string[] = []
    own.coord.hosting.door.open({ timeoutMs: 900, requestTimeoutMs: 3_000 }, (item) => {
      if (item.kind === 'state') states.push(item.state)
    })
    await fleet.advance(5_000)
    assert.ok(!states.includes('connected'), states.join())
  })

  it('allows two lock holders if the lease is wrongly measured from the arrival of the acknowledgement (negative control)', async () => {
    assert.ok((await overlapMs((frame, now) => ({ ...frame, heardAt: now }))) > 0)
  })
})
