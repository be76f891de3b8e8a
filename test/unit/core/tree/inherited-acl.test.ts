import assert from 'node:assert/strict'
import type { AclEntry } from '../../../../lib/core/tree/acl.ts'
import { widenedMark } from '../../../../lib/core/tree/inherited-acl.ts'
import type { SnapshotRecord } from '../../../../lib/core/tree/operation.ts'
import { create, Fixture } from './fixture.ts'
import { digestOfState, recordsOf, stateFrom } from './state.ts'

const aclFor = (id: string): AclEntry[] => [
  { scheme: 'world', id: 'anyone', permissions: 'a' },
  { scheme: 'ip', id, permissions: 'cdrw' },
]

describe('setAcl above packed leaves that inherit', () => {
  const paths = Array.from({ length: 40 }, (_, index) => `/parent/${index}`)
  let fixture: Fixture
  const setAcl = (acl: readonly AclEntry[]): unknown =>
    fixture.do({ type: 'setAcl', path: '/parent', acl, version: -1 })

  beforeEach(() => {
    fixture = new Fixture()
    fixture.do(create('/parent', { acl: [{ scheme: 'world', id: 'anyone', permissions: 'ca' }] }))
    for (const path of paths) fixture.do(create(path, { isOfRecipe: true }))
    setAcl(aclFor('10.0.0.1'))
    fixture.state.tree.settle(0)
  })

  it('leaves them packed, with one array for all', () => {
    const { tree } = fixture.state
    const packed = tree.packedCount
    setAcl(aclFor('10.0.0.2'))
    assert.ok(packed >= paths.length)
    assert.equal(tree.packedCount, packed)
    assert.deepEqual([...new Set(paths.map((path) => tree.existing(path).acl))], [[widenedMark, ...aclFor('10.0.0.2')]])
  })

  it('does not change a snapshot in progress, and the next restores one array with the mark', () => {
    const { state } = fixture
    const before = digestOfState(state)
    const frozen = state.freeze()
    const records: SnapshotRecord[] = []
    while (records.length < paths.length / 2) records.push(...frozen.take(1))
    for (const id of ['10.0.0.2', '10.0.0.3']) setAcl(aclFor(id))
    while (!frozen.isDone) records.push(...frozen.take(1))
    assert.equal(digestOfState(stateFrom(records)), before)
    const { tree } = stateFrom([...recordsOf(state)].map((record) => structuredClone(record)))
    assert.deepEqual([...new Set(paths.map((path) => tree.existing(path).acl))], [[widenedMark, ...aclFor('10.0.0.3')]])
  })
})

it("a recipe's node has no ACL to store below a root in which everyone may create", () => {
  const fixture = new Fixture()
  fixture.do({ type: 'setAcl', path: '/', acl: [{ scheme: 'world', id: 'anyone', permissions: 'cr' }], version: -1 })
  fixture.do(create('/a/b', { isOfRecipe: true, parents: true }))
  assert.deepEqual(
    ['/a', '/a/b'].map((path) => fixture.state.tree.existing(path).acl),
    [undefined, undefined],
  )
})
