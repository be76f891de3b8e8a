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
  /** A database that needs 20 ms per load, one after another. */
  async function startSlow() {
    let [loads, queue] = [0, Promise.resolve()]
    const stage = await start((key, sleep) => {
      if (key.startsWith('hangs')) return new Promise(() => {})
      loads += 1
      queue = queue.then(() => sleep(20))
      return queue
    })
    let count = 0
    /** Makes a call with a limit of 100 ms every 5 ms, and resolves with the number of those that are served. */
    async function surge(ms: number): Promise<number> {
      const calls: Promise<unknown>[] = []
      for (let left = ms; left > 0; left -= 5) {
        const used = stage.rooms.use(`surge-${++count}`, () => true, { timeoutMs: 100 })
        calls.push(used.catch(({ code }) => assert.equal(code, 'COORD_TIMEOUT')))
        await stage.ensemble.sleep(5)
      }
      return (await Promise.all(calls)).filter(Boolean).length
    }
    return { ...stage, surge, loads: () => loads }
  }

  it('starts no load whose callers have given up', async () => {
    await using stage = await startSlow()
    const { ensemble, rooms } = stage
    await ensemble.until(Promise.allSettled(keys.map((key) => rooms.use(key, () => {}, { timeoutMs: 100 }))))
    assert.equal(await ensemble.until(rooms.use('199', () => 'served', { timeoutMs: 1000 })), 'served')
    assert.ok(stage.loads() < 30, `${stage.loads()} loads`)
  })

  it('rejects no caller before its limit, and serves the patient ones', async () => {
    await using stage = await startSlow()
    const { ensemble, rooms } = stage
    const surged = stage.surge(1000)
    await ensemble.until(ensemble.sleep(500))
    const limits = [{}, { timeoutMs: 1000 }, { signal: new AbortController().signal }]
    await ensemble.until(Promise.all(limits.map((options, index) => rooms.use(`${index}`, () => {}, options))))
    assert.ok((await ensemble.until(surged)) > 25)
  })

  it('keeps serving after a load has hung', async () => {
    await using stage = await startSlow()
    const { ensemble, rooms } = stage
    rooms.use('hangs', () => {}, { signal: new AbortController().signal }).catch(() => {})
    await ensemble.until(stage.surge(2000))
    assert.ok((await ensemble.until(stage.surge(1000))) > 40)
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
