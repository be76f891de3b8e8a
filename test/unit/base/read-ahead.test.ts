import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { readAhead } from '../../../lib/base/read-ahead.ts'

describe('readAhead', () => {
  let inFlight: number
  let batches: number[][]
  let results: number[]

  beforeEach(() => {
    inFlight = 0
    batches = []
    results = []
  })

  /** Takes as many turns as the item's magnitude, and fails for a negative item. */
  async function read(item: number): Promise<number> {
    if (inFlight++ === 0) batches.push([])
    batches.at(-1)?.push(item)
    for (let turn = 0; turn < Math.abs(item); turn += 1) await setImmediate()
    inFlight -= 1
    if (item < 0) throw new Error(`item ${item}`)
    return item
  }

  async function consume(reads: AsyncIterable<number>): Promise<void> {
    for await (const result of reads) {
      assert.equal(inFlight, 0)
      results.push(result)
    }
  }

  it('reads in batches, and yields in the order of the items', async () => {
    await consume(readAhead([5, 4, 3, 2, 1], 2, read))
    assert.deepEqual(results, [5, 4, 3, 2, 1])
    assert.deepEqual(batches, [[5, 4], [3, 2], [1]])
  })

  it('ends a batch once its weights reach the count', async () => {
    await consume(readAhead([1, 1, 2, 9, 1], 4, read, (item) => item))
    assert.deepEqual(batches, [[1, 1, 2], [9], [1]])
  })

  it('throws the error of the first failing item, and reads no further batch', async () => {
    await assert.rejects(consume(readAhead([1, -3, -1, 2], 3, read)), /item -3/)
    assert.deepEqual([results, batches], [[1], [[1, -3, -1]]])
  })

  it('yields the results that precede an error of the source', async () => {
    async function* source(): AsyncGenerator<number> {
      yield* [1, 2, 3]
      throw new Error('the source')
    }
    await assert.rejects(consume(readAhead(source(), 2, read)), /the source/)
    assert.deepEqual(results, [1, 2, 3])
  })
})
