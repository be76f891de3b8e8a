import assert from 'node:assert/strict'
import { zxidOf, zxidZero } from '../../../../lib/base/zxid.ts'
import type { Batch } from '../../../../lib/core/zab/batch.ts'
import { type Configuration, memberIdFrom } from '../../../../lib/core/zab/configuration.ts'
import { AckWatermarks, isBehind } from '../../../../lib/core/zab/watermarks.ts'

const [a, b] = ['a', 'b'].map((name) => ({ id: memberIdFrom(name), name, address: `mem://${name}` })) as [
  Configuration['voters'][number],
  Configuration['voters'][number],
]
const configuration = { voters: [a, b] } as unknown as Configuration

describe('per-voter acknowledgement high-water marks', () => {
  it('advance to a higher zxid within an epoch, or to any zxid acknowledged in a later epoch', () => {
    const marks = new AckWatermarks()
    const header = (epoch: number, ...acknowledged: Batch['acknowledged'] & object): Batch => ({
      first: zxidOf(epoch, 50),
      previous: zxidZero,
      timeMs: 0,
      clockMs: 0,
      settled: zxidZero,
      requests: [{ type: 'noop' }],
      acknowledged,
    })
    marks.noteHeader(header(2, zxidOf(2, 5), zxidZero), configuration)
    marks.noteHeader(header(2, zxidOf(2, 3), zxidOf(1, 9)), configuration)
    assert.deepEqual(marks.of(a.id), { epoch: 2, zxid: zxidOf(2, 5) })
    assert.deepEqual(marks.of(b.id), { epoch: 2, zxid: zxidOf(1, 9) })
    marks.noteHeader(header(3, zxidOf(2, 4)), configuration)
    assert.deepEqual(marks.of(a.id), { epoch: 3, zxid: zxidOf(2, 4) }, 'a log may have been cut by a later leader')
    assert.deepEqual(marks.header(configuration, 3), [zxidOf(2, 4), zxidZero])
    const list = marks.list((id) => id === b.id)
    assert.deepEqual(list, [
      { id: b.id, epoch: 2, zxid: zxidOf(1, 9) },
      { id: a.id, epoch: 3, zxid: zxidOf(2, 4) },
    ])
    assert.deepEqual(new AckWatermarks(list).of(b.id), marks.of(b.id))
  })

  it('are kept for every current member, and for the most recent former members', () => {
    const all = Array.from({ length: 300 }, (_, epoch) => ({ id: memberIdFrom(`m${epoch}`), epoch, zxid: zxidZero }))
    const kept = new AckWatermarks(all).list((id) => id === all[0]?.id)
    assert.deepEqual(kept, [all[0], ...all.slice(45).reverse()])
  })

  const mark = { epoch: 3, zxid: zxidOf(3, 7) }
  const cases = [
    { what: 'exactly the acknowledged entries', accepted: 3, current: 3, last: zxidOf(3, 7), behind: false },
    { what: 'additional entries', accepted: 3, current: 3, last: zxidOf(3, 9), behind: false },
    { what: 'fewer entries in the same epoch', accepted: 3, current: 3, last: zxidOf(3, 6), behind: true },
    {
      what: 'fewer entries but a later accepted epoch, whose leader truncated the log',
      accepted: 4,
      current: 3,
      last: zxidOf(3, 6),
      behind: false,
    },
    { what: 'a later epoch', accepted: 5, current: 4, last: zxidOf(2, 1), behind: false },
    { what: 'an earlier epoch, regardless of its log', accepted: 3, current: 2, last: zxidOf(3, 7), behind: true },
    { what: 'no data', accepted: 0, current: 0, last: zxidZero, behind: true },
  ]
  for (const { what, accepted, current, last, behind } of cases) {
    it(`${behind ? 'detect' : 'report no'} data loss in a store with ${what}`, () => {
      assert.equal(isBehind(mark, { accepted, current }, last), behind)
    })
  }
})
