import assert from 'node:assert/strict'
import { joinEnsemble } from '../../../lib/index.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { MemoryBudget } from '../../../lib/runtime/memory/memory-budget.ts'
import { Deployment } from '../../support/deployment.ts'
import { replaced } from '../../support/system-faults.ts'
import { folderFor } from '../../support/temp-folder.ts'

const abc = 'a b c'

describe('the backup of a restarted member without a leader', () => {
  const folder = folderFor('each')

  async function restartAlone(deployment: Deployment): Promise<Member> {
    await deployment.start(abc, abc)
    await deployment.advance(3000)
    for (let order = 0; order < 50; order++)
      await deployment.until(deployment.coord('a').create(`/orders/${order}`, order, { parents: true }))
    await deployment.stop(abc)
    await deployment.start('a', abc, { waitFor: 'start' })
    await deployment.advance(1000)
    return deployment.machine('a').member ?? assert.fail('a has not started')
  }

  for (const hasCheckpoint of [false, true])
    it(`has every acknowledged write, ${hasCheckpoint ? 'with' : 'without'} a checkpoint`, async () => {
      await using deployment = new Deployment({ limits: { checkpointEntries: hasCheckpoint ? 40 : 10_000 } })
      const member = await restartAlone(deployment)
      const applied = member.state.lastZxid
      assert.equal(applied > 0n, hasCheckpoint)
      await member.exportSnapshot(folder.at('backup'), {})
      assert.equal(member.state.lastZxid, applied)
      await using restored = await joinEnsemble({ restoreFrom: folder.at('backup') })
      assert.equal((await restored.exists('/orders'))?.numChildren, 50)
      await deployment.start('b c', abc)
      await deployment.until(deployment.coord('a').create('/later'))
    })

  it('fails and names --store if a copy of the data does not fit', async () => {
    await using deployment = new Deployment()
    const member = await restartAlone(deployment)
    using _full = replaced(MemoryBudget.prototype, 'fits', () => () => false)
    const failure = { code: 'COORD_SNAPSHOT_FAILED', message: /does not fit.*--store DIR/ }
    await assert.rejects(member.exportSnapshot(folder.at('backup'), {}), failure)
    assert.equal(member.state.isFrozen, false)
  })
})
