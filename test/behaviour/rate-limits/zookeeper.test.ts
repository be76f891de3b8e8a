/** The rate limit that is built from znodes, because ZooKeeper's servers cannot decide permits. */
import assert from 'node:assert/strict'
import { leaderFirst } from '../../support/coords.ts'
import { zooKeeperLimit } from '../../support/zookeeper-backends.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { mostIn, rateLimitCases } from './rate-limit-cases.ts'

describe("the rate limit for ZooKeeper's servers", () => {
  rateLimitCases((coord, name, options) => zooKeeperLimit(coord.recipeContext(), name, options))

  it('reports to each call of a burst what remained after its own permit', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const limit = zooKeeperLimit(ensemble.coords[0].recipeContext(), 'api', { limit: 3, perMs: 60_000 })
    const answers = await ensemble.until(Promise.all([1, 2, 3, 4].map(() => limit.use('ann'))))
    assert.deepEqual(
      answers.map(({ isGranted, remaining, resetMs }) => `${isGranted} ${remaining} ${resetMs >= 60_000}`),
      ['true 2 true', 'true 1 true', 'true 0 true', 'false 0 true'],
    )
  })

  it('holds its limit if many processes each take a permit now and then @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const options = { limit: 120, perMs: 10_000 }
    const times: number[] = []
    for (let call = 0; call < 150; call += 1) {
      // The context of another owner shares no prefetched permits.
      const context = { ...ensemble.coords[0].recipeContext(), owner: {} }
      if (await ensemble.until(zooKeeperLimit(context, 'api', options).tryTake('ann'))) times.push(ensemble.now)
      await ensemble.advance(20)
    }
    assert.equal(mostIn(times, options.perMs), options.limit)
  })

  it('holds its limit after a long time in which each process has made only one call @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const options = { limit: 110, perMs: 10_000 }
    const times: number[] = []
    for (let call = 0; call < 230; call += 1) {
      const context = { ...ensemble.coords[0].recipeContext(), owner: {} }
      if (await ensemble.until(zooKeeperLimit(context, 'api', options).tryTake('ann'))) times.push(ensemble.now)
      if (call < 105) await ensemble.advance(600)
    }
    // A permit counts for a second longer than the period, which holds back two of the earlier calls' permits.
    assert.equal(mostIn(times, options.perMs), options.limit - 2)
  })

  it('does not count expired permits in its answer to the first call after a pause', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const limit = zooKeeperLimit(ensemble.coords[0].recipeContext(), 'api', { limit: 5, perMs: 1000 })
    for (let call = 0; call < 3; call += 1) {
      const { remaining, resetMs } = await ensemble.until(limit.use('ann'))
      assert.deepEqual([remaining, resetMs >= 1000], [4, true])
      await ensemble.advance(3000)
    }
  })

  it("applies each call's own limit to a key", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const context = ensemble.coords[0].recipeContext()
    const take = (limit: number): Promise<boolean> =>
      zooKeeperLimit(context, 'api', { limit, perMs: 60_000 }).tryTake('ann')
    for (let call = 0; call < 4; call += 1) await ensemble.until(take(100))
    assert.equal(await ensemble.until(take(2)), false)
    await ensemble.advance(2000)
    assert.deepEqual(await ensemble.until(Promise.all([take(2), take(100)])), [false, true])
    await ensemble.advance(2000)
    assert.deepEqual(await ensemble.until(Promise.all([take(100), take(2)])), [true, false])
  })

  for (const window of ['sliding', 'fixed'] as const)
    it(`refunds nothing for a call whose permit has expired (${window} window)`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1 })
      const context = ensemble.coords[0].recipeContext()
      const limit = zooKeeperLimit(context, 'api', { limit: 1, perMs: 1000, window })
      const slow = await ensemble.until(limit.use('ann'))
      await ensemble.advance(1500)
      const fast = await ensemble.until(limit.use('ann'))
      await ensemble.until(slow.giveBack())
      assert.deepEqual([fast.isGranted, await ensemble.until(limit.tryTake('ann'))], [true, false])
      await ensemble.until(fast.giveBack())
      assert.equal(await ensemble.until(limit.tryTake('ann')), true)
    })

  it("refunds a call's own permit, so that a later call still counts for a whole period", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const limit = zooKeeperLimit(ensemble.coords[0].recipeContext(), 'api', { limit: 2, perMs: 10_000 })
    const take = (): Promise<boolean> => ensemble.until(limit.tryTake('ann'))
    const early = await ensemble.until(limit.use('ann'))
    await ensemble.advance(9000)
    await take()
    await ensemble.until(early.giveBack())
    await ensemble.advance(3000)
    assert.deepEqual([await take(), await take()], [true, false])
  })

  for (const order of ['shorter period first', 'longer period first'])
    it(`enforces two limits that share a name but differ in period (${order})`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1 })
      const context = ensemble.coords[0].recipeContext()
      const burst = zooKeeperLimit(context, 'api', { limit: 1, perMs: 1000 })
      const hourly = zooKeeperLimit(context, 'api', { limit: 5, perMs: 3_600_000 })
      const [first, second] = order === 'shorter period first' ? [burst, hourly] : [hourly, burst]
      let passed = 0
      for (let attempt = 0; attempt < 12; attempt += 1) {
        if ((await ensemble.until(first.tryTake('ann'))) && (await ensemble.until(second.tryTake('ann')))) passed += 1
        // Longer than the node of the shorter period alone would live.
        await ensemble.advance(80_000)
      }
      assert.equal(passed, 5)
      await ensemble.until(burst.take('ann'))
      assert.equal(await ensemble.until(burst.tryTake('ann')), false)
      await ensemble.until(burst.giveBack('ann'))
      assert.equal((await ensemble.until(hourly.status('ann'))).remaining, 0)
      await ensemble.until(hourly.giveBack('ann'))
      assert.equal((await ensemble.until(hourly.status('ann'))).remaining, 1)
    })
})

