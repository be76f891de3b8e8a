import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { type SessionStore, sessionStore } from '../../../adapters/session-store/index.ts'
import { Znodes } from '../../../lib/api/znodes.ts'
import type { WatchEvent } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../behaviour/modes/mode.ts'
import { testWith } from '../../support/with-fixture.ts'

const hour = 3_600_000

/** Builds a session as the frameworks pass it, with a cookie that expires an hour after each request. */
const sessionAt = (now: number, more: object = {}) => ({
  cookie: { originalMaxAge: hour, expires: new Date(now + hour).toISOString(), path: '/' },
  ...more,
})

interface Session {
  readonly user?: string
  readonly cookie: { readonly expires: string; readonly originalMaxAge: number }
}

/** Promisifies a callback-style call to the store. */
const ask = <T>(call: (callback: (error: unknown, value?: unknown) => void) => void): Promise<T> =>
  new Promise((resolve, reject) => {
    call((error, value) => (error === null ? resolve(value as T) : reject(error as Error)))
  })

const get = (store: SessionStore, id: string): Promise<Session | undefined> =>
  ask((callback) => store.get(id, callback))

const call = (store: SessionStore, method: 'set' | 'touch', id: string, session: object): Promise<void> =>
  ask((callback) => store[method](id, session, callback))

const destroy = (store: SessionStore, id: string): Promise<void> => ask((callback) => store.destroy(id, callback))

const test = testWith(() => createTestEnsemble({ size: 1 }), 'coords')

