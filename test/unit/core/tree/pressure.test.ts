/** Stored logs are replayed with these thresholds, so changing one needs a new feature level. */
import assert from 'node:assert/strict'
import { type PressureContext, rejectsOverwrite, rejectsWork } from '../../../../lib/core/tree/pressure.ts'
import type { Znode } from '../../../../lib/core/tree/znode.ts'

const under = (isFull: boolean) => ({ stamp: { pressure: { isFull, budget: '' } } }) as PressureContext

describe('the thresholds of rejections', () => {
  it('count a queue as long from 1 MiB, with 512 bytes per item', () => {
    const rejects = (childBytes: number): boolean =>
      rejectsWork(under(false), undefined, { numChildren: 2047, childBytes } as Znode)
    assert.deepEqual([rejects(511), rejects(512)], [false, true])
  })

  it('let a value keep its size, or grow to 512 bytes', () => {
    const rejects = (dataLength: number, bytes: number): boolean =>
      rejectsOverwrite(under(true), { path: '/a', node: { dataLength } as Znode }, bytes)
    assert.deepEqual(
      [rejects(0, 512), rejects(0, 513), rejects(900, 900), rejects(900, 901)],
      [false, true, false, true],
    )
  })
})
