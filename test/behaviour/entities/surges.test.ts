/** Loads whose callers may give up wait for a slow database, and are dropped once nobody needs them. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from 'embedded-coord/testing'

async function start(load: (key: string, sleep: (ms: number) => Promise<void>) => unknown) {
  const ensemble = await createTestEnsemble({ size: 1 })
  const options = { address: 'here', load: (key: string) => load(key, (ms) => ensemble.sleep(ms)), unload: () => {} }
  const rooms = await ensemble.until(ensemble.coords[0].entities('/rooms', options))
  return { ensemble, rooms, [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose]() }
}

const keys = Array.from({ length: 200 }, (_, index) => `${index}`)

describe('a surge of loads', () => {
  it('starts no load whose callers have given up, and throttles the next calls', async () => {
    let [loads, queue] = [0, Promise.resolve()]
    await using stage = await start((_, sleep) => {
      loads += 1
      queue = queue.then(() => sleep(20))
      return queue
    })
    const { ensemble, rooms } = stage
    await ensemble.until(Promise.allSettled(keys.map((key) => rooms.use(key, () => {}, { timeoutMs: 100 }))))
    const next = rooms.use('next', () => 'served', { timeoutMs: 1000 })
    await assert.rejects(rooms.use('last', assert.fail, { timeoutMs: 1000 }), { code: 'COORD_THROTTLED' })
    assert.equal(await rooms.use('0', () => 'loaded', { timeoutMs: 1000 }), 'loaded')
    assert.equal(await ensemble.until(next), 'served')
    assert.ok(loads < 30, `${loads} loads`)
    assert.equal(await ensemble.until(rooms.use('199', () => 'served')), 'served')
  })

  it('takes only a few rounds if the database serves them together', async () => {
    await using stage = await start((_, sleep) => sleep(100))
    await stage.ensemble.until(Promise.all(keys.map((key) => stage.rooms.use(key, () => {}, { timeoutMs: 450 }))))
  })

  it('is not blocked by loads that hang', async () => {
    await using stage = await start((key) => (key === 'healthy' ? undefined : new Promise(() => {})))
    const { ensemble, rooms } = stage
    const { signal } = new AbortController()
    for (const key of keys.slice(0, 20)) rooms.use(key, () => {}, { signal }).catch(() => {})
    assert.equal(await ensemble.until(rooms.use('healthy', () => 'served', { timeoutMs: 1500 })), 'served')
  })
})
