/** Test cases shared by the rate limit and its znode-based fallback. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import type { RateLimit } from '../../../lib/recipes/rate-limits/rate-limit.ts'
import { leaderFirst } from '../../support/coords.ts'
import { createTestEnsemble } from '../modes/mode.ts'

export const login = { limit: 5, perMs: 60_000 }

type LimitOf = (
  coord: Pick<Coord<unknown>, 'recipeContext' | 'rateLimit'>,
  name: string,
  options: typeof login,
) => RateLimit

/** Returns the highest number of permits used in any window of `perMs`. */
export function mostIn(times: readonly number[], perMs: number): number {
  const sorted = [...times].sort((a, b) => a - b)
  return Math.max(...sorted.map((first) => sorted.filter((time) => time >= first && time < first + perMs).length))
}

export function rateLimitCases(limitOf: LimitOf): void {
  it('enforces the rate limit even if one process receives its permits late', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [leader, late, other] = leaderFirst(ensemble.coords)
    ensemble.delay(leader, late, 300)
    const options = { limit: 4, perMs: 1_000 }
    const times: number[] = []
    const use = async (coord: typeof late): Promise<void> => {
      await limitOf(coord, 'mails', options).take()
      times.push(ensemble.now)
    }
    const using = [late, late, late, late].map(use)
    await ensemble.advance(500)
    await ensemble.until(Promise.all([...using, ...[other, other, other, other].map(use)]))
    assert.ok(mostIn(times, options.perMs) <= options.limit, `${mostIn(times, options.perMs)} in a period`)
  })

  it("counts a crashed process's permits against the rate limit until they expire", async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b] = ensemble.coords
    for (let index = 0; index < 5; index += 1) await ensemble.until(limitOf(a, 'login', login).tryTake('ann'))
    ensemble.crash(a)
    await ensemble.advance(20_000)
    assert.equal(await ensemble.until(limitOf(b, 'login', login).tryTake('ann')), false)
    await ensemble.advance(45_000)
    assert.equal(await ensemble.until(limitOf(b, 'login', login).tryTake('ann')), true)
  })

  for (const what of ['is set back', 'a new leader takes over'])
    it(`enforces the rate limit when the leader's clock jumps ahead and then ${what}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3 })
      const [leader, a, b] = leaderFirst(ensemble.coords)
      ensemble.jumpWallClock(leader, 3_600_000)
      // Both members sample the leader's clock.
      for (const coord of [a, b]) await ensemble.until(limitOf(coord, 'login', login).take(coord.member.name))
      if (what === 'is set back') ensemble.jumpWallClock(leader, -3_600_000)
      else ensemble.crash(leader)
      await ensemble.advance(3_000)
      for (let index = 0; index < 5; index += 1) await ensemble.until(limitOf(a, 'login', login).take('ann'))
      await ensemble.advance(100)
      assert.equal(await ensemble.until(limitOf(b, 'login', login).tryTake('ann')), false)
    })

  it("frees one rate limit permit on giveBack(), and all of a key's permits on reset()", async () => {
    await using ensemble = await createTestEnsemble({ size: 2 })
    const [a, b] = ensemble.coords.map((coord) => limitOf(coord, 'login', { limit: 3, perMs: 600_000 }))
    assert.ok(a !== undefined && b !== undefined)
    const take = (limit: typeof a): Promise<boolean> => ensemble.until(limit.tryTake('ann'))
    assert.deepEqual([await take(a), await take(a), await take(a), await take(a)], [true, true, true, false])
    await ensemble.until(Promise.all([a.giveBack('ann'), a.giveBack('ann')]))
    await ensemble.advance(10)
    assert.deepEqual([await take(b), await take(b), await take(b)], [true, true, false])
    await ensemble.until(b.reset('ann'))
    assert.equal((await ensemble.until(b.status('ann'))).remaining, 3)
    assert.equal(await take(b), true)
  })
}
