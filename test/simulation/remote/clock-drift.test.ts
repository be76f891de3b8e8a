/**
 * Tests locks under worst-case clock drift: the holder's clock is as slow, and the leader's as fast, as the design
 * allows. `SEEDS=100` runs more seeds.
 */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import type { Lock } from '../../../lib/recipes/locks/held.ts'
import { type RemoteProcess, VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'
import { seedsToRun } from '../../support/seeds.ts'

const sessionTimeoutMs = 20_000
const seeds = seedsToRun(12)

describe('under worst-case clock drift', () => {
  /** Returns the longest time for which two processes held the lock. */
  async function overlap(isRemote: boolean): Promise<number> {
    let worst = 0
    for (const seed of seeds) {
      await using fleet = await VirtualFleet.start({ seed, clockDrift: 0.001, join: { sessionTimeoutMs } })
      const { machines } = fleet
      const leader = machines.find(({ coord }) => coord?.member.role === 'leader')
      const [one, other] = machines.filter((machine) => machine !== leader)
      assert.ok(leader?.coord && one?.coord && other?.coord)
      let isAboutToBreak = false
      let sentAt = 0
      // Partition at the worst moment: right after the last frame to arrive has been confirmed.
      const remote: RemoteProcess<unknown> = fleet.connect<unknown>({
        sessionTimeoutMs,
        misspeak: (frame) => {
          sentAt = frame.sentAt
          return frame
        },
        misread: (frame, now) => {
          if (isAboutToBreak && frame.vouchedAt === sentAt && now - sentAt < 10) {
            fleet.isolate(remote)
            isAboutToBreak = false
          }
          return frame
        },
      })
      const holder: Client<unknown> = isRemote ? remote.client : one.coord
      const held = await fleet.until(holder.lock('/lock'))
      let next: Lock | undefined
      void other.coord.lock('/lock').then((lock) => {
        next = lock
      })
      await fleet.advance(1000)
      isAboutToBreak = isRemote
      if (!isRemote) fleet.separate(one)
      // Keep sending frames until the partition starts.
      while (isAboutToBreak) {
        void holder.exists('/').catch(() => {})
        await fleet.advance(7)
      }
      while (next === undefined) await fleet.advance(2)
      let ms = 0
      for (; held.held && next.held; ms += 1) await fleet.advance(1)
      worst = Math.max(worst, ms)
    }
    return worst
  }

  it('a partitioned member loses its lock before another process acquires the lock', async () => {
    assert.equal(await overlap(false), 0)
  })

  it('a partitioned remote client loses its lock before another process acquires the lock', async () => {
    assert.equal(await overlap(true), 0)
  })
})
