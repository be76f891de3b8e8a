/** A store that is reopened yields its checkpoint, so the replica is behind until a leader commits its log again. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { leaderFirst } from '../../support/coords.ts'
import { codeOf } from '../../support/outcomes.ts'

describe('a member with readOnly whose commit has failed @slow', () => {
  const options = { size: 3, seed: 1, durable: true, readOnly: true, syncMs: 2, networkDelayMs: 2 } as const

  for (const role of ['leader', 'follower'])
    it(`never reads an earlier state as the ${role}, and serves stale reads again once it has recovered`, async () => {
      await using ensemble = await createTestEnsemble(options)
      const [leader, follower, other] = leaderFirst(ensemble.coords)
      const own = role === 'leader' ? leader : follower
      await ensemble.until(own.create('/config'))
      ensemble.failNextCommit(own, 'lost')
      void codeOf(other.create('/other'))
      const reads: Promise<string>[] = []
      for (let step = 0; step < 300; step += 1) {
        reads.push(codeOf(own.getData('/config')))
        await ensemble.advance(2)
      }
      assert.deepEqual([...new Set(await ensemble.until(Promise.all(reads)))], ['done'])
      await ensemble.advance(5000)
      ensemble.partition(
        [own],
        ensemble.coords.filter((coord) => coord !== own),
      )
      await ensemble.advance(4000)
      assert.deepEqual([own.state, await ensemble.until(codeOf(own.getData('/config')))], ['suspended', 'done'])
    })

  it('rejects reads while it is also cut off', async () => {
    await using ensemble = await createTestEnsemble(options)
    const [leader, own, other] = leaderFirst(ensemble.coords)
    await ensemble.until(own.create('/config'))
    ensemble.failNextCommit(own, 'lost')
    await ensemble.until(leader.create('/other'))
    ensemble.partition([own], [leader, other])
    await ensemble.advance(3000)
    assert.match(await ensemble.until(codeOf(own.getData('/config'))), /^COORD_(?:NO_QUORUM|SESSION_EXPIRED)$/)
  })
})
