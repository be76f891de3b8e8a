import assert from 'node:assert/strict'
import { ReplicatedState } from '../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../lib/core/state/restoration.ts'
import { encodeRecords, encodeSlice, readRecords } from '../../../lib/wire/stored.ts'
import { bytes, Fixture } from '../core/tree/fixture.ts'

const plain = Array.from({ length: 50 }, (_, index) => `child-${index}`)

/** Returns a state whose leaves are packed, as they are after a restore. */
function packedState(): ReplicatedState {
  const fixture = new Fixture()
  for (const parent of ['', '/a', '/a/größe']) {
    if (parent !== '') fixture.create(parent)
    for (const name of [...plain, 'é', '名前', '.hidden', 'x'.repeat(255), 'x'.repeat(256)])
      fixture.do({ type: 'create', path: `${parent}/${name}`, data: bytes(name), mode: 'persistent' })
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'r' }]
    fixture.do({ type: 'create', path: `${parent}/guarded`, data: undefined, mode: 'persistent', acl })
  }
  const restoration = new TreeRestoration()
  readRecords(encodeRecords(fixture.state.freeze().take(Number.POSITIVE_INFINITY)), restoration)
  return new ReplicatedState(restoration.finish())
}

describe('a slice of a snapshot', () => {
  for (const weightMax of [1, 700, 5000, 1_000_000])
    it(`of ${weightMax} bytes is encoded like its records, but creates few of them`, () => {
      const [direct, byRecords] = [packedState().freeze(), packedState().freeze()]
      let created = 0
      const counting: Parameters<typeof encodeSlice>[0] = {
        read: (weight, sink) =>
          direct.read(weight, {
            ...sink,
            add: (record) => {
              created += 1
              sink.add(record)
            },
          }),
      }
      while (!byRecords.isDone)
        assert.deepEqual(encodeSlice(counting, weightMax), encodeRecords(byRecords.take(weightMax)))
      assert.deepEqual([direct.isDone, direct.records], [true, direct.total])
      assert.ok(created < direct.total / 2, `${created} of ${direct.total}`)
    })
})
