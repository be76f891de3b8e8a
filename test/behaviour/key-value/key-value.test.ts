import assert from 'node:assert/strict'
import { KeyValue } from '../../../lib/recipes/key-value/key-value.ts'
import { leaderFirst } from '../../support/coords.ts'
import { linkedSession } from '../../unit/api/linked-session.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { observed } from '../recipes/fixture.ts'

type Ensemble = Awaited<ReturnType<typeof start>>
const start = () => createTestEnsemble({ size: 3, valueEncoding: 'json', sessionTimeoutMs: 60_000 })

/** Declares a test that runs on the virtual clock, with one store as seen from two processes. */
function test(title: string, run: (a: KeyValue<unknown>, b: KeyValue<unknown>, ensemble: Ensemble) => Promise<void>) {
  it(title, async () => {
    await using ensemble = await start()
    const [a, b] = ensemble.coords
    await ensemble.until(run(a.keyValue('codes'), b.keyValue('codes'), ensemble), 300_000)
  })
}

describe('a key-value store', () => {
  test('sets, reads and deletes values across processes', async (a, b) => {
    assert.deepEqual([await a.get('k'), await a.delete('k'), await a.keys()], [undefined, undefined, []])
    for (const value of [{ list: [1] }, null, false, 0, '']) {
      assert.equal(await a.set('k', value), true)
      assert.deepEqual([await b.get('k'), await a.get('k', { consistency: 'session' })], [value, value])
      assert.deepEqual([await b.delete('k'), await a.get('k')], [value, undefined])
    }
  })

  test('applies ifAbsent and ifEquals atomically', async (a, b) => {
    assert.equal(await a.set('k', 1, { ifEquals: 1 }), false)
    const won = await Promise.all([a.set('k', 'a', { ifAbsent: true }), b.set('k', 'b', { ifAbsent: true })])
    assert.notEqual(won[0], won[1])
    const [winner, loser] = won[0] ? ['a', 'b'] : ['b', 'a']
    assert.equal(await a.set('k', 1, { ifEquals: loser }), false)
    assert.equal(await a.delete('k', { ifEquals: loser }), undefined)
    assert.equal(await a.set('k', null, { ifEquals: winner }), true)
    assert.equal(await a.delete('k', { ifEquals: 0 }), undefined)
    assert.equal(await a.delete('k', { ifEquals: null }), null)
  })

  test('accepts any string as a key', async (a, b) => {
    const keys = ['', '%', '%25', '.', '..', '%2E', '/', 'a/../b', '\0', ' ', '\ud800', '\udc00', '\udc00\ud800']
    keys.push('%ud800', '\ufffd', '\ufeff', '😀', '鍵', '__proto__', 'zookeeper', 'k'.repeat(16_000))
    await Promise.all(keys.map((key, index) => a.set(key, index)))
    assert.deepEqual(await Promise.all(keys.map((key) => b.get(key))), [...keys.keys()])
    assert.deepEqual((await b.keys()).sort(), keys.sort())
  })

  test('rejects an oversized key or value without failing the other calls in the same batch @slow', async (a) => {
    const tooLarge = [a.set('k'.repeat(20_000), 1), a.get('/'.repeat(6_000)), a.set('k', 'v'.repeat(500_000))]
    const fitting = ['a', 'b', 'c'].map((key) => a.set(key, key.repeat(499_998)))
    await Promise.all([...tooLarge.map((call) => assert.rejects(call, { code: 'COORD_TOO_LARGE' })), ...fitting])
    const values = await Promise.all(['a', 'b', 'c'].map((key) => a.get(key)))
    assert.ok(values.every((value, index) => value === 'abc'.charAt(index).repeat(499_998)))
    assert.equal(await a.set('a', 'b'.repeat(499_998), { ifEquals: 'a'.repeat(499_998) }), true)
  })

  test('returns a large deleted value to only one of two concurrent delete() calls @slow', async (a, b) => {
    const value = 'v'.repeat(100_000)
    await Promise.all([a.set('x', value), a.set('y', value)])
    const [x, y, , other] = await Promise.all([a.delete('x'), a.delete('y'), a.set('y', 1), b.delete('x')])
    assert.deepEqual([[x, other].filter(Boolean), y, await b.get('y')], [[value], value, 1])
  })

  test('batches concurrent add() calls into a few log entries without losing an increment @slow', async (a, b, {
    coords,
  }) => {
    await a.add('n', 0)
    const sums = await Promise.all(Array.from({ length: 300 }, (_, index) => (index % 2 === 0 ? a : b).add('n')))
    assert.equal(new Set(sums.map(({ value }) => value)).size, 300)
    assert.deepEqual(await a.add('n', -301), { value: -1, leftMs: undefined })
    const { stat } = await coords[0].getData('/key-value/codes/n')
    assert.ok(stat.mzxid - stat.czxid < 10n, `${stat.mzxid - stat.czxid} entries`)
  })

  test('applies calls in order, so a read sees earlier writes that were not awaited', async (a) => {
    const calls = [a.delete('k'), a.set('k', 1), a.clear(), a.add('k', 5), a.get('k', { consistency: 'session' })]
    const results = await Promise.all([...calls, a.get('k'), a.keys()])
    assert.deepEqual(results, [undefined, true, undefined, { value: 5, leftMs: undefined }, 5, 5, ['k']])
  })

  test('rejects add() if the stored value is not an integer or the sum would exceed Number.MAX_SAFE_INTEGER', async (a) => {
    await Promise.all([a.set('text', 'one'), a.set('big', Number.MAX_SAFE_INTEGER)])
    await assert.rejects(a.add('text'), { code: 'COORD_BAD_DATA', path: '/key-value/codes/text' })
    await assert.rejects(a.add('big'), RangeError)
    assert.deepEqual([await a.get('text'), await a.get('big')], ['one', Number.MAX_SAFE_INTEGER])
  })

  test("preserves a key's TTL on add(), but overwrites the TTL on set()", async (a, b, ensemble) => {
    assert.deepEqual(await a.add('window', 1, { ttlMs: 1_000 }), { value: 1, leftMs: 1_000 })
    for (const key of ['same', 'shorter', 'none']) await a.set(key, 1, { ttlMs: 1_000 })
    await ensemble.sleep(600)
    const { value, leftMs = Number.NaN } = await b.add('window', 1, { ttlMs: 9_000 })
    assert.ok(value === 2 && leftMs > 300 && leftMs <= 400, `${leftMs} ms`)
    await Promise.all([a.set('same', 2, { ttlMs: 1_000 }), a.set('shorter', 2, { ttlMs: 10 }), a.set('none', 2)])
    await ensemble.sleep(600)
    assert.deepEqual(await b.keys(), ['none', 'same'])
    assert.deepEqual(await b.add('window', 1, { ttlMs: 50 }), { value: 1, leftMs: 50 })
    await ensemble.sleep(600)
    assert.deepEqual(await b.keys(), ['none'])
  })

  for (const read of ['get', 'keys'] as const)
    test(`hides an expired key from ${read}() even before the leader has deleted the key`, async (a, b, ensemble) => {
      // The leader deletes `first` on time, and then waits before it proposes the next deletion.
      await Promise.all([a.set('first', 1, { ttlMs: 980 }), a.set('k', 1, { ttlMs: 1_000 })])
      await ensemble.sleep(900)
      assert.equal(await b.get('k'), 1)
      await ensemble.sleep(102)
      assert.deepEqual(await (read === 'get' ? b.get('k') : b.keys()), read === 'get' ? undefined : [])
    })

  test('neither restores expired keys nor expires keys early after the leader crashes', async (a, _, ensemble) => {
    await Promise.all([a.set('short', 1, { ttlMs: 100 }), a.set('long', 1, { ttlMs: 30_000 })])
    await ensemble.sleep(102)
    assert.equal(await a.get('short'), undefined)
    const [leader, follower] = leaderFirst(ensemble.coords)
    ensemble.crash(leader)
    await ensemble.sleep(5_000)
    const store = follower.keyValue('codes')
    assert.deepEqual([await store.get('short'), await store.get('long')], [undefined, 1])
    await ensemble.sleep(25_000)
    assert.equal(await store.get('long'), undefined)
  })

  test('rejects get() on a partitioned member by default, instead of returning a stale value', async (a, _, ensemble) => {
    await a.set('k', 'old')
    const [leader, follower, cutOff] = leaderFirst(ensemble.coords)
    assert.equal(await cutOff.keyValue('codes').get('k'), 'old')
    ensemble.partition([cutOff], [leader, follower])
    await leader.keyValue('codes').set('k', 'new')
    await assert.rejects(cutOff.keyValue('codes').get('k'), { code: 'COORD_NO_QUORUM' })
  })

  test('does not retry an add() call whose outcome is unknown after a connection loss', async (a, _, ensemble) => {
    await a.add('n', 0)
    const [leader, other, follower] = leaderFirst(ensemble.coords)
    ensemble.cut(leader, follower)
    ensemble.cut(other, follower)
    const added = observed(
      follower
        .keyValue('codes')
        .add('n')
        .catch((error: { code: string }) => error.code),
    )
    await ensemble.sleep(15_000)
    ensemble.heal()
    await ensemble.sleep(15_000)
    assert.deepEqual([added.value, await leader.keyValue('codes').get('n')], ['COORD_CONNECTION_LOSS', 1])
  })

  test('rejects queued writes within the request timeout while there is no quorum', async (a, _, ensemble) => {
    const [own, ...others] = ensemble.coords
    ensemble.partition([own], others)
    await ensemble.sleep(8_000)
    const calls = [a.set('a', 1), a.clear(), a.add('b')].map((call) =>
      assert.rejects(call, { code: 'COORD_NO_QUORUM' }),
    )
    const began = ensemble.now
    await Promise.all(calls)
    assert.ok(ensemble.now - began < 11_000)
  })

  test('does not send a write that is aborted while it is queued', async (a) => {
    const abort = new AbortController()
    const calls = [a.set('a', 1), assert.rejects(a.set('b', 1, { signal: abort.signal }), { name: 'AbortError' })]
    abort.abort()
    await Promise.all(calls)
    assert.deepEqual(await a.keys(), ['a'])
  })

  test('makes get() wait for a pending set(), even if a second set() is aborted', async (a) => {
    // The store does not exist yet, so the first write takes several requests.
    const abort = new AbortController()
    const calls = [a.set('a', 1), assert.rejects(a.set('b', 1, { signal: abort.signal }), { name: 'AbortError' })]
    abort.abort()
    assert.equal(await a.get('a', { consistency: 'session' }), 1)
    await Promise.all(calls)
  })

  test('rejects a read within the request timeout while an earlier read is stalled', async (a, _, ensemble) => {
    await a.set('k', 1)
    const [leader, follower, cutOff] = leaderFirst(ensemble.coords)
    ensemble.partition([cutOff], [leader, follower])
    const store = cutOff.keyValue('codes')
    const first = assert.rejects(store.get('k'))
    await ensemble.sleep(10)
    const second = store.get('k').then(String, () => 'rejected')
    assert.equal(await Promise.race([second, ensemble.sleep(11_000)]), 'rejected')
    await first
  })

  test('distinguishes empty values from missing keys in a batch of reads', async (_, __, { coords: [coord] }) => {
    const store = coord.namespace('/text', { valueEncoding: 'utf8' }).keyValue('codes')
    await Promise.all([store.set('a', 'first'), store.set('empty', ''), store.set('b', 'second')])
    const values = await Promise.all(['a', 'missing', 'empty', 'b'].map((key) => store.get(key)))
    assert.deepEqual(values, ['first', undefined, '', 'second'])
  })

  test('lists and clears several pages of keys without affecting other stores @slow', async (a, b, ensemble) => {
    const other = ensemble.coords[0].keyValue('other')
    await Promise.all([other.set('k', 1), ...Array.from({ length: 2_100 }, (_, index) => a.set(`${index}`, index))])
    assert.equal(new Set(await b.keys()).size, 2_100)
    await b.clear()
    assert.deepEqual([await a.keys(), await other.keys()], [[], ['k']])
  })

  test("can still write and read keys after an operator deletes the store's root node", async (a, _, {
    coords: [coord],
  }) => {
    for (const value of [1, 2]) {
      await a.set('k', value)
      assert.equal(await a.get('k'), value)
      await coord.delete('/key-value', { recursive: true })
    }
  })

  test('uses the root and the value encoding of its namespace', async (a, _, { coords: [coord] }) => {
    const typed = coord.namespace('/typed', { valueEncoding: 'cbor' }).keyValue('codes')
    const value = new Map([['at', new Date(5)]])
    await Promise.all([typed.set('map', value), typed.set('n', 300)])
    assert.deepEqual([await a.get('map'), await typed.delete('map', { ifEquals: value })], [undefined, value])
    assert.deepEqual([(await typed.add('n')).value, await typed.get('n')], [301, 301])
    assert.equal(await typed.set('n', -0, { ifEquals: 301 }), true)
    const raw = coord.namespace('/raw', { valueEncoding: 'view' }).keyValue('codes')
    await raw.set('k', Uint8Array.of(1))
    ;(await raw.get('k', { consistency: 'session' }))?.fill(9)
    assert.deepEqual(await raw.delete('k'), Uint8Array.of(1))
  })

  test('denies unauthorized clients access to its keys when the `acl` option is set', async (_, stranger, {
    coords: [coord],
  }) => {
    await coord.addAuth('digest', 'ann:secret')
    const own = coord.keyValue('codes', { acl: [{ scheme: 'auth', id: '', permissions: 'cdrwa' }] })
    await own.set('k', 1)
    const calls = [stranger.get('k'), stranger.set('k', 2), stranger.set('new', 2), stranger.add('k')]
    calls.push(stranger.delete('k'), stranger.keys(), stranger.clear(), stranger.get('k', { consistency: 'session' }))
    await Promise.all(calls.map((call) => assert.rejects(call, { code: 'COORD_NO_AUTH' })))
    assert.deepEqual([await own.keys(), await own.get('k')], [['k'], 1])
  })

  test('rejects new keys once the quota is reached, but still allows deletes', async (a, _, { coords: [coord] }) => {
    await a.set('a', 1)
    await coord.setQuota('/key-value', { hardCount: 3 })
    await assert.rejects(a.set('b', 1), { code: 'COORD_QUOTA_EXCEEDED', path: '/key-value/codes/b' })
    const missing = coord.keyValue('missing')
    await Promise.all([missing.delete('a'), missing.clear()])
    assert.deepEqual([await a.delete('a'), await a.set('b', 1)], [1, true])
  })

  test('rejects invalid arguments', async (a) => {
    await assert.rejects(a.get(1 as never), /key must be a string/)
    await assert.rejects(a.set('k', undefined), /use delete/)
    await assert.rejects(a.set('k', 1, { ifAbsent: true, ifEquals: 1 }), /mutually exclusive/)
    await assert.rejects(a.set('k', 1, { ttl: 5 } as never), /ttlMs/)
    for (const ttlMs of [0, -1, -0.5, 2 ** 41]) await assert.rejects(a.set('k', 1, { ttlMs }), /ttlMs/)
    await assert.rejects(a.add('k', 0.5), /amount/)
  })

  it('rejects calls with COORD_UNIMPLEMENTED on ZooKeeper, without sending a request', async () => {
    const { session, calls, deliver } = linkedSession(undefined, { level: 0 })
    const state = { kind: 'state', reason: 'test', seen: 0n as never } as const
    deliver({ ...state, state: 'connected' })
    const store = new KeyValue(session.recipeContext(), 'codes')
    const local = () => store.get('k', { consistency: 'session' })
    for (const call of [() => store.add('k'), () => store.get('k'), local, () => store.keys(), () => store.clear()])
      await assert.rejects(call(), { code: 'COORD_UNIMPLEMENTED', message: /ZooKeeper/ })
    assert.deepEqual(calls, [])
    deliver({ ...state, state: 'closed' })
  })
})
