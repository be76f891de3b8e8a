/**
 * Verifies each claim about rate-limiter-flexible in docs/guides/from-redis.md against a real Redis server. This
 * library's rate limits are tested in test/behaviour.
 */
import assert from 'node:assert/strict'
import { retryAfterStall } from '../../support/stalls.ts'
import { type CreateClient, lostClient, usePackages, useRedisClient } from './libraries.ts'

interface Answer {
  readonly remainingPoints: number
  readonly msBeforeNext: number
}
interface Flexible {
  consume(key: string, points?: number): Promise<Answer>
  reward(key: string, points?: number): Promise<Answer>
  block(key: string, seconds: number): Promise<unknown>
  get(key: string): Promise<Answer | null>
  delete(key: string): Promise<boolean>
}
interface Packages {
  readonly RateLimiterRedis: new (options: object) => Flexible
  readonly createClient: CreateClient
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

describe('rate-limiter-flexible', () => {
  const packages = usePackages<Packages>(
    ['rate-limiter-flexible@11', 'redis@6'],
    "export { RateLimiterRedis } from 'rate-limiter-flexible'\nexport { createClient } from 'redis'",
  )
  const client = useRedisClient(() => packages().createClient)
  const flexible = (points: number, duration: number, storeClient = client()): Flexible =>
    new (packages().RateLimiterRedis)({
      storeClient,
      useRedisPackage: true,
      keyPrefix: `${Math.random()}`,
      points,
      duration,
    })

  it('`consume(key)` rejects if no points are left', async () => {
    const theirs = flexible(1, 60)
    await theirs.consume('ann')
    await assert.rejects(theirs.consume('ann'), (answer: Answer) => answer.remainingPoints === 0)
  })

  it('`consume(key, points)`, `remainingPoints`, `msBeforeNext`', async () => {
    const { remainingPoints, msBeforeNext } = await flexible(5, 60).consume('ann', 3)
    assert.equal(remainingPoints, 2)
    assert.ok(msBeforeNext > 50_000 && msBeforeNext <= 60_000)
  })

  it('twice the limit may pass around a window boundary', () =>
    retryAfterStall(150, async () => {
      const theirs = flexible(2, 2)
      await theirs.consume('ann')
      await pause(1500)
      await theirs.consume('ann')
      await pause(700)
      for (const _ of [1, 2]) await theirs.consume('ann')
    }))

  it('`reward(key)` refunds a point', async () => {
    const theirs = flexible(1, 60)
    await theirs.consume('ann')
    await theirs.reward('ann')
    await theirs.consume('ann')
  })

  it('`get(key)`, `delete(key)`', async () => {
    const theirs = flexible(3, 60)
    await theirs.consume('ann')
    assert.equal((await theirs.get('ann'))?.remainingPoints, 2)
    await theirs.delete('ann')
    assert.equal(await theirs.get('ann'), null)
  })

  it('`block(key, seconds)` blocks a key temporarily', async () => {
    const theirs = flexible(3, 60)
    await theirs.block('ann', 600)
    await assert.rejects(theirs.consume('ann'))
  })

  it('`consume` waits while Redis is unavailable', async () => {
    const lost = await lostClient(packages().createClient)
    const asked = flexible(1, 60, lost)
      .consume('ann')
      .catch(() => 'rejected')
    assert.equal(await Promise.race([asked, pause(2000).then(() => 'waits')]), 'waits')
    lost.destroy()
  })
})
