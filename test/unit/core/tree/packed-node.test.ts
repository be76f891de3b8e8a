import assert from 'node:assert/strict'
import fc from 'fast-check'
import { InvariantError } from '../../../../lib/base/errors.ts'
import type { Zxid } from '../../../../lib/base/zxid.ts'
import { recentNodesMax } from '../../../../lib/core/tree/node-store.ts'
import {
  packedDataMax,
  packNode,
  requirePacked,
  unpackNode,
  type ZnodeFields,
} from '../../../../lib/core/tree/packed-node.ts'
import type { SessionId } from '../../../../lib/core/tree/session-id.ts'
import { bytes, check, create, Fixture, setData } from './fixture.ts'

const long = fc.oneof(fc.constantFrom(0n, 1n), fc.bigInt({ min: 0n, max: 2n ** 63n - 1n }))
const zxid = long as fc.Arbitrary<Zxid>
const natural = fc.oneof(fc.constantFrom(0, 2 ** 32, 2 ** 48 - 1), fc.nat())
const integer = fc.oneof(fc.constantFrom(0, -1, 2 ** 31 - 1, -(2 ** 31)), fc.integer())
const fields: fc.Arbitrary<ZnodeFields> = fc.record(
  {
    data: fc.option(fc.uint8Array({ maxLength: 40 }), { nil: undefined }),
    mode: fc.constantFrom('persistent', 'ephemeral', 'container', 'ttl'),
    ttlMs: natural,
    ephemeralOwner: long as fc.Arbitrary<SessionId>,
    czxid: zxid,
    mzxid: zxid,
    pzxid: zxid,
    ctime: natural,
    mtime: natural,
    touchedClockMs: natural,
    version: integer,
    creates: natural,
    aversion: integer,
  },
  { noNullPrototype: true },
)

describe('the packed node encoding', () => {
  it('round-trips all fields, and encodes equal nodes identically', () => {
    fc.assert(
      fc.property(fields, (given) => {
        const packed = packNode(given)
        assert.deepEqual(unpackNode(packed), given)
        assert.equal(packNode(unpackNode(packed)), packed)
        requirePacked(packed, undefined, '/')
      }),
    )
  })

  it('inlines data up to the size limit, and stores larger data separately', () => {
    fc.assert(
      fc.property(fields, fc.constantFrom(0, 1, packedDataMax, packedDataMax + 1), (given, length) => {
        const data = new Uint8Array(length).fill(7)
        const packed = packNode({ ...given, data })
        const longData = length > packedDataMax ? data : undefined
        assert.deepEqual(unpackNode(packed, longData), { ...given, data })
        requirePacked(packed, longData, '/')
      }),
    )
  })

  it('throws for a timestamp or counter that is out of range', () => {
    const usual = unpackNode(packNode(fc.sample(fields, { numRuns: 1, seed: 1 })[0] as ZnodeFields))
    for (const field of ['ctime', 'touchedClockMs', 'creates'] as const)
      for (const value of [2 ** 48, -1])
        assert.throws(() => packNode({ ...usual, [field]: value }), InvariantError, `${field} ${value}`)
  })

  it('rejects input that is truncated at any offset @slow', () => {
    fc.assert(
      fc.property(fields, (given) => {
        const packed = packNode({ ...given, data: undefined })
        for (let length = 0; length < packed.length; length += 1) {
          const cut = (): void => requirePacked(packed.slice(0, length), undefined, '/a')
          assert.throws(cut, { code: 'COORD_STORE_DAMAGED' })
        }
      }),
    )
  })
})

describe('a leaf node @slow', () => {
  let fixture: Fixture
  beforeEach(() => {
    fixture = new Fixture()
    fixture.create('/n')
  })

  const nodeOf = (path: string) => fixture.state.tree.existing(path)
  /** Changes enough nodes to evict all earlier nodes from the queue of recent changes. */
  function changeOthers(prefix: string): void {
    for (let index = 0; index <= 2 * recentNodesMax; index += 1) fixture.create(`/${prefix}${index}`)
  }

  it('is stored in packed form unless it was changed recently', () => {
    const stat = nodeOf('/n').stat()
    assert.equal(nodeOf('/n').address, undefined)
    changeOthers('a')
    assert.notEqual(nodeOf('/n').address, undefined)
    assert.deepEqual(nodeOf('/n').stat(), stat)
    fixture.setData('/n', 'other')
    const node = nodeOf('/n')
    assert.equal(node.address, undefined)
    assert.equal(node.version, 1)
    changeOthers('b')
    assert.notEqual(nodeOf('/n').address, undefined)
    assert.deepEqual(nodeOf('/n').data, bytes('other'))
  })

  it('stays unpacked while it has a child @slow', () => {
    changeOthers('a')
    fixture.create('/n/child')
    changeOthers('b')
    assert.equal(nodeOf('/n').address, undefined)
    assert.equal(nodeOf('/n').creates, 1)
    fixture.do({ type: 'delete', path: '/n/child', version: -1 })
    changeOthers('c')
    assert.notEqual(nodeOf('/n').address, undefined)
    assert.equal(nodeOf('/n').creates, 1)
  })

  it('stays unpacked while its data is too large to inline', () => {
    fixture.setData('/n', 'x'.repeat(packedDataMax + 1))
    changeOthers('a')
    assert.equal(nodeOf('/n').address, undefined)
    fixture.setData('/n', 'short')
    changeOthers('b')
    assert.notEqual(nodeOf('/n').address, undefined)
    assert.deepEqual(nodeOf('/n').data, bytes('short'))
  })

  it('is restored when a transaction fails, even if the transaction changed many other nodes', () => {
    changeOthers('a')
    const stat = nodeOf('/n').stat()
    const creates = Array.from({ length: 3 * recentNodesMax }, (_, index) => create(`/m${index}`))
    const root = nodeOf('/').stat()
    fixture.fails({ type: 'multi', operations: [setData('/n', 'lost'), ...creates, check('/nowhere')] })
    assert.deepEqual(nodeOf('/n').stat(), stat)
    assert.deepEqual(nodeOf('/').stat(), root)
  })
})
