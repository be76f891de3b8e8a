/**
 * Divergence is detected while a checkpoint is being written. Restarting from that checkpoint would restore the
 * incorrect state.
 */
import assert from 'node:assert/strict'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { leaderFirst } from '../../support/coords.ts'
import { diverge } from './diverge.ts'

describe('a member that detects replica divergence while writing a checkpoint @slow', () => {
  for (const syncMs of [150, 250, 400]) {
    it(`replays its log and resumes serving clients (fsync takes ${syncMs} ms)`, async () => {
      const limits = { checkpointEntries: 12, checkpointShare: 0 }
      await using ensemble = await TestEnsemble.create<3, string>(
        { size: 3, seed: 75, durable: true, valueEncoding: 'utf8' },
        { limits },
      )
      const [leader, wrong, gone] = leaderFirst(ensemble.coords)
      await ensemble.until(wrong.create('/before', 'x'))
      await ensemble.advance(50)
      ensemble.crash(gone)
      diverge(ensemble, wrong)
      ensemble.slowDisk(wrong, syncMs)
      for (let number = 0; number < 14; number += 1) void leader.create(`/n${number}`, '').catch(() => {})
      await ensemble.advance(15_000)
      assert.equal(wrong.explain().noLeader, undefined)
    })
  }
})
