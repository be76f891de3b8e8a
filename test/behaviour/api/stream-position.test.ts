/** A stream can always resume from `stream.zxid`. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const creations = (count: number) => (coord: Coord<unknown>) =>
  coord.multi(range(count).map((data) => ({ type: 'create', path: `/shop/${data}`, data: data + 1 })))

const commits: Record<string, readonly [events: number, write: (coord: Coord<unknown>) => Promise<unknown>]> = {
  'a transaction': [3, creations(3)],
  'a transaction that takes several batches': [600, creations(600)],
  'concurrent adds': [3, (coord) => Promise.all(range(3).map(() => coord.counter('/shop').add(1)))],
}

describe("a stream's position", () => {
  for (const [title, [count, write]] of Object.entries(commits))
    it(`passes ${title} with its last event`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
      const [coord] = ensemble.coords
      await ensemble.until(coord.counter('/shop').add(0))
      await using stream = coord.watch('/shop', { recursive: true })
      while ((await ensemble.until(stream.next())).value?.type !== 'synced');
      await ensemble.until(write(coord))
      const isPassed: boolean[] = []
      while (isPassed.length < count) {
        const { value } = await ensemble.until(stream.next())
        await ensemble.advance(isPassed.length % 128 === 127 ? 1000 : 0)
        isPassed.push(stream.zxid >= (value?.zxid as bigint))
      }
      assert.deepEqual(
        isPassed,
        range(count).map((index) => index === count - 1),
      )
    })
})
