import assert from 'node:assert/strict'
import fc from 'fast-check'
import type { CoordError } from '../../../lib/base/errors.ts'
import { ReplicatedState } from '../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../lib/core/state/restoration.ts'
import type { SnapshotRecord } from '../../../lib/core/tree/operation.ts'
import { decodeBatch, encodeBatch } from '../../../lib/wire/log.ts'
import { encodeRecords, type RecordSink, readRecords } from '../../../lib/wire/stored.ts'
import { decodeRecords } from '../../support/records.ts'
import { bytes, Fixture } from '../core/tree/fixture.ts'
import { digestOfState } from '../core/tree/state.ts'
import { batches } from './samples.ts'

/** Returns the records of a tree with every kind of node, and with both adjacent and non-adjacent siblings. */
function treeWith(names: readonly string[], hasQuota = false): readonly SnapshotRecord[] {
  const fixture = new Fixture()
  if (hasQuota) {
    for (const path of ['/a', '/zookeeper/quota/a']) fixture.create(path)
    fixture.do({
      type: 'create',
      path: '/zookeeper/quota/a/zookeeper_limits',
      data: bytes('count=500,bytes=-1'),
      mode: 'persistent',
    })
  }
  for (const parent of ['', '/a', '/a/b']) {
    if (parent !== '') fixture.do({ type: 'create', path: parent, data: bytes(''), mode: 'persistent' })
    for (const name of names)
      fixture.do({ type: 'create', path: `${parent}/${name}`, data: bytes(name), mode: 'persistent' })
  }
  fixture.create('/a/gone-with-alice', 'ephemeral')
  fixture.create('/a/container', 'container')
  fixture.do({ type: 'create', path: '/a/null', data: undefined, mode: 'persistent' })
  fixture.do({ type: 'create', path: '/a/long', data: new Uint8Array(600), mode: 'persistent' })
  for (const name of names.slice(0, 2))
    fixture.do({ type: 'setData', path: `/a/${name}`, data: bytes('x'), version: -1 })
  return fixture.state.freeze().take(Number.POSITIVE_INFINITY)
}

/** Returns the outcome of restoring a chunk: the state's digest and counters, or the error code. */
function outcomeOf(read: (restoration: TreeRestoration) => void): string {
  try {
    const restoration = new TreeRestoration()
    read(restoration)
    const state = new ReplicatedState(restoration.finish())
    return `${digestOfState(state)} ${state.tree.nodeCount} ${state.tree.dataBytes} ${JSON.stringify(state.tree.parents)} ${JSON.stringify(state.tree.quotasOf('/a/b').at(-1)?.usage)}`
  } catch (error) {
    return (error as CoordError).code
  }
}

const asRecords = (chunk: Uint8Array) =>
  outcomeOf((to) =>
    decodeRecords(chunk).forEach((record) => {
      to.add(record)
    }),
  )
const asBytes = (chunk: Uint8Array) => outcomeOf((to) => readRecords(chunk, to))

type NodeRecord = Extract<SnapshotRecord, { kind: 'node' }>

/** Corrupts the czxid or mzxid of a packed node with a zxid far in the future. */
const late = (packed: string, at: number): string => `${packed.slice(0, at)}\x7f${packed.slice(at + 1)}`

const damages: readonly ((node: NodeRecord) => readonly SnapshotRecord[])[] = [
  (node) => [node, node],
  () => [],
  (node) => [{ ...node, path: `${node.path}/` }],
  (node) => [{ ...node, path: node.path.replace(/[^/]+$/, '..') }],
  (node) => [{ ...node, path: node.path.replace(/[^/]+$/, 'a\nb') }],
  (node) => [{ ...node, path: node.path.replace(/[^/]+$/, 'missing/child') }],
  (node) => [{ ...node, packed: node.packed.slice(0, 10) }],
  (node) => [{ ...node, packed: late(node.packed, 2) }],
  (node) => [{ ...node, packed: late(node.packed, 22) }],
  (node) => [{ ...node, packed: `${node.packed}${'x'.repeat(513)}` }],
]

describe('checkpoint decoding', () => {
  const name = fc.constantFrom('a', 'child-1', '.hidden', '...', 'größe', '名前', 'a b', '~', 'x'.repeat(80), 'tree')
  const names = fc.uniqueArray(name, { minLength: 2, maxLength: 10 }).map((all) => all.filter((one) => one !== 'a'))

  it('gives the same result on the fast path as record by record, for intact and corrupted input @slow', () => {
    const seen = new Set<string>()
    fc.assert(
      fc.property(
        names,
        fc.nat(),
        fc.boolean(),
        fc.option(fc.nat(damages.length - 1)),
        (some, at, hasQuota, damage) => {
          const records = [...treeWith(some, hasQuota)]
          const first = records.findIndex(({ kind }) => kind === 'node') + 1
          const index = first + (at % (records.length - first))
          if (damage !== null)
            records.splice(index, 1, ...(damages[damage] as (typeof damages)[0])(records[index] as NodeRecord))
          const chunk = encodeRecords(records)
          const outcome = asBytes(chunk)
          assert.equal(outcome, asRecords(chunk))
          if (damage === null) assert.ok(outcome.includes(' '), outcome)
          seen.add(outcome)
        },
      ),
      { numRuns: 60 },
    )
    assert.ok(seen.has('COORD_STORE_DAMAGED'))
  })

  it('uses the fast path for consecutive ordinary leaf nodes', () => {
    const children = Array.from({ length: 100 }, (_, index) => `child-${index}`)
    const chunk = encodeRecords(treeWith(children))
    const restoration = new TreeRestoration()
    let records = 0
    const sink: RecordSink = {
      add: (record) => {
        records += 1
        restoration.add(record)
      },
      addLeaf: (leaf) => restoration.addLeaf(leaf),
    }
    readRecords(chunk, sink)
    assert.equal(restoration.finish().tree.nodeCount, 310)
    assert.ok(records < 20, `${records} were made`)
  })
})

describe('log batch decoding', () => {
  it('rejects a batch that is truncated or has trailing bytes', () => {
    for (const batch of batches) {
      const bytes = encodeBatch(batch)
      for (let length = 0; length < bytes.length; length += 1)
        assert.throws(
          () => decodeBatch(bytes.slice(0, length)),
          { code: 'COORD_PROTOCOL' },
          `${length} of ${bytes.length} bytes`,
        )
      assert.throws(() => decodeBatch(Uint8Array.of(...bytes, 0)), { code: 'COORD_PROTOCOL' })
    }
  })
})
