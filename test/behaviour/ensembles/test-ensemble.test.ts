import assert from 'node:assert/strict'
import * as recipes from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { followerOf, leaderFirst } from '../../support/coords.ts'

describe('createTestEnsemble', () => {
  it('bootstraps three members that share one tree', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 42, clock: 'virtual', valueEncoding: 'utf8' })
    const [a, b, c] = ensemble.coords
    await a.create('/config', 'one')
    await b.sync()
    assert.equal((await b.getData('/config')).data, 'one')
    await c.setData('/config', 'two')
    await a.sync()
    assert.equal((await a.getData('/config')).data, 'two')
    assert.deepEqual(ensemble.coords.map((coord) => coord.member.role).sort(), ['follower', 'follower', 'leader'])
  })

  it("marks a partitioned member's session as lost no later than the leader expires the session", async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 7, valueEncoding: 'utf8' })
    const [leader, follower, other] = leaderFirst(ensemble.coords)
    await follower.create('/worker', 'me', { mode: 'ephemeral' })
    const states: string[] = []
    follower.on('state', (next) => states.push(`${next} ${ensemble.now}`))
    ensemble.partition([follower], [leader, other])
    await ensemble.advance(9_000)
    assert.ok((await other.exists('/worker')) !== undefined)
    await ensemble.advance(15_000)
    assert.equal(await other.exists('/worker'), undefined)
    assert.match(states.join(', '), /^suspended 2\d\d\d.*, lost 9\d\d\d/)
    ensemble.heal()
    await ensemble.advance(5_000)
    assert.equal(follower.state, 'connected')
    await follower.create('/worker', 'again', { mode: 'ephemeral' })
  })

  it('produces the same run for the same seed', async () => {
    const run = async (): Promise<string> => {
      await using ensemble = await createTestEnsemble({
        size: 3,
        seed: 5,
        networkDelayMs: { min: 1, max: 30 },
        syncMs: 3,
      })
      const [a, b] = ensemble.coords
      await ensemble.until(Promise.all([a.create('/x'), b.create('/y')]))
      return `${ensemble.now} ${a.member.lastZxid} ${a.member.id} ${a.session.id}`
    }
    assert.equal(await run(), await run())
  })
})

describe('the networkDelayMs option of createTestEnsemble', () => {
  it('accepts a number or a range', async () => {
    for (const networkDelayMs of [5, { min: 5, max: 5 }]) {
      await using ensemble = await createTestEnsemble({ networkDelayMs })
      const follower = followerOf(ensemble.coords)
      const before = ensemble.now
      await ensemble.until(follower.sync())
      assert.equal(ensemble.now - before, 10)
    }
  })

  it('is validated before the ensemble starts', async () => {
    for (const networkDelayMs of ['5', Number.NaN, { min: 5 }] as never[])
      await assert.rejects(createTestEnsemble({ networkDelayMs }), TypeError)
    for (const networkDelayMs of [-1, { min: 2, max: 1 }])
      await assert.rejects(createTestEnsemble({ networkDelayMs }), RangeError)
    await assert.rejects(createTestEnsemble({ syncMs: { min: 1, max: 2 } as never }), TypeError)
    await assert.rejects(createTestEnsemble({ clockDrift: 2 }), RangeError)
  })
})

describe('a test ensemble', () => {
  it('reports a session as "lost" before rejecting its pending calls, so that a retry uses a new session', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 7 })
    const [a, b, c] = ensemble.coords
    ensemble.partition([a], [b, c])
    await ensemble.advance(1_000)
    const seen: string[] = []
    a.on('state', (next) => seen.push(next))
    const call = a.create('/x').catch(async (error: { code: string }) => {
      seen.push(error.code)
      await a.create('/y')
      seen.push('created')
    })
    await ensemble.advance(12_000)
    ensemble.heal()
    await ensemble.advance(5_000)
    await call
    assert.deepEqual(seen, ['suspended', 'lost', 'COORD_CONNECTION_LOSS', 'connected', 'created'])
  })

  it("aborts the signals of a crashed process's locks before another process can acquire the locks", async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'utf8' })
    const [a, b] = ensemble.coords
    const ended: string[] = []
    const note = (name: string, { signal }: { readonly signal: AbortSignal }): void =>
      signal.addEventListener('abort', () => ended.push(name))
    const lock = await ensemble.until(a.lock('/lock'))
    note('lock', lock)
    const session = await ensemble.until(a.namespace('/of-its-own').openSession())
    note('lock of a session', await ensemble.until(recipes.lock(session, '/lock')))
    a.singleton('mailer', (term) => note('term', term))
    await ensemble.until(a.workers('/tasks').work((_, run) => new Promise(() => note('task', run))))
    await a.workers('/tasks').submit('task')
    await ensemble.advance(1_000)
    ensemble.crash(a)
    assert.deepEqual([lock.held, ended.sort()], [false, ['lock', 'lock of a session', 'task', 'term']])
    assert.equal((await ensemble.until(b.lock('/lock'))).held, true)
  })

  it('stops the timers of a coord while its member is paused, and for good once it has crashed', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b] = ensemble.coords
    const fired: string[] = []
    const start = ensemble.now
    const note = (name: string) => () => fired.push(`${name} at ${ensemble.now - start}`)
    void ensemble.sleep(100).then(note('test'))
    void ensemble.sleep(100, a).then(note('paused'))
    void ensemble.sleep(100, b).then(note('crashed'))
    ensemble.pause(a, 500)
    ensemble.crash(b)
    await ensemble.advance(1000)
    assert.deepEqual(fired, ['test at 100', 'paused at 500'])

    const restarted = await ensemble.restart(b)
    void ensemble.sleep(0, b).then(note('crashed'))
    await ensemble.until(ensemble.sleep(100, restarted))
    assert.equal(fired.length, 2)
    await assert.rejects(ensemble.sleep(1, {} as never), /does not belong to this test ensemble/)
  })

  it('rejects invalid options, and invalid durations passed to advance(), sleep() or pause()', async () => {
    const odd = (value: unknown): never => value as never
    await assert.rejects(createTestEnsemble(odd(3)), TypeError)
    await assert.rejects(createTestEnsemble(odd({ sise: 3 })), /unknown option 'sise'/)
    for (const size of [0, -1]) await assert.rejects(createTestEnsemble({ size }), RangeError)
    for (const options of [{ size: 1.5 }, { seed: Number.NaN }, { clock: odd('real') }, { size: odd('3') }])
      await assert.rejects(createTestEnsemble(options), TypeError)
    await using ensemble = await createTestEnsemble({ size: 1 })
    for (const ms of [odd('1'), Number.NaN, Number.POSITIVE_INFINITY]) {
      await assert.rejects(ensemble.advance(ms), TypeError)
      await assert.rejects(ensemble.sleep(ms), TypeError)
      assert.throws(() => ensemble.pause(ensemble.coords[0], ms), TypeError)
    }
    await assert.rejects(ensemble.advance(-1), RangeError)
    assert.equal(ensemble.now, 0)
  })
})
