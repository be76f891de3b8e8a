import assert from 'node:assert/strict'
import { Heap } from '../../../lib/base/heap.ts'
import { stableHash } from '../../../lib/base/stable-hash.ts'

interface Item {
  readonly id: number
  rank: number
  index: number
}

describe('Heap', () => {
  for (const hasRanks of [true, false])
    it(`stays ordered while items ${hasRanks ? 'with' : 'without'} ranks are added, moved and removed`, () => {
      let draws = 0
      const random = (below: number): number => stableHash(`${draws++}`) % below
      const compare = (a: Item, b: Item): number => a.rank - b.rank || a.id - b.id
      const heap = new Heap<Item>(hasRanks ? (a, b) => a.id < b.id : (a, b) => compare(a, b) < 0, (item, index) => {
        item.index = index
      })
      const items: Item[] = []
      for (let id = 0; id < 4000; id += 1) {
        const isGrowing = id % 400 < 180
        const [item] = items.splice(random(items.length + 1), random(3) < (isGrowing ? 1 : 3) ? 1 : 0)
        const placed = item ?? { id, rank: 0, index: -1 }
        if (item !== undefined && random(3) > 0) heap.removeAt(item.index)
        else {
          placed.rank = random(20)
          if (item === undefined) heap.push(placed, hasRanks ? placed.rank : undefined)
          else heap.replaceAt(item.index, item, hasRanks ? item.rank : undefined)
          items.push(placed)
        }
        assert.equal(heap.first, items.sort(compare)[0])
        assert.ok(items.every((one) => heap.at(one.index) === one))
      }
      assert.deepEqual(
        items.map(() => heap.pop()),
        items,
      )
      assert.equal(heap.pop(), undefined)
    })
})
