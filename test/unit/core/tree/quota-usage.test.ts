/** Quota usage is updated incrementally, and must always equal a full count of the tree. */
import assert from 'node:assert/strict'
import fc from 'fast-check'
import type { DataTree } from '../../../../lib/core/tree/data-tree.ts'
import type { Operation, SubOperation } from '../../../../lib/core/tree/operation.ts'
import { parentOf } from '../../../../lib/core/tree/path.ts'
import {
  formatUsage,
  limitsPathOf,
  type QuotaUsage,
  statsPathOf,
  termsIn,
  withInnerSuffix,
} from '../../../../lib/core/tree/quota.ts'
import { bytes, check, create, Fixture, remove, setData } from './fixture.ts'
import { recordsOf, stateFrom, walk } from './state.ts'

const paths = ['/a', '/a/b', '/a/b/c', '/b', '/b/a'] as const

/** Computes the usage of each quota by visiting every node. */
function counted(tree: DataTree): Map<string, QuotaUsage> {
  const usage = new Map(
    paths.filter((path) => tree.find(limitsPathOf(path))).map((path) => [path as string, { count: 0, bytes: 0 }]),
  )
  for (const { path, node } of walk(tree, '/'))
    for (let at = path; at !== '/'; at = parentOf(at)) {
      const quota = usage.get(at)
      if (quota === undefined) continue
      usage.set(at, { count: quota.count + 1, bytes: quota.bytes + node.dataLength })
      if (!termsIn(tree.find(limitsPathOf(at))?.data).isInner) break
    }
  return usage
}

const bytesIn = (tree: DataTree): number => [...walk(tree, '/')].reduce((sum, { node }) => sum + node.dataLength, 0)

function assertCounted(tree: DataTree): void {
  for (const [path, usage] of counted(tree)) assert.deepEqual(tree.quotasOf(path).at(-1)?.usage, usage, path)
  assert.equal(tree.dataBytes, bytesIn(tree))
  const parents = [...walk(tree, '/')].filter(({ node }) => node.numChildren > 0 && node.data !== undefined)
  assert.equal(tree.parents.withData, parents.length)
}

const isQuotaNode = (path: string): boolean => path.startsWith('/zookeeper/quota/')

describe('quota usage', () => {
  it('matches a full recount of the nodes, even after a failed transaction or a snapshot restore @slow', () => {
    const path = fc.constantFrom(...paths)
    const ofQuota = fc
      .tuple(path, fc.boolean())
      .map(([at, isLimits]) => (isLimits ? limitsPathOf(at) : statsPathOf(at)))
    const any = fc.oneof(path, ofQuota)
    const limits = fc.constantFrom(bytes('count=3,bytes=-1'), withInnerSuffix(bytes('count=3,bytes=-1')))
    const operation: fc.Arbitrary<SubOperation> = fc.oneof(
      fc
        .tuple(any, limits)
        .map(([at, data]) => create(at, { parents: true, data: isQuotaNode(at) ? data : bytes(at) })),
      fc.tuple(path, limits).map(([at, data]): SubOperation => {
        return { type: 'setData', path: limitsPathOf(at), data, version: -1 }
      }),
      path.map((at) => setData(at, `${at}${at}`)),
      any.map((at) => remove(at)),
    )
    const multi = fc
      .tuple(fc.array(operation, { maxLength: 6 }), fc.boolean())
      .map(([some, fails]): Operation => ({ type: 'multi', operations: fails ? [...some, check('/missing')] : some }))
    const subtree = path.map((at): Operation => ({ type: 'delete', path: at, version: -1, recursive: true }))
    const whole = fc.oneof<fc.Arbitrary<Operation>[]>(operation, operation, operation, multi, subtree)
    const run = (operations: readonly Operation[]): void => {
      const fixture = new Fixture()
      for (const one of operations) {
        fixture.do(one)
        assertCounted(fixture.state.tree)
      }
      const { state } = fixture
      state.tree.publishConfiguration(bytes('of the ensemble'), { zxid: state.lastZxid, timeMs: 0, clockMs: 0 })
      assertCounted(state.tree)
      assertCounted(stateFrom(recordsOf(state)).tree)
      const frozen = state.freeze()
      const records = []
      while (!frozen.isDone) records.push(...frozen.take(1000))
      assertCounted(stateFrom(records).tree)
    }
    fc.assert(fc.property(fc.array(whole, { maxLength: 25 }), run), { numRuns: 500 })
  })

  it('includes the nodes under a nested quota only if that quota was set by a remote client', () => {
    const fixture = new Fixture()
    fixture.multi(create('/a'), create('/a/b'))
    const [own, ofClient] = [bytes('count=9,bytes=-1'), withInnerSuffix(bytes('count=9,bytes=-1'))]
    fixture.multi(create(limitsPathOf('/a'), { parents: true, data: own }))
    fixture.multi(create(limitsPathOf('/a/b'), { parents: true, data: ofClient }))
    fixture.create('/a/b/c')
    const used = () => ['/a', '/a/b'].map((path) => fixture.state.tree.quotasOf(path).at(-1)?.usage.count)
    assert.deepEqual(used(), [3, 2])
    for (const [data, counts] of [
      [own, [1, 2]],
      [ofClient, [3, 2]],
    ] as const) {
      fixture.do({ type: 'setData', path: limitsPathOf('/a/b'), data, version: -1 })
      assert.deepEqual(used(), counts)
    }
  })

  it('is updated in the stats nodes as soon as a nested quota is added or removed', () => {
    const fixture = new Fixture()
    fixture.multi(create('/a'), create('/a/b'), create('/a/b/c', { data: bytes('xyz') }))
    const setQuota = (path: string): void => {
      const [limits, stats] = [limitsPathOf(path), statsPathOf(path)]
      fixture.multi(create(limits, { parents: true, data: bytes('count=1,bytes=-1') }), create(stats))
    }
    const shown = (path: string) => new TextDecoder().decode(fixture.state.tree.find(statsPathOf(path))?.data)
    setQuota('/a')
    assert.equal(shown('/a'), formatUsage({ count: 3, bytes: 3 }))
    setQuota('/a/b')
    assert.deepEqual([shown('/a'), shown('/a/b')], ['count=1,bytes=0', 'count=2,bytes=3'])
    fixture.delete(limitsPathOf('/a/b'))
    assert.equal(shown('/a'), 'count=3,bytes=3')
  })
})
