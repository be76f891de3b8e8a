import assert from 'node:assert/strict'
import type { DecisionRequest } from '../../../../lib/core/tree/decisions.ts'
import { Random } from '../../../../lib/testing/random.ts'
import { seedsToRun } from '../../../support/seeds.ts'
import { Fixture } from '../tree/fixture.ts'

type Request = DecisionRequest<'limit'>
const limit = 10_000
const perMs = 3_600_000

function limiter(level?: number) {
  const fixture = new Fixture()
  fixture.level = level
  const decide = (calls: number, change: Partial<Request>) => {
    const request: Request = {
      of: 'limit',
      limit,
      perMs,
      lateMs: 0,
      uses: 1,
      isFixed: false,
      back: [],
      items: [{ key: 'ann', calls }],
      ...change,
    }
    const result = fixture.do({ type: 'decide', path: '/app', request })
    assert.ok(result.type === 'decide' && result.answer.of === 'limit')
    return result.answer
  }
  return {
    skip: (ms: number) => fixture.skip(ms),
    take: (uses: number, lateMs: number) => {
      const { serial, end } = decide(1, { uses, lateMs })
      return { key: 'ann', serial, end, uses }
    },
    /** Returns the number of permits that still count. */
    refund: (...back: Request['back']) => limit - (decide(0, { back }).items[0]?.left as number),
  }
}

describe('a refund in a sliding window', () => {
  it('removes exactly its own permits, and lets no other permit expire early @slow', () => {
    for (const seed of seedsToRun(20)) {
      const random = new Random(seed, 'refunds')
      const { skip, take, refund } = limiter()
      const grants: ReturnType<typeof take>[] = []
      const usesAfter = (now: number) => grants.reduce((sum, { end, uses }) => sum + (end > now ? uses : 0), 0)
      for (let step = 0; step < 150; step += 1) {
        skip(random.pick([0, 0, 1, 300, 5000]))
        grants.push(take(random.between(1, 3), random.pick([0, 1000, 40_000])))
        if (random.chance(0.5)) continue
        assert.equal(refund(...grants.splice(random.between(0, grants.length - 1), 1)), usesAfter(0), `seed ${seed}`)
      }
      for (skip(perMs - 300_000); refund() > 0; skip(5000))
        assert.ok(refund() >= usesAfter(take(0, 0).end - perMs), `seed ${seed}`)
    }
  })

  for (const [level, counted] of [
    [10, 16],
    [11, 15],
  ])
    it(`leaves ${counted} of 17 permits at feature level ${level}, if one of two refunded grants was rounded`, () => {
      const { take, refund } = limiter(level)
      const grants = Array.from({ length: 16 }, (_, index) => take(1, 1000 * (index + 1)))
      assert.equal(refund(take(1, 500), ...grants.slice(0, 1)), counted)
    })
})
