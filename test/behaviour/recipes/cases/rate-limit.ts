/** Test cases for every backend of rate limits, shared by all stages. */
import assert from 'node:assert/strict'
import { rateLimit } from '../../../../lib/recipes/index.ts'
import { testWith } from '../../../support/with-fixture.ts'
import type { OpenStage } from '../stage.ts'

export function limitBackendCases(open: OpenStage): void {
  const test = testWith(() => open({ size: 2, valueEncoding: 'json' }), 'clients')

  for (const window of ['sliding', 'fixed'] as const)
    describe(`a rate limit with a ${window} window`, () => {
      const options = { limit: 3, perMs: 600_000, window }

      test('grants each key its limit across clients, and reports what remains', async (stage, [a, b]) => {
        const answers: string[] = []
        for (const client of [a, b, a, b]) {
          const { isGranted, remaining, resetMs } = await stage.until(client.rateLimit('api', options).use('ann/1'))
          answers.push(`${isGranted} ${remaining} ${resetMs > 0}`)
        }
        assert.deepEqual(answers, ['true 2 true', 'true 1 true', 'true 0 true', 'false 0 true'])
        const limit = b.rateLimit('api', options)
        const { remaining, retryAfterMs, resetMs } = await stage.until(limit.status('ann/1'))
        assert.deepEqual([remaining, retryAfterMs, resetMs > 0], [0, resetMs, true])
        assert.deepEqual(await stage.until(limit.status('bob')), { remaining: 3, retryAfterMs: 0, resetMs: 0 })
      })

      test("applies a call's own limit", async (stage, [client]) => {
        const limit = client.rateLimit('api', options)
        const granted: boolean[] = []
        for (const own of [0, 1, 1, 2]) granted.push((await stage.until(limit.use('ann', { limit: own }))).isGranted)
        assert.deepEqual(granted, [false, true, false, true])
      })

      test('refunds a granted call once, and a denied call never', async (stage, [client]) => {
        const limit = client.rateLimit('api', options)
        const remaining = async () => (await stage.until(limit.status('ann'))).remaining
        const granted = await stage.until(limit.use('ann'))
        for (const _ of [1, 2]) await stage.until(limit.take('ann'))
        const denied = await stage.until(limit.use('ann'))
        for (const answer of [denied, granted, granted]) await stage.until(answer.giveBack())
        assert.equal(await remaining(), 1)
        await stage.until(limit.giveBack('ann'))
        assert.equal(await remaining(), 2)
        await stage.until(limit.reset('ann'))
        assert.equal(await remaining(), 3)
      })

      test('lets take() wait for the next period, or until its timeout', async (stage, [client]) => {
        const short = client.rateLimit('short', { limit: 1, perMs: 200, window })
        await stage.until(Promise.all([short.take(), short.take()]))
        const long = client.rateLimit('long', { ...options, limit: 1 })
        await stage.until(long.take())
        await assert.rejects(stage.until(long.take('all', { timeoutMs: 50 })), { code: 'COORD_TIMEOUT' })
      })

      test('is the same in a namespace, an opened session and a recipe function', async (stage, [client]) => {
        const shop = client.namespace('/shop')
        const session = await stage.until(shop.openSession())
        const limits = [
          shop.rateLimit('api', options),
          rateLimit(shop, 'api', options),
          rateLimit(session, 'api', options),
        ]
        const granted: boolean[] = []
        for (const limit of [...limits, shop.rateLimit('api', options), client.rateLimit('api', options)])
          granted.push(await stage.until(limit.tryTake('ann')))
        assert.deepEqual(granted, [true, true, true, false, true])
      })
    })
}
