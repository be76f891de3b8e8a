/** Rate limits in the replicated state. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { RateLimiter } from '../../../../lib/core/rate-limits/limiter.ts'
import { TreeRestoration } from '../../../../lib/core/state/restoration.ts'
import type { DecisionRequest } from '../../../../lib/core/tree/decisions.ts'
import { formatLimits, limitsPathOf } from '../../../../lib/core/tree/quota.ts'
import { encodeRecords } from '../../../../lib/wire/stored.ts'
import { decodeRecords } from '../../../support/records.ts'
import { seedsToRun } from '../../../support/seeds.ts'
import { thresholdsOf } from '../../../support/thresholds/index.ts'
import { bytes, create, Fixture } from '../tree/fixture.ts'
import { replayAtLevel } from './level-4-log.ts'
import { walkLimits } from './limiter-walk.ts'

const seeds = seedsToRun(60)

const request: DecisionRequest<'limit'> = {
  ...{ of: 'limit', limit: 1, perMs: 1000, lateMs: 0, uses: 1, isFixed: false, back: [] },
  items: [{ key: 'ann', calls: 1 }],
}

function grantedBy(fixture: Fixture, change: Partial<DecisionRequest<'limit'>>): number | undefined {
  const result = fixture.do({ type: 'decide', path: '/app', request: { ...request, ...change } })
  assert.ok(result.type === 'decide' && result.answer.of === 'limit')
  return result.answer.items[0]?.granted
}

describe('the rate limiter in the replicated state machine', () => {
  it('never exceeds a limit or denies an available permit, even on replicas restored from snapshots @slow', () => {
    const totals: Record<string, number> = {}
    for (const seed of seeds) {
      using _thresholds = thresholdsOf(seed)
      for (const [kind, count] of Object.entries(walkLimits(seed, 200))) totals[kind] = (totals[kind] ?? 0) + count
    }
    for (const [kind, count] of Object.entries(totals)) assert.ok(count > 30, `${kind}: ${count}`)
  })

  it('does not count expired permits again when the period is later extended', () => {
    const fixture = new Fixture()
    fixture.create('/app')
    for (const perMs of [1000, 10_000]) {
      const result = fixture.do({ type: 'decide', path: '/app', request: { ...request, perMs } })
      assert.ok(result.type === 'decide' && result.answer.of === 'limit')
      assert.equal(result.answer.items[0]?.granted, 1)
      fixture.skip(2000)
    }
  })

  it('grants permits without scanning all keys and limits, even when a quota is full', () => {
    const fixture = new Fixture()
    fixture.create('/app')
    const data = bytes(formatLimits({ hardCount: 1000 }))
    fixture.do(create(limitsPathOf('/app'), { data, parents: true }))
    const grantedOf = (limit: number, ...keys: readonly string[]): number[] => {
      const items = keys.map((key) => ({ key, calls: 1 }))
      const result = fixture.do({ type: 'decide', path: `/app/${limit}`, request: { ...request, limit: 2, items } })
      assert.ok(result.type === 'decide' && result.answer.of === 'limit')
      return result.answer.items.map(({ granted }) => granted)
    }
    const many = Array.from({ length: 501 }, (_, index) => `${index}`)
    grantedOf(0, ...many)
    for (let limit = 1; limit < 500; limit += 1) grantedOf(limit, 'ann')
    const looks = [mock.method(Map.prototype, 'delete'), mock.method(fixture.state.tree, 'quotasOf')]
    const granted = [grantedOf(0, '7'), grantedOf(0, 'new'), grantedOf(500, 'new')]
    const counts = looks.map((look) => look.mock.callCount())
    mock.restoreAll()
    assert.deepEqual(granted, [[1], [0], [0]])
    assert.ok(Math.max(...counts) < 100, `${counts.join(' and ')} looks`)
  })

  it("requires permission to create nodes at the rate limit's path", () => {
    const fixture = new Fixture()
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'r' }]
    fixture.do({ type: 'create', path: '/closed', data: undefined, mode: 'persistent', acl })
    const codes = ['/closed', '/closed/deep/er', '/zookeeper/quota/x', 'x'].map((path) => {
      const result = fixture.do({ type: 'decide', path, request })
      return result.type === 'error' ? result.code : result.type
    })
    assert.deepEqual(codes, ['COORD_NO_AUTH', 'COORD_NO_AUTH', 'COORD_BAD_ARGUMENTS', 'COORD_BAD_ARGUMENTS'])
  })

  it("deletes a reset key's legacy znode only if the session has delete permission, and never deletes an application's znode", () => {
    const fixture = new Fixture()
    fixture.create('/app')
    fixture.create('/app/kept')
    fixture.do(create('/app/ann', { mode: 'persistent-ttl', ttlMs: 9000 }))
    const back = ['kept', 'ann'].map((key) => ({ key, serial: 0, end: 0, uses: 0 }))
    const decide = { type: 'decide', path: '/app', request: { ...request, back } } as const
    const world = { scheme: 'world', id: 'anyone' }
    fixture.do({ type: 'setAcl', path: '/app', acl: [{ ...world, permissions: 'acr' }], version: -1 })
    assert.deepEqual([fixture.do(decide).type, fixture.stat('/app').numChildren], ['error', 2])
    fixture.do({ type: 'setAcl', path: '/app', acl: [{ ...world, permissions: 'acdr' }], version: -1 })
    fixture.do(decide)
    assert.deepEqual(fixture.state.tree.existing('/app').childNames(), ['kept'])
  })

  it('produces a restorable snapshot, even with very long keys or extreme values in legacy rate limit znodes @slow', () => {
    const max = Number.MAX_SAFE_INTEGER
    for (const slices of [[], [max, max].map((uses) => [1100, 1100, uses]), [[max - 1e6, max - 1e6, 1]]]) {
      const fixture = new Fixture()
      fixture.create('/app')
      const data = bytes(JSON.stringify({ slices, last: [0, 0] }))
      fixture.do(create('/app/ann', { data, mode: 'persistent-ttl', ttlMs: 500 }))
      const long = Array.from({ length: 200 }, (_, index) => ({ key: `${index}`.padEnd(16_000, '\u4e00'), calls: 1 }))
      for (const items of [[], long]) {
        const back = [{ key: 'ann', serial: 0, end: 0, uses: 1 }]
        fixture.do({ type: 'decide', path: '/app', request: { ...request, back, items } })
      }
      const restoration = new TreeRestoration()
      for (const record of fixture.state.freeze().take(1e9)) {
        const encoded = encodeRecords([record])
        assert.ok(encoded.length < 4 * 2 ** 20, `a record of ${encoded.length} bytes`)
        for (const one of decodeRecords(encoded)) restoration.add(one)
      }
      restoration.finish()
    }
  })

  it('produces the same results as release 0.2.0 at feature level 4 @slow', () => {
    assert.equal(replayAtLevel(4), '6f371a16a15d466c')
  })

  it('produces the same results as release 0.3.0 at feature level 5 @slow', () => {
    assert.equal(replayAtLevel(5), 'ae06b25e72d35f28')
  })

  it('grants the full limit of a longer period right after a shorter period has granted permits', () => {
    const fixture = new Fixture()
    const granted = Array.from({ length: 3 }, () => {
      const pair = [grantedBy(fixture, { limit: 5 }), grantedBy(fixture, { perMs: 86_400_000 })]
      fixture.skip(5000)
      return pair.join()
    })
    assert.deepEqual(granted, ['1,1', '1,0', '1,0'])
    const large = { limit: 1500, uses: 800, items: [{ key: 'bob', calls: 1 }] }
    assert.deepEqual([grantedBy(fixture, large), grantedBy(fixture, { ...large, perMs: 60_000 })], [1, 1])
  })

  it("rejects a request if the session lacks write permission on the key's legacy rate limit znode", () => {
    const fixture = new Fixture()
    fixture.create('/app')
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'r' }]
    fixture.do(create('/app/ann', { mode: 'persistent-ttl', ttlMs: 9000, acl }))
    const result = fixture.do({ type: 'decide', path: '/app', request })
    assert.equal(result.type === 'error' && result.code, 'COORD_NO_AUTH')
  })

  it('restores its permit sequence counter from a snapshot even if all keys have expired', () => {
    const fixture = new Fixture()
    grantedBy(fixture, {})
    const { deciders, tree } = fixture.state
    deciders.limit.evictExpired(5000, 10, tree)
    const restored = new RateLimiter()
    for (const record of deciders.limit.records()) restored.restore(record)
    assert.deepEqual(restored.records(), [{ of: 'limit', path: '', serial: 1, keys: [] }])
  })

  it('counts a permit for a full period even when its expiry time is rounded', () => {
    const fixture = new Fixture()
    const terms = { limit: 17, perMs: 3200 }
    for (let count = 0; count < 17; count += 1) grantedBy(fixture, terms)
    fixture.skip(3198)
    assert.equal(grantedBy(fixture, { ...terms, items: [{ key: 'ann', calls: 17 }] }), 16)
  })

  it("ignores a fixed-window permit refund if the key's legacy rate limit znode is empty", () => {
    const fixture = new Fixture()
    fixture.create('/app')
    fixture.do(create('/app/ann', { mode: 'persistent-ttl', ttlMs: 9000 }))
    assert.equal(grantedBy(fixture, { isFixed: true, back: [{ key: 'ann', serial: 9, end: 500, uses: 1 }] }), 1)
  })

  it('preserves the usage recorded in a legacy rate limit znode when a request uses a shorter period', () => {
    const fixture = new Fixture()
    fixture.create('/app')
    const data = bytes(JSON.stringify({ perMs: 60_000, slices: [], last: [0, 2] }))
    fixture.do(create('/app/ann', { data, mode: 'persistent-ttl', ttlMs: 70_000 }))
    assert.equal(grantedBy(fixture, { perMs: 1, limit: 5 }), 1)
    fixture.skip(10)
    assert.equal(grantedBy(fixture, { perMs: 60_000, limit: 2 }), 0)
  })

  it('bounds the state stored per key without expiring permits early, even if requests use many different periods', () => {
    const fixture = new Fixture()
    const granted = Array.from({ length: 10 }, (_, index) => grantedBy(fixture, { perMs: 10_000 - index }))
    assert.deepEqual(granted, [1, 1, 1, 1, 1, 1, 1, 1, 0, 0])
    fixture.skip(20_000)
    const late = { perMs: 32, limit: 500 }
    for (let count = 1; count <= 500; count += 1) assert.equal(grantedBy(fixture, { ...late, lateMs: count * 1000 }), 1)
    assert.equal(grantedBy(fixture, late), 0)
    const lists = fixture.state.deciders.limit.records().flatMap(({ keys }) => keys)
    assert.ok(lists.length === 1 && lists.every(({ uses }) => uses.length < 200))
  })

  it('still counts earlier permits when a key switches from a sliding window to a fixed window', () => {
    const fixture = new Fixture()
    for (const _ of [1, 2]) {
      grantedBy(fixture, { limit: 10 })
      fixture.skip(400)
    }
    const fixed = { limit: 5, isFixed: true, items: [{ key: 'ann', calls: 9 }] }
    assert.equal(grantedBy(fixture, fixed), 3)
    fixture.skip(300)
    assert.equal(grantedBy(fixture, fixed), 1)
  })

  it('rejects a request whose period is zero or too large to store', () => {
    const fixture = new Fixture()
    for (const perMs of [0, Number.MAX_SAFE_INTEGER]) {
      const result = fixture.do({ type: 'decide', path: '/limits/x', request: { ...request, perMs } })
      assert.equal(result.type === 'error' && result.code, 'COORD_BAD_ARGUMENTS')
    }
  })
})
