import assert from 'node:assert/strict'
import { leaderFirst } from '../../support/coords.ts'
import { testWith } from '../../support/with-fixture.ts'
import { zooKeeperLimit } from '../../support/zookeeper-backends.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { login, mostIn, rateLimitCases } from './rate-limit-cases.ts'

const test = testWith(() => createTestEnsemble({ size: 3 }), 'coords')

describe('a rate limit', () => {
  rateLimitCases((coord, name, options) => coord.rateLimit(name, options))

  test('counts the permits of all processes, per key @slow', async (ensemble) => {
    const answers: boolean[] = []
    for (let index = 0; index < 9; index += 1) {
      const coord = ensemble.coords[index % 3] as (typeof ensemble.coords)[0]
      answers.push(await ensemble.until(coord.rateLimit('login', login).tryTake('ann@example.org')))
      // Let the other members apply the entry.
      await ensemble.advance(10)
    }
    assert.deepEqual(answers, [true, true, true, true, true, false, false, false, false])
    const limit = ensemble.coords[0].rateLimit('login', login)
    assert.equal(await ensemble.until(limit.tryTake('bob')), true)
    const { remaining, retryAfterMs } = await ensemble.until(limit.status('ann@example.org'))
    assert.equal(remaining, 0)
    assert.ok(retryAfterMs > 55_000 && retryAfterMs <= 62_000, `${retryAfterMs}`)
    await ensemble.advance(retryAfterMs)
    assert.equal(await ensemble.until(limit.tryTake('ann@example.org')), true)
  })

  it('reports to each call of a burst what remained after its own permits', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const limit = ensemble.coords[0].rateLimit('login', { ...login, limit: 7 })
    const answers = await ensemble.until(Promise.all([1, 2, 3, 4].map(() => limit.use('ann', { uses: 2 }))))
    assert.deepEqual(
      answers.map(({ isGranted, remaining }) => `${isGranted} ${remaining}`),
      ['true 5', 'true 3', 'true 1', 'false 1'],
    )
  })

  it('rejects an oversized key without failing concurrent calls whose keys are long but valid', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const limit = ensemble.coords[0].rateLimit('login', login)
    const tooLong = assert.rejects(limit.tryTake('x'.repeat(70_000)), { code: 'COORD_TOO_LARGE' })
    const others = Array.from({ length: 100 }, (_, index) => limit.tryTake(`${index}`.padEnd(15_000, 'x')))
    await ensemble.until(Promise.all([tooLong, ...others]))
  })

  it('keeps throughput between 60% and 100% of the limit under constant demand from five processes @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 5, networkDelayMs: { min: 1, max: 5 }, seed: 3 })
    const perMs = 1_000
    const limit = 100
    const times: number[] = []
    const ends = ensemble.now + 10_000
    const work = ensemble.coords.flatMap((coord) =>
      Array.from({ length: 40 }, async () => {
        while (ensemble.now < ends) {
          await coord.rateLimit('mails', { limit, perMs }).take()
          times.push(ensemble.now)
        }
      }),
    )
    await ensemble.until(Promise.all(work))
    assert.ok(mostIn(times, perMs) <= limit, `${mostIn(times, perMs)} in a period`)
    assert.ok(times.length > 10 * limit * 0.6, `${times.length} in ten periods`)
  })

  it('rejects tryTake() while there is no quorum, but lets take() wait until the quorum is restored', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, sessionTimeoutMs: 60_000 })
    const [a, b, c] = ensemble.coords
    const limit = a.rateLimit('login', login)
    ensemble.partition([a], [b, c])
    await ensemble.advance(8_000)
    await assert.rejects(ensemble.until(limit.tryTake('ann')), { code: 'COORD_NO_QUORUM' })
    const waiting = limit.take('ann')
    await ensemble.advance(8_000)
    ensemble.heal()
    await ensemble.until(waiting)
  })

  it('rejects an aborted call immediately, even while it is queued, and serves the next call', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const limit = ensemble.coords[0].rateLimit('mails', { limit: 1, perMs: 10_000 })
    await ensemble.until(limit.take())
    const aborting = new AbortController()
    const [first, second, third] = [limit.take(), limit.take('all', { signal: aborting.signal }), limit.take()]
    await ensemble.advance(1_000)
    aborting.abort()
    const before = ensemble.now
    await assert.rejects(ensemble.until(second), { name: 'AbortError' })
    assert.equal(ensemble.now, before)
    await ensemble.until(first)
    await ensemble.until(third)
    assert.ok(ensemble.now >= 20_000, `${ensemble.now}`)
  })

  it('refunds a permit only once when a failed refund (giveBack()) is retried', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, sessionTimeoutMs: 60_000, requestTimeoutMs: 1_000 })
    const [a, b, c] = ensemble.coords
    const limit = a.rateLimit('login', login)
    for (let index = 0; index < 5; index += 1) await ensemble.until(limit.tryTake('ann'))
    ensemble.partition([a], [b, c])
    await ensemble.advance(8_000)
    await assert.rejects(ensemble.until(limit.giveBack('ann')))
    ensemble.heal()
    await ensemble.advance(5_000)
    await ensemble.until(limit.giveBack('ann'))
    assert.equal((await ensemble.until(limit.status('ann'))).remaining, 1)
  })

  it('writes one log entry per batch of calls, and no entry for a call that is denied from the local cache', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const entries = async (act: () => Promise<unknown>): Promise<number> => {
      const { stat: before } = await ensemble.until(a.createWithStat('/x'))
      await ensemble.until(act())
      await ensemble.until(a.delete('/x'))
      const { stat: after } = await ensemble.until(a.createWithStat('/y'))
      await ensemble.until(a.delete('/y'))
      return Number(after.czxid - before.czxid) - 2
    }
    const limit = a.rateLimit('calls', { limit: 100, perMs: 60_000 })
    const all = (count: number) => () => Promise.all(Array.from({ length: count }, () => limit.tryTake('ann')))
    await ensemble.until(limit.tryTake('ann'))
    assert.equal(await entries(all(99)), 1)
    assert.equal(await entries(all(500)), 0)
  })

  test('grants the full limit, however slowly the permits are taken @slow', async (ensemble) => {
    const calls = ensemble.coords[0].rateLimit('calls', { limit: 100, perMs: 3_600_000 })
    let granted = 0
    for (; granted < 200 && (await ensemble.until(calls.tryTake('ann'))); granted += 1) await ensemble.advance(2_000)
    assert.equal(granted, 100)
  })

  it('grants an available permit even if a leader failover or a slow disk delays the reply', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 3 })
    const [leader, other] = leaderFirst(ensemble.coords)
    ensemble.crash(leader, { silently: true })
    assert.equal(await ensemble.until(other.rateLimit('reports', { limit: 1, perMs: 86_400_000 }).tryTake('ann')), true)
    await using alone = await createTestEnsemble({ size: 1, durable: true })
    const [coord] = alone.coords
    alone.slowDisk(coord, 2_100)
    const mails = coord.rateLimit('mails', { limit: 5, perMs: 60_000 })
    await alone.until(Promise.all([1, 2, 3, 4, 5].map(() => mails.take())))
  })

  test('does not free a newer permit when an expired permit is refunded', async (ensemble) => {
    const calls = ensemble.coords[0].rateLimit('calls', { limit: 1, perMs: 1_000 })
    for (const way of ['by key', 'by answer']) {
      const first = await ensemble.until(calls.use(way))
      await ensemble.advance(5_000)
      assert.equal(await ensemble.until(calls.tryTake(way)), true)
      await ensemble.until(way === 'by key' ? calls.giveBack(way) : first.giveBack())
      assert.equal(await ensemble.until(calls.tryTake(way)), false, way)
    }
  })

  test('wakes waiting calls in FIFO order when another process refunds a permit or resets the key', async (ensemble) => {
    for (const way of ['reset', 'giveBack'] as const) {
      const [a, b] = ensemble.coords.map((coord) => coord.rateLimit(way, { limit: 1, perMs: 3_600_000 }))
      assert.ok(a !== undefined && b !== undefined)
      await ensemble.until(a.take('ann'))
      const got: number[] = []
      for (const number of [1, 2]) void a.take('ann').then(() => got.push(number))
      await ensemble.advance(1_000)
      for (const expected of [[1], [1, 2]]) {
        await ensemble.until(b[way]('ann'))
        await ensemble.advance(2_000)
        assert.deepEqual(got, expected, way)
      }
    }
  })

  test('fails fast throughout an outage once the outage is detected', async (ensemble, [web, ...others]) => {
    const limit = web.rateLimit('api', { limit: 1_000, perMs: 60_000 })
    const { giveBack } = await ensemble.until(limit.use('ann'))
    ensemble.partition([web], others)
    // This call is sent before the member detects the outage.
    await assert.rejects(ensemble.until(limit.tryTake('bob')), { code: 'COORD_CONNECTION_LOSS' })
    assert.ok(ensemble.now < 6_000, `${ensemble.now} ms`)
    for (const seconds of [6, 15, 60]) {
      await ensemble.advance(seconds * 1_000)
      const before = ensemble.now
      const calls: readonly Promise<unknown>[] = [
        limit.tryTake('ann'),
        limit.use('ann'),
        limit.status('ann'),
        limit.reset('ann'),
        limit.giveBack('ann'),
        giveBack(),
      ]
      for (const call of calls) await assert.rejects(ensemble.until(call), { code: 'COORD_NO_QUORUM' })
      assert.ok(ensemble.now - before < 100, `${ensemble.now - before} ms`)
    }
  })

  it('reports the remaining permits and the reset time when a call overrides `uses` or `limit`', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const limit = ensemble.coords[0].rateLimit('api', { limit: 10, perMs: 60_000 })
    const use = async (options?: Parameters<typeof limit.use>[1]): Promise<unknown[]> => {
      const { isGranted, remaining, resetMs } = await ensemble.until(limit.use('ann', options))
      return [isGranted, remaining, Math.round(resetMs / 10_000)]
    }
    assert.deepEqual(await use({ uses: 4 }), [true, 6, 6])
    await ensemble.advance(30_000)
    assert.deepEqual(await use({ uses: 5 }), [true, 1, 3])
    assert.deepEqual(await use({ uses: 2 }), [false, 1, 3])
    assert.deepEqual(await use({ uses: 6 }), [false, 1, 6])
    assert.deepEqual(await use({ limit: 20 }), [true, 10, 3])
    assert.deepEqual(await use({ limit: 0 }), [false, 0, 0])
    await assert.rejects(limit.use('ann', { uses: 0 }), /uses must be an integer of at least 1/)
    await assert.rejects(limit.use('ann', { limit: -1 }), /limit must be an integer of at least 0/)
  })

  it('still counts permits granted by the znode-based fallback after switching to the native implementation', async () => {
    await using ensemble = await createTestEnsemble({ size: 2 })
    const [a, b] = ensemble.coords
    const earlier = zooKeeperLimit(a.recipeContext(), 'login', login)
    const limit = b.rateLimit('login', login)
    for (const _ of [1, 2, 3]) await ensemble.until(earlier.take('ann'))
    const answers: boolean[] = []
    for (const _ of [1, 2, 3]) answers.push(await ensemble.until(limit.tryTake('ann')))
    assert.deepEqual(answers, [true, true, false])
    await ensemble.until(limit.reset('ann'))
    assert.equal((await ensemble.until(limit.status('ann'))).remaining, 5)
    const taken: boolean[] = []
    for (let round = 0; round < 4; round += 1)
      for (const each of [limit, earlier]) taken.push(await ensemble.until(each.tryTake('bob')))
    assert.equal(taken.filter(Boolean).length, 5, `${taken.join()}`)
    // The fallback's node is removed once no legacy process has written it for a period.
    await ensemble.advance(70_000)
    assert.equal(await ensemble.until(limit.tryTake('bob')), true)
    assert.equal(await ensemble.until(a.exists('/limits/login/bob')), undefined)
  })

  it('counts its keys against a hard quota, and admits new keys when old keys expire', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    await ensemble.until(coord.create('/limits'))
    await ensemble.until(coord.setQuota('/limits', { hardCount: 2 }))
    const limit = coord.rateLimit('login', { limit: 2, perMs: 60_000 })
    const takeAll = (...keys: readonly string[]): Promise<unknown[]> => {
      const calls = keys.map((key) => limit.tryTake(key).catch(({ code }: { code: string }) => code))
      return ensemble.until(Promise.all(calls))
    }
    assert.deepEqual(await takeAll('ann', 'bob', 'cid'), [true, true, 'COORD_QUOTA_EXCEEDED'])
    assert.deepEqual(await takeAll('cid', 'ann'), ['COORD_QUOTA_EXCEEDED', true])
    await ensemble.advance(70_000)
    assert.deepEqual(await takeAll('cid', 'dan', 'ann'), [true, true, 'COORD_QUOTA_EXCEEDED'])
  })

  for (const order of ['shorter period first', 'longer period first'])
    for (const window of ['sliding', 'fixed'] as const)
      it(`enforces two ${window}-window limits that share a name but differ in period (${order})`, async () => {
        await using ensemble = await createTestEnsemble({ size: 1 })
        const [coord] = ensemble.coords
        const burst = coord.rateLimit('api', { limit: 1, perMs: 1_000, window })
        const hourly = coord.rateLimit('api', { limit: 5, perMs: 3_600_000, window })
        const [first, second] = order === 'shorter period first' ? [burst, hourly] : [hourly, burst]
        let passed = 0
        for (let attempt = 0; attempt < 12; attempt += 1) {
          if ((await ensemble.until(first.tryTake('ann'))) && (await ensemble.until(second.tryTake('ann')))) passed += 1
          await ensemble.advance(2_000)
        }
        assert.equal(passed, 5)
        await ensemble.until(burst.take('ann'))
        assert.equal(await ensemble.until(burst.tryTake('ann')), false)
        await ensemble.until(burst.giveBack('ann'))
        assert.equal((await ensemble.until(hourly.status('ann'))).remaining, 0)
        await ensemble.until(hourly.giveBack('ann'))
        assert.equal((await ensemble.until(hourly.status('ann'))).remaining, 1)
        await ensemble.until(burst.reset('ann'))
        assert.equal((await ensemble.until(hourly.status('ann'))).remaining, 5)
      })

  it('rejects giveBack() and reset() from a client without delete permission, but still serves other calls in the same batch', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    await ensemble.until(
      coord.create('/limits', undefined, { acl: [{ scheme: 'world', id: 'anyone', permissions: 'cr' }] }),
    )
    const limit = coord.rateLimit('login', login)
    const { giveBack } = await ensemble.until(limit.use('ann'))
    const calls: readonly Promise<unknown>[] = [
      giveBack(),
      limit.giveBack('bob'),
      limit.reset('ann'),
      limit.tryTake('ann'),
      limit.status('ann').then(({ remaining }) => remaining),
    ]
    const outcomes = await ensemble.until(
      Promise.all(calls.map((call) => call.catch(({ code }: { code: string }) => code))),
    )
    assert.deepEqual(outcomes, ['COORD_NO_AUTH', 'COORD_NO_AUTH', 'COORD_NO_AUTH', true, 3])
  })

  it('rejects tryTake() from a client that its ACL does not authorize', async () => {
    await using ensemble = await createTestEnsemble({ size: 2 })
    const [a, b] = ensemble.coords
    await ensemble.until(a.addAuth('digest', 'me:secret'))
    const acl = [{ scheme: 'auth', id: '', permissions: 'cdrwa' }]
    assert.equal(await ensemble.until(a.rateLimit('own', { ...login, acl }).tryTake('ann')), true)
    await assert.rejects(ensemble.until(b.rateLimit('own', login).tryTake('ann')), { code: 'COORD_NO_AUTH' })
  })
})