describe('a fixed window of the znode-based rate limit', () => {
  const limit = 1_000_000

  async function start(perMs: number) {
    const ensemble = await createTestEnsemble({ size: 3, seed: 1 })
    const coords = leaderFirst(ensemble.coords)
    const limiterOf = (index: 0 | 1 | 2, options = { limit, perMs, window: 'fixed' as const }) =>
      zooKeeperLimit(coords[index].recipeContext(), 'api', options)
    /** Makes a request in one of the processes, and returns its number in the window. */
    const hit = async (index: 0 | 1 | 2): Promise<number> =>
      limit - (await ensemble.until(limiterOf(index).use('ann'))).remaining
    return { ensemble, coords, limiterOf, hit, [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose]() }
  }

  it('starts from zero although a client keeps trying', async () => {
    await using stage = await start(1000)
    const hits: number[] = []
    for (let request = 0; request < 10; request += 1) {
      hits.push(await stage.hit(request % 2 === 0 ? 0 : 1))
      await stage.ensemble.advance(280)
    }
    assert.deepEqual(hits, [1, 2, 3, 4, 1, 2, 3, 4, 1, 2])
  })

  it('counts hundreds of requests exactly, whether or not another process has written meanwhile @slow', async () => {
    await using stage = await start(10_000)
    for (let request = 1; request <= 200; request += 1)
      assert.equal(await stage.hit(request % 7 === 0 ? 1 : 0), request)
  })

  it('notices a refund and a reset by another process', async () => {
    await using stage = await start(60_000)
    const { ensemble, limiterOf } = stage
    const three = { limit: 3, perMs: 60_000, window: 'fixed' as const }
    const take = (): Promise<boolean> => ensemble.until(limiterOf(0, three).tryTake('ann'))
    assert.deepEqual([await take(), await take(), await take(), await take()], [true, true, true, false])
    await ensemble.advance(20_000)
    await ensemble.until(limiterOf(1, three).giveBack('ann'))
    const { remaining, resetMs } = await ensemble.until(limiterOf(1, three).status('ann'))
    assert.deepEqual([remaining, Math.round(resetMs / 1000)], [1, 40])
    assert.deepEqual([await take(), await take()], [true, false])
    await ensemble.until(limiterOf(1, three).reset('ann'))
    assert.deepEqual([await take(), await take(), await take(), await take()], [true, true, true, false])
  })

  it('counts a request once although its reply is late', async () => {
    await using stage = await start(10_000)
    stage.ensemble.delay(stage.coords[0], stage.coords[1], 600)
    assert.deepEqual([await stage.hit(1), await stage.hit(1)], [1, 2])
  })

  it("ends on time although the leader's clock is set back", async () => {
    await using stage = await start(1000)
    await stage.hit(0)
    stage.ensemble.jumpWallClock(stage.coords[0], -3_600_000)
    await stage.hit(1)
    await stage.ensemble.advance(1100)
    assert.equal(await stage.hit(1), 1)
  })
})
