/** Once the reserve is spent, a key's list of permits stops growing, but the limit still works. */
import assert from 'node:assert/strict'
import type { DecisionRequest } from '../../../../lib/core/tree/decisions.ts'
import { Fixture } from '../tree/fixture.ts'

const [limit, perMs] = [100, 60_000]
const request: DecisionRequest<'limit'> = {
  of: 'limit',
  limit,
  perMs,
  lateMs: 0,
  uses: 1,
  isFixed: false,
  back: [],
  items: [{ key: 'ann', calls: 1 }],
}

/** Calls at a steady rate for five periods. The reserve is spent after the first `earlier` calls. */
function callEvery(intervalMs: number, earlier: number): { denied: number; grantedAt: number[]; growth: number } {
  const fixture = new Fixture()
  const grantedAt: number[] = []
  let [denied, before, largest] = [0, 0, 0]
  for (let call = 0; call * intervalMs < 5 * perMs; call += 1) {
    if (call === earlier) {
      fixture.pressure = { isFull: true, includesShortQueues: true, budget: 'a budget', reserve: 'spent' }
      before = fixture.state.deciders.limit.footprint.disk
    }
    fixture.skip(intervalMs)
    const result = fixture.do({ type: 'decide', path: '/logins', request })
    assert.ok(result.type === 'decide' && result.answer.of === 'limit')
    if (result.answer.items[0]?.granted === 1) grantedAt.push(fixture.state.clockMs)
    else denied += 1
    largest = Math.max(largest, fixture.state.deciders.limit.footprint.disk)
  }
  return { denied, grantedAt, growth: largest - before }
}

describe('a sliding window after the reserve is spent', () => {
  for (const earlier of [1, 60]) {
    it(`grants every call of a key at 75% of its limit, with ${earlier} earlier calls`, () => {
      const { denied, growth } = callEvery(800, earlier)
      assert.equal(denied, 0)
      assert.ok(growth <= 7 * 18, `the key has grown by ${growth} bytes`)
    })

    it(`grants no more than the limit in any period, with ${earlier} earlier calls`, () => {
      const { grantedAt } = callEvery(400, earlier)
      assert.ok(grantedAt.length > 3 * limit)
      for (const [index, at] of grantedAt.slice(limit).entries()) assert.ok(at - (grantedAt[index] as number) >= perMs)
    })
  }
})
