import assert from 'node:assert/strict'
import { parseListing } from '../../../../lib/runtime/archive/layout.ts'
import { Maintenance } from '../../../../lib/runtime/archive/maintenance.ts'

describe('the cleanup of an archive', () => {
  it('deletes nothing once the lease names another ensemble', async () => {
    const listing = parseListing(['v1/a/a/0000000100000001.log.0000000000000000.000001'])
    const source = { peer: { status: { cluster: 'ours' } }, directory: 'a/b', firstEpoch: 2 }
    const deletedIfLeaseNames = async (cluster: string): Promise<number> => {
      let deleted = 0
      const context = { store: { delete: async () => void deleted++ }, record: () => ({ cluster }) }
      await new Maintenance(context as never).sweep(source as never, listing, new AbortController().signal)
      return deleted
    }
    assert.deepEqual([await deletedIfLeaseNames('ours'), await deletedIfLeaseNames('successor')], [1, 0])
  })
})
