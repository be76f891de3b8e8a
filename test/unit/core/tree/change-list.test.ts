import assert from 'node:assert/strict'
import { PackedChanges, unpackedChangesMax } from '../../../../lib/core/tree/change-list.ts'
import type { TreeChange } from '../../../../lib/core/tree/operation.ts'

describe('a long list of changes @slow', () => {
  it('returns every change, although it packs the runs of deletions', () => {
    const acl = [{ scheme: 'digest', id: 'a:b', permissions: 'r' }]
    const changes = Array.from(
      { length: unpackedChangesMax + 5000 },
      (_, index): TreeChange => ({
        type: index === unpackedChangesMax + 2000 ? 'created' : 'deleted',
        path: `/é"/${index}`,
        acl: index % 3 === 0 ? acl : undefined,
        parentAcl: index % 5 === 0 ? acl : undefined,
        data: undefined,
      }),
    )
    const list = new PackedChanges(changes)
    assert.deepEqual(list.slice(0, list.length), changes)
    assert.equal(list.at(changes.length), undefined)
    assert.equal(list.abridged.length, changes.length - 3 * 1024)
  })
})
