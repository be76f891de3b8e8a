/** Which recorded permits of a rate limit still count. */
import assert from 'node:assert/strict'
import { countingAt, joined } from '../../../../adapters/zookeeper/recipes/limit-record.ts'

const perMs = 1000

describe("permit accounting in the rate limit for ZooKeeper's servers", () => {
  it('stops counting a permit one period after the end of its time bucket', () => {
    const grant = { from: 0, until: 100, uses: 3 }
    assert.deepEqual(countingAt([grant], 1099, perMs), [grant])
    assert.deepEqual(countingAt([grant], 1100, perMs), [])
  })

  it('keeps the later end time when it merges two time buckets', () => {
    const one = { from: 0, until: 30, uses: 1 }
    const other = { from: 10, until: 40, uses: 2 }
    for (const slices of [
      [one, other],
      [other, one],
    ])
      assert.equal(joined(slices, perMs).at(-1)?.until, 40)
    assert.equal(joined([one, other], perMs)[0]?.uses, 3)
  })
})
