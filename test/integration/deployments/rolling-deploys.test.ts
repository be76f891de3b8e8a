/**
 * Rolling deploys of in-memory members under load. As with an orchestrator, each member is replaced by a new process of
 * the same name once the previous replacement has joined. Set ROUNDS=20 for a long run, in which the writers are
 * throttled because every write is read back at the end.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Prng } from '../../simulation/core/prng.ts'
import { firstSeed } from '../../support/seeds.ts'
import { type App, AppFleet } from '../processes/fleet.ts'

const rounds = (short: number): number => Number(process.env['ROUNDS'] ?? short)
const paceMs = rounds(0) > 5 ? 10 : 0
const seed = firstSeed()

async function withFleet(size: number, run: (fleet: AppFleet) => Promise<void>): Promise<void> {
  await using fleet = new AppFleet('none', size)
  await fleet.start(paceMs)
  await fleet.progress(20)
  await run(fleet)
  await fleet.leader()
  await fleet.check()
  console.log(
    `      ${fleet.acknowledged.size} acknowledged writes, none lost; ${fleet.leaderChanges} changes of the leader; the longest gap between two writes ${Math.round(fleet.longestGapMs)} ms`,
  )
}

describe('a rolling deploy of in-memory members', () => {
  it(`loses no writes and causes at most one leader change per restart (3 members, ${rounds(2)} rounds)`, () =>
    withFleet(3, async (fleet) => {
      for (let round = 0; round < rounds(2); round++) {
        for (let index = 0; index < fleet.size; index++) {
          await fleet.leader()
          const before = fleet.leaderChanges
          await (fleet.apps[index] as App).end()
          await fleet.launchWriter(index, paceMs)
          await fleet.progress(10)
          await fleet.leader()
          const changes = fleet.leaderChanges - before
          assert.ok(changes <= 1, `round ${round}, member ${index}: ${changes} changes of the leader`)
        }
      }
    }))

  it(`VO3: loses no writes if a second member is killed during a restart (5 members, ${rounds(1)} rounds)`, () =>
    withFleet(5, async (fleet) => {
      const random = new Prng(seed, 'kills')
      for (let round = 0; round < rounds(1); round++) {
        for (let index = 0; index < fleet.size; index++) {
          await fleet.leader()
          // With two of five members down, a quorum still has its in-memory state.
          const victim = (index + random.between(1, fleet.size - 1)) % fleet.size
          const kill = async (): Promise<void> => {
            await sleep(random.between(0, 1500))
            await (fleet.apps[victim] as App).kill()
            await fleet.launchWriter(victim, paceMs)
          }
          const replace = async (): Promise<void> => {
            await (fleet.apps[index] as App).end()
            await fleet.launchWriter(index, paceMs)
          }
          await Promise.all(index % 2 === round % 2 ? [kill(), replace()] : [replace()])
          await fleet.progress(10)
        }
      }
    }))
})
