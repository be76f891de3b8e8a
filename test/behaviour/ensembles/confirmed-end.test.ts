/** A member that truncates its log on purpose does not report lost commits, even if that commit fails. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { warningsOf } from '../../support/coords.ts'
import { advanceUntil } from '../../support/until.ts'

describe('a deposed leader that truncates its log @slow', () => {
  for (const commits of [0, 1, 2])
    it(`reports no lost commits if its commit ${commits + 1} fails`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, voters: 3, durable: true, syncMs: 2, seed: 1 })
      const isLeader = ({ member }: Coord): boolean => member.role === 'leader'
      const leader = ensemble.coords.find(isLeader) as Coord
      const followers = ensemble.coords.filter((coord) => coord !== leader) as [Coord, Coord]
      await ensemble.advance(5000)
      const warnings = warningsOf(leader)
      ensemble.partition([leader], followers)
      leader.create('/never-committed').catch(() => {})
      await advanceUntil(ensemble, () => followers.some(isLeader), 'an election')
      await ensemble.advance(5000)
      ensemble.slowDisk(leader, 500)
      const before = leader.member.written.commits
      ensemble.heal()
      await advanceUntil(ensemble, () => leader.member.written.commits >= before + commits, 'the earlier commits')
      ensemble.failNextCommit(leader, 'written')
      await ensemble.until(followers[0].create('/committed'))
      await ensemble.advance(20_000)
      assert.match(warnings.join(), /the sync failed/)
      assert.doesNotMatch(warnings.join(), /lost commits/)
    })
})
