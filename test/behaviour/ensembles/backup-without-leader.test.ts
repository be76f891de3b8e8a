import assert from 'node:assert/strict'
import { zxidZero } from '../../../lib/base/zxid.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { MemoryBudget } from '../../../lib/runtime/memory/memory-budget.ts'
import { backupSourceOf, type ExportingMember } from '../../../lib/runtime/store/backup-source.ts'
import { encodeBatch } from '../../../lib/wire/log.ts'
import { Deployment } from '../../support/deployment.ts'
import { replaced } from '../../support/system-faults.ts'
import { folderFor } from '../../support/temp-folder.ts'

const abc = 'a b c'

const exporting = (deployment: Deployment, member: Member): ExportingMember => ({
  clock: deployment.coord('a').recipeContext().clock,
  isVolatile: false,
  peer: () => member.peer,
  isServing: () => false,
  isStopped: () => false,
  isSound: () => true,
  fitsCopy: () => true,
})

describe('the backup of a restarted member without a leader', () => {
  const folder = folderFor('each')

  async function restartAlone(deployment: Deployment, value = ''): Promise<Member> {
    await deployment.start(abc, abc)
    await deployment.advance(3000)
    for (let order = 0; order < 50; order++)
      await deployment.until(deployment.coord('a').create(`/orders/${order}`, value, { parents: true }))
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

  it('is not taken from a replica that has diverged', async () => {
    await using deployment = new Deployment()
    const member = await restartAlone(deployment)
    const isSound = () => false
    const source = backupSourceOf({ ...exporting(deployment, member), isSound, isStopped: () => true }, undefined)
    await assert.rejects(deployment.until(source), { code: 'COORD_CLOSED' })
  })

  it('releases the state if it is aborted between two chunks', async () => {
    await using deployment = new Deployment({ limits: { checkpointEntries: 40 } })
    const member = await restartAlone(deployment, 'x'.repeat(100_000))
    const controller = new AbortController()
    const source = backupSourceOf(exporting(deployment, member), controller.signal)
    assert.equal(member.state.isFrozen, true)
    controller.abort()
    await assert.rejects(source, { name: 'AbortError' })
    assert.equal(member.state.isFrozen, false)
  })

  it("does not read the log's bytes after its first turn, because a new leader lets the log reuse them", async () => {
    await using deployment = new Deployment()
    const member = exporting(deployment, await restartAlone(deployment))
    const { log } = member.peer()!.zab
    const source = backupSourceOf(member, undefined)
    for (const bytes of log.after(zxidZero).map(encodeBatch)) bytes.fill(0xff)
    assert.equal((await source).state.zxid, log.last)
  })

  it('fails and names --store if a copy of the data does not fit', async () => {
    await using deployment = new Deployment()
    const member = await restartAlone(deployment)
    using _full = replaced(MemoryBudget.prototype, 'fitsCopy', () => () => false)
    const failure = { code: 'COORD_SNAPSHOT_FAILED', message: /does not fit.*--store DIR/ }
    await assert.rejects(member.exportSnapshot(folder.at('backup'), {}), failure)
    assert.equal(member.state.isFrozen, false)
  })
})
