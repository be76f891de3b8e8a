import assert from 'node:assert/strict'
import type { SnapshotRecord } from '../../../../lib/core/tree/operation.ts'
import { bytes, create, Fixture, stampOf } from './fixture.ts'
import { stateFrom } from './state.ts'

describe('a packed leaf within one entry', () => {
  let fixture: Fixture
  beforeEach(() => {
    fixture = new Fixture()
    fixture.do(create('/leaf', { data: bytes('old') }))
    fixture.state.tree.settle(0)
    fixture.state.tree.beginEntry()
  })

  it('is one object for all lookups, so that each sees the changes made through the other', () => {
    const { tree } = fixture.state
    const [first, second] = [tree.existing('/leaf'), tree.findNearest('/leaf/below').node]
    const packed = tree.packedCount
    for (const node of [first, second]) tree.setData({ path: '/leaf', node }, bytes('new'), stampOf(9))
    assert.equal(tree.existing('/leaf').version, 2)
    assert.equal(tree.packedCount, packed - 1)
  })

  it('does not overwrite a value that an earlier lookup has returned', () => {
    const { tree } = fixture.state
    const value = tree.existing('/leaf').copyOfData()
    tree.setData({ path: '/leaf', node: tree.existing('/leaf') }, bytes('new'), stampOf(9))
    assert.deepEqual([...(value ?? [])], [...bytes('old')])
  })

  it('appears once in a snapshot that reads it between its lookup and its change', () => {
    const { state } = fixture
    for (const name of ['a', 'b']) fixture.create(`/${name}`)
    state.tree.settle(0)
    const frozen = state.freeze()
    const nodes = ['/leaf', '/a', '/b'].map((path) => ({ path, node: state.tree.existing(path) }))
    const records: SnapshotRecord[] = []
    while (!records.some((record) => record.kind === 'node' && record.path === '/a')) records.push(...frozen.take(1))
    for (const located of nodes) state.tree.detach(located, stampOf(9).zxid)
    while (!frozen.isDone) records.push(...frozen.take(1))
    assert.equal(stateFrom(records).tree.nodeCount, 7)
  })
})
