import assert from 'node:assert/strict'
import { ArchivedReplicas } from '../../support/archived-replicas.ts'

describe('ids with an archive', () => {
  it('do not repeat after a crash of all replicas @slow', async () => {
    await using replicas = new ArchivedReplicas()
    const all = await replicas.three()
    const ids = all[1].coord.names('/names').ids({ block: 1 })
    let last = 0
    for (let count = 0; count < 5; count += 1) last = await replicas.until(ids.next())
    replicas.crash(...all)
    const next = await replicas.join()
    assert.ok((await replicas.until(next.coord.names('/names').ids().next())) > last)
  })

  it('need few uploads for a bulk import, and outlast an outage of the archive @slow', async () => {
    await using replicas = new ArchivedReplicas()
    const { coord } = await replicas.join()
    let uploads = 0
    replicas.faultOf = (_, call) => {
      if (call === 'put') uploads += 1
      return undefined
    }
    const ids = coord.names('/names').ids()
    const take = async (count: number): Promise<number> => {
      for (let index = 1; index < count; index += 1) await ids.next()
      return ids.next()
    }
    assert.equal(await replicas.until(take(10_000)), 10_000)
    assert.ok(uploads < 20, `${uploads} uploads`)
    replicas.faultOf = () => ({ failure: 'rejected' })
    assert.equal(await replicas.until(take(20_000)), 30_000)
  })
})
