/** The children of a large node are sorted in steps, between which they change. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { LeafIndex } from '../../../../lib/core/tree/leaf-index.ts'
import { LeafStore } from '../../../../lib/core/tree/leaf-store.ts'
import type { TreeRequest } from '../../../../lib/core/tree/operation.ts'
import { Random } from '../../../../lib/testing/random.ts'
import { lowerThresholds } from '../../../support/thresholds/index.ts'
import { alice, Fixture, stampOf } from './fixture.ts'

describe('sorting the children of a large node', () => {
  let thresholds: Disposable
  beforeEach(
    () => (thresholds = lowerThresholds((name) => /(znode|node-store|sorted-names|leaf-index)\.ts/.test(name))),
  )
  afterEach(() => thresholds[Symbol.dispose]())

  for (const changesPerStep of [1, 30])
    it(`ends with the current names after ${changesPerStep} changes per step @slow`, () => {
      for (let seed = 1; seed <= 10; seed++) {
        const [random, fixture, names] = [new Random(seed, 'names'), new Fixture(), new Set<string>()]
        const add = (): void => {
          const name = `${random.between(0, 1e9)}`
          fixture.create(`/p/${name}`)
          names.add(name)
        }
        fixture.create('/p')
        while (names.size < 60) add()
        const parent = fixture.state.tree.existing('/p')
        let steps = 0
        for (; !parent.sortSome(); steps++) {
          assert.ok(steps < 2 * names.size, 'the sort ends')
          for (let change = 0; change < changesPerStep; change++) {
            const name = random.pick([...names])
            if (random.chance(0.5)) fixture.setData(`/p/${name}`, 'a value that is too long to be packed')
            else {
              fixture.delete(`/p/${name}`)
              names.delete(name)
              add()
            }
          }
        }
        assert.ok(steps > 10)
        assert.deepEqual(parent.listChildren(), [...names].sort())
      }
    })

  /** Counts the steps of an entry before its first deletion. */
  function stepsBeforeDeleting({ state }: Fixture, request: TreeRequest): number {
    const before = state.tree.nodeCount
    const steps = state.applyInSteps({ ...stampOf(Number(state.lastZxid) + 1), level: 8 }, request, () => {})
    let count = 0
    while (state.tree.nodeCount === before && steps.next().done !== true) count += 1
    return count
  }

  it('pauses a recursive delete and the end of a session', () => {
    for (const mode of ['persistent', 'ephemeral'] as const) {
      const fixture = new Fixture()
      fixture.create('/p')
      for (let name = 0; name < 100; name++) fixture.create(`/p/${name}`, mode)
      const removal = { type: 'delete', path: '/p', version: -1, recursive: true } as const
      const request = fixture.writeRequest(mode === 'persistent' ? removal : { type: 'closeSession' }, alice)
      assert.ok(stepsBeforeDeleting(fixture, request) > 20, mode)
    }
  })

  it('hashes each name only once while the index grows', () => {
    const store = new LeafStore()
    const [index, hashes] = [new LeafIndex(store), mock.method(store, 'nameHashAt')]
    for (let name = 0; name < 1000; name++) index.add(store.add('x', `${name}`, 0), `${name}`)
    assert.ok(hashes.mock.callCount() < 1020, `${hashes.mock.callCount()}`)
  })
})