describe('the web session store', () => {
  it('returns the latest session data in every process, and keeps session ids out of znode names', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, networkDelayMs: { min: 1, max: 20 } })
    const [a, b, c] = ensemble.coords
    for (let number = 0; number < 20; number += 1) {
      await ensemble.until(call(sessionStore(a), 'set', 'id 1', sessionAt(Date.now(), { user: `ann ${number}` })))
      for (const coord of [b, c])
        assert.equal((await ensemble.until(get(sessionStore(coord), 'id 1')))?.user, `ann ${number}`)
    }
    const { children } = await a.getChildren('/sessions')
    assert.equal(children.length, 1)
    assert.doesNotMatch(String(children), /id/)
    await ensemble.until(destroy(sessionStore(b), 'id 1'))
    assert.equal(await ensemble.until(get(sessionStore(c), 'id 1')), undefined)
  })

  for (const method of ['set', 'touch'] as const) {
    test(`restarts a session’s TTL on ${method}(), and avoids redundant writes for calls in quick succession`, async (ensemble) => {
      const [a] = ensemble.coords
      const store = sessionStore(a)
      const now = (): number => a.recipeContext().clock.wallNow()
      await ensemble.until(call(store, 'set', '1', sessionAt(now(), { user: 'ann' })))
      const path = `/sessions/${(await a.getChildren('/sessions')).children[0]}`
      for (let request = 0; request < 30; request += 1) {
        await ensemble.advance(request % 10 === 9 ? hour / 2 : 1)
        await ensemble.until(call(store, method, '1', sessionAt(now(), { user: 'ann' })))
      }
      assert.equal((await a.getData(path)).stat.version, 3)
      const session = await ensemble.until(get(store, '1'))
      assert.equal(session?.user, 'ann')
      assert.equal(session?.cookie.expires, new Date(now() + hour).toISOString())
      await ensemble.advance(hour - 1000)
      assert.equal((await ensemble.until(get(store, '1')))?.user, 'ann')
      await ensemble.advance(2000)
      assert.equal(await ensemble.until(get(store, '1')), undefined)
    })
  }

  for (const method of ['set', 'touch'] as const) {
    test(`does not write or shorten a session on ${method}() if its maxAge only lost a millisecond`, async (ensemble) => {
      const [a] = ensemble.coords
      const store = sessionStore(a)
      const withAge = (originalMaxAge: number): object => ({ cookie: { originalMaxAge }, user: 'ann' })
      const storedAge = async (): Promise<number> => (await ensemble.until(get(store, '1')))?.cookie.originalMaxAge ?? 0
      await ensemble.until(call(store, 'set', '1', withAge(hour)))
      const path = `/sessions/${(await a.getChildren('/sessions')).children[0]}`
      const { mzxid } = (await a.getData(path)).stat
      await ensemble.until(call(store, method, '1', withAge(hour - 1)))
      assert.equal((await a.getData(path)).stat.mzxid, mzxid)
      await ensemble.advance(1000)
      await ensemble.until(call(store, method, '1', withAge(hour - 1)))
      assert.notEqual((await a.getData(path)).stat.mzxid, mzxid)
      assert.equal(await storedAge(), hour)
      for (const intended of [hour - 1000, hour - 999, 100, 99]) {
        await ensemble.until(call(store, method, '1', withAge(intended)))
        assert.equal(await storedAge(), intended)
      }
    })
  }

  test('updates only the cookie, not the session data, on touch', async (ensemble, [a]) => {
    const store = sessionStore(a)
    const withAge = (originalMaxAge: number, user: string): object => ({ cookie: { originalMaxAge }, user })
    await ensemble.until(call(store, 'set', 'longer', withAge(1000, 'ann')))
    await ensemble.until(call(store, 'set', 'shorter', withAge(hour, 'bob')))
    await ensemble.until(call(store, 'touch', 'longer', withAge(hour, 'old data')))
    await ensemble.until(call(store, 'touch', 'shorter', withAge(1000, 'old data')))
    await ensemble.until(call(store, 'touch', 'unknown', withAge(hour, 'old data')))
    await ensemble.advance(hour / 2)
    assert.equal((await ensemble.until(get(store, 'longer')))?.user, 'ann')
    for (const id of ['shorter', 'unknown']) assert.equal(await ensemble.until(get(store, id)), undefined)
  })

  test('reads a session only once in a request that renews it', async (ensemble) => {
    const [a] = ensemble.coords
    const store = sessionStore(a)
    await ensemble.until(call(store, 'set', '1', sessionAt(Date.now(), { user: 'ann' })))
    await ensemble.advance(2000)
    const { mock: reads } = mock.method(Znodes.prototype, 'getData')
    try {
      await ensemble.until(call(store, 'touch', '1', (await ensemble.until(get(store, '1'))) as Session))
      assert.equal(reads.callCount(), 1)
    } finally {
      reads.restore()
    }
    assert.equal((await a.getData(`/sessions/${(await a.getChildren('/sessions')).children[0]}`)).stat.version, 1)
  })

  test('sees the changes that another store makes between the load and the save of a session', async (ensemble) => {
    const [a] = ensemble.coords
    const [store, other] = [sessionStore(a), sessionStore(a)]
    const during = async (change: () => Promise<void>, method: 'set' | 'touch'): Promise<string | undefined> => {
      await ensemble.advance(2000)
      const session = (await ensemble.until(get(store, '1'))) as Session
      await ensemble.until(change())
      await ensemble.until(call(store, method, '1', session))
      return (await ensemble.until(get(other, '1')))?.user
    }
    const setUser = (user: string) => () => call(other, 'set', '1', sessionAt(Date.now(), { user }))
    await ensemble.until(setUser('ann')())
    assert.equal(await during(setUser('bob'), 'touch'), 'bob')
    assert.equal(await during(setUser('eve'), 'set'), 'bob')
    assert.equal(await during(() => destroy(other, '1'), 'set'), undefined)
  })

  it('does not recreate a destroyed session when an in-flight request in another process saves it', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b] = [sessionStore(ensemble.coords[0]), sessionStore(ensemble.coords[1])] as const
    await ensemble.until(call(a, 'set', '1', sessionAt(Date.now(), { user: 'ann' })))
    const ofReport = (await ensemble.until(get(b, '1'))) as object
    await ensemble.until(destroy(a, '1'))
    for (const delay of [0, 60_000]) {
      await ensemble.advance(delay)
      for (const method of ['set', 'touch'] as const) await ensemble.until(call(b, method, '1', ofReport))
      assert.equal(await ensemble.until(get(a, '1')), undefined)
    }
  })

  it('never revives a destroyed session under concurrent requests', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, networkDelayMs: { min: 1, max: 9 } })
    const stores = ensemble.coords.map((coord) => sessionStore(coord))
    for (let round = 0; round < 40; round += 1) {
      const id = `${round}`
      const save = (store: SessionStore, index: number): Promise<void> =>
        call(store, index % 2 === 0 ? 'set' : 'touch', id, {
          cookie: { originalMaxAge: hour * (1 + (index % 3)) },
          index,
        })
      await ensemble.until(save(stores[0] as SessionStore, 0))
      await ensemble.until(Promise.all(stores.map((store) => get(store, id))))
      const saves = Array.from({ length: 9 }, async (_, index) => {
        await ensemble.sleep((index * round) % 30)
        await save(stores[index % 3] as SessionStore, index)
      })
      await ensemble.until(destroy(stores[round % 3] as SessionStore, id))
      await ensemble.until(Promise.all(saves))
      assert.equal(await ensemble.until(get(stores[0] as SessionStore, id)), undefined)
    }
  })

  test('expires a session at its cookie’s fixed expiry date, and does not rewrite an unchanged session', async (ensemble, [
    a,
  ]) => {
    const store = sessionStore(a)
    const now = a.recipeContext().clock.wallNow()
    const fixed = (expires: number | string, user = 'ann') => ({
      cookie: { originalMaxAge: null, expires: new Date(expires).toISOString() },
      user,
    })
    await ensemble.until(call(store, 'set', 'tonight', fixed(now + hour)))
    await ensemble.until(call(store, 'set', 'never', fixed('9999-12-31')))
    await ensemble.until(call(store, 'set', 'never, by age', { cookie: { originalMaxAge: 3e14 }, user: 'bob' }))
    await ensemble.until(call(store, 'set', 'past', fixed(now - 1000)))
    // The zxid advances regardless, because an idle leader records the log clock.
    const changes: WatchEvent[] = []
    await ensemble.until(a.addWatch('/sessions', 'persistent-recursive', (event) => changes.push(event)))
    for (let minute = 0; minute < 50; minute += 10) {
      await ensemble.advance(600_000)
      await ensemble.until(call(store, 'set', 'tonight', fixed(now + hour)))
      await ensemble.until(call(store, 'touch', 'never', fixed('9999-12-31')))
    }
    assert.deepEqual(
      changes.filter(({ type }) => type !== 'deleted'),
      [],
    )
    await ensemble.until(call(store, 'set', 'tonight', fixed(now + hour, 'changed')))
    assert.ok(changes.some(({ type }) => type !== 'deleted'))
    assert.equal((await ensemble.until(get(store, 'tonight')))?.user, 'changed')
    await ensemble.advance(hour)
    for (const id of ['tonight', 'past']) assert.equal(await ensemble.until(get(store, id)), undefined)
    assert.equal((await ensemble.until(get(store, 'never')))?.cookie.expires, '9999-12-31T00:00:00.000Z')
    assert.match((await ensemble.until(get(store, 'never, by age')))?.cookie.expires ?? '', /^9999/)
  })

  it('expires a session when the clocks of all members pass its expiry time, but not when only one clock jumps ahead', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const follower = ensemble.coords.findIndex(({ member }) => member.role !== 'leader')
    const store = sessionStore(ensemble.coords[follower] ?? ensemble.coords[0])
    await ensemble.until(call(store, 'set', '1', sessionAt(Date.now(), { user: 'ann' })))
    for (const [index, coord] of ensemble.coords.entries())
      if (index === follower) ensemble.jumpWallClock(coord, 24 * hour)
    assert.equal((await ensemble.until(get(store, '1')))?.user, 'ann')
    // Only wall clocks advance while a machine is off.
    for (const coord of ensemble.coords) ensemble.jumpWallClock(coord, 24 * hour)
    for (let request = 0; request < 2; request += 1) assert.equal(await ensemble.until(get(store, '1')), undefined)
  })

  for (const lifeMs of [hour / 60, 3 * hour])
    test(`ends a session at a date ${lifeMs} ms ahead that differs from its maxAge, as Fastify allows`, async (ensemble, [
      a,
    ]) => {
      const store = sessionStore(a)
      const session = sessionAt(a.recipeContext().clock.wallNow() + lifeMs - hour)
      await ensemble.until(call(store, 'set', '1', sessionAt(Date.now())))
      await ensemble.until(call(store, 'set', '1', session))
      await ensemble.advance(0.9 * lifeMs)
      assert.equal((await ensemble.until(get(store, '1')))?.cookie.expires, session.cookie.expires)
      await ensemble.advance(0.2 * lifeMs)
      assert.equal(await ensemble.until(get(store, '1')), undefined)
    })

  test('keeps a session for idleMs if its cookie has a maxAge, but expires is null', async (ensemble, [a]) => {
    const store = sessionStore(a, { idleMs: 60_000 })
    await ensemble.until(call(store, 'set', '1', { cookie: { originalMaxAge: 1000, expires: null } }))
    await ensemble.advance(50_000)
    assert.equal((await ensemble.until(get(store, '1')))?.cookie.expires, null)
    await ensemble.advance(20_000)
    assert.equal(await ensemble.until(get(store, '1')), undefined)
  })

  it('lists, counts and destroys all sessions, or those of one user', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b] = [sessionStore(ensemble.coords[0]), sessionStore(ensemble.coords[1])] as const
    const users = async (): Promise<string[]> => {
      const all = await ensemble.until(ask<Session[]>((callback) => b.all(callback)))
      assert.equal(await ensemble.until(ask((callback) => b.length(callback))), all.length)
      return all.map(({ user }) => `${user}`).sort((one, other) => (one < other ? -1 : 1))
    }
    assert.deepEqual(await users(), [])
    const saves = Array.from({ length: 250 }, (_, index) =>
      call(a, 'set', `${index}`, sessionAt(Date.now(), { user: index % 50 === 0 ? 'ann' : 'bob' })),
    )
    await ensemble.until(Promise.all(saves))
    await ensemble.until(destroy(a, '1'))
    assert.equal((await users()).length, 249)
    await ensemble.until(ask((callback) => b.destroyAll(({ user }: Session) => user === 'bob', callback)))
    assert.deepEqual(await users(), ['ann', 'ann', 'ann', 'ann', 'ann'])
    await ensemble.until(ask((callback) => b.clear(callback)))
    assert.deepEqual(await users(), [])
    await ensemble.until(call(a, 'set', '0', sessionAt(Date.now(), { user: 'ann' })))
    assert.deepEqual(await users(), [])
  })

  test('rejects invalid arguments with a descriptive error', async (_ensemble, [a]) => {
    assert.throws(() => sessionStore({} as never), /coord/)
    assert.throws(() => sessionStore(a, { ttl: 5 } as never), /'ttl'/)
    assert.throws(() => sessionStore(a, { idleMs: -1 }), /idleMs.*-1/)
    // express-session assigns `generate` at startup.
    assert.throws(() => Object.assign(sessionStore(a), { generate: () => {} }), /session\.Store/)
  })
})
