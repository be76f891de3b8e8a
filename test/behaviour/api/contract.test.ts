/** Conventions that hold across the API: errors for misuse, JSON serialization, listeners and closing. */
import assert from 'node:assert/strict'
import type { Coord, Session } from '../../../lib/index.ts'
import * as recipes from '../../../lib/recipes/index.ts'
import { reasonOf } from '../../support/outcomes.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const odd = (value: unknown): never => value as never

/** An invalid invocation of each method that returns a promise. */
const misuses: Record<string, (coord: Coord) => Promise<unknown>> = {
  create: (coord) => coord.create('a'),
  'create, mode': (coord) => coord.create('/a', undefined, { mode: odd('eternal') }),
  'create, parents': (coord) => coord.create('/a', undefined, { parents: odd('yes') }),
  'create, options': (coord) => coord.create('/a', undefined, odd('ephemeral')),
  createWithStat: (coord) => coord.createWithStat('/a/'),
  delete: (coord) => coord.delete('/a', { version: odd('1') }),
  'delete, recursive': (coord) => coord.delete('/a', { recursive: odd(1) }),
  exists: (coord) => coord.exists('/a', { watch: odd(true) }),
  getData: (coord) => coord.getData(odd(undefined)),
  setData: (coord) => coord.setData('/a', odd('text')),
  getChildren: (coord) => coord.getChildren('/', { limit: 0 }),
  getMode: (coord) => coord.getMode(''),
  getAllChildrenNumber: (coord) => coord.getAllChildrenNumber('//'),
  getEphemerals: (coord) => coord.getEphemerals(odd(1)),
  getAcl: (coord) => coord.getAcl('a'),
  setAcl: (coord) => coord.setAcl('/a', odd('world:anyone')),
  addAuth: (coord) => coord.addAuth('digest', odd(1)),
  whoAmI: (coord) => coord.whoAmI({ signal: odd(1) }),
  sync: (coord) => coord.sync('a'),
  awaitZxid: (coord) => coord.awaitZxid(odd(1)),
  multi: (coord) => coord.multi(odd({})),
  'multi, ifHeld': (coord) => coord.multi([], { ifHeld: odd({ path: '/a', token: 1 }) }),
  multiRead: (coord) => coord.multiRead([{ type: odd('getAcl'), path: '/' }]),
  addWatch: (coord) => coord.addWatch('/', odd('recursive'), () => {}),
  removeWatches: (coord) => coord.removeWatches('/', odd('all')),
  getQuota: (coord) => coord.getQuota('a'),
  setQuota: (coord) => coord.setQuota('/a', {}),
  deleteQuota: (coord) => coord.deleteQuota('a'),
  openSession: (coord) => coord.openSession({ attach: odd({}) }),
  reconfigure: (coord) => coord.reconfigure({ voters: 2 }),
  transferLeadership: (coord) => coord.transferLeadership(odd(1)),
  canStop: (coord) => coord.canStop({ signal: odd(1) }),
  exportSnapshot: (coord) => coord.exportSnapshot(''),
  lock: (coord) => coord.lock('lock'),
  'lock, options': (coord) => coord.lock('/lock', odd(5)),
  'lock, timeoutMs, type': (coord) => coord.lock('/lock', { timeoutMs: odd('5') }),
  acquire: (coord) => coord.semaphore('/s', 1).acquire({ timeoutMs: Number.NaN }),
  'register, description': (coord) => coord.services.register('api', odd('http://here')),
  'lock, timeoutMs': (coord) => coord.lock('/lock', { timeoutMs: -1 }),
  tryLock: (coord) => coord.tryLock('lock'),
  withLock: (coord) => coord.withLock('lock', () => 1),
  lockAll: (coord) => coord.lockAll([]),
  claim: (coord) => coord.claim(''),
  'claim, keptMs': (coord) => coord.claim('key', { keptMs: 0 }),
  cache: (coord) => coord.cache('/v', { parse: odd('json') }),
  treeCache: (coord) => coord.treeCache('v'),
  put: (coord) => coord.queue('/q').put(odd('text')),
  'put, priority': (coord) => coord.queue('/q').put(new Uint8Array(1), { priority: 1 }),
  add: (coord) => coord.counter('/c').add(odd('1')),
  compareAndSet: (coord) => coord.counter('/c').compareAndSet(0.5, 1),
  resize: (coord) => coord.semaphore('/s', 1).resize(0),
  bind: (coord) => coord.names('/n').bind('a/b', '/x'),
  register: (coord) => coord.services.register('api', { address: '', port: 1 }),
  'services.watch': (coord) => coord.services.watch('api', { strategy: odd('best') }),
  'services.watch, filter': (coord) => coord.services.watch('api', { filter: odd('all') }),
  join: (coord) => coord.group('/g').join(undefined, { name: 'a~b' }),
  submit: (coord) => coord.workers('/w').submit(odd('text')),
  work: (coord) => coord.workers('/w').work(odd(undefined)),
  'recipes.lock': (coord) => recipes.lock(coord, 'lock'),
  'recipes.lock, no client': () => recipes.lock(odd(undefined), '/lock'),
  'recipes.claim, no client': () => recipes.claim(odd({}), 'key'),
  'recipes.counter': (coord) => recipes.counter(coord, '/c').add(Number.NaN),
}

const test = testWith(() => createTestEnsemble({ size: 1 }), 'coords')

describe('a call with invalid arguments', () => {
  test('rejects with a TypeError or RangeError, never throws synchronously, and does not write', async (ensemble, [
    a,
  ]) => {
    const { lastZxid } = a.member
    for (const [name, misuse] of Object.entries(misuses)) {
      let promise: Promise<unknown> | undefined
      assert.doesNotThrow(() => {
        promise = misuse(a)
      }, name)
      const error = await ensemble.until(reasonOf(promise as Promise<unknown>))
      assert.ok(error instanceof TypeError || error instanceof RangeError, `${name}: ${String(error)}`)
    }
    await ensemble.advance(10)
    assert.equal(a.member.lastZxid, lastZxid)
  })
})

describe('JSON.stringify() on recipe objects', () => {
  test('serializes locks, queue items and other handles despite their bigint tokens', async (ensemble, [a]) => {
    await a.queue('/q').put(new Uint8Array(1))
    const told: unknown[] = []
    a.elect('/e', { onElected: (term) => told.push(term), onLeader: (leader) => leader && told.push(leader) })
    a.schedule('s', { everyMs: 1000 }, (firing) => told.push(firing))
    await ensemble.until(a.workers('/w').work((_task, run) => told.push(run)))
    await a.workers('/w').submit(new Uint8Array(1))
    await ensemble.advance(2000)
    const held = [
      await a.lock('/l'),
      await a.semaphore('/s', 1).acquire(),
      await a.queue('/q').take(),
      await a.lockAll(['/m']),
    ]
    assert.ok(told.length >= 4)
    for (const one of [...told, ...held]) assert.match(JSON.stringify(one), /"token":"\d+"/)
    assert.match(JSON.stringify(held[2]), /"held":true,"attempt":1/)
  })
})

describe("a session's 'state' event", () => {
  test('does not trigger a MaxListeners warning when many locks share the session', async (ensemble) => {
    const session = await ensemble.until(ensemble.coords[0].openSession())
    const warnings = await warningsDuring(async () => {
      const waits = Array.from({ length: 20 }, () => recipes.lock(session, '/l', { timeoutMs: 100 }).catch(() => {}))
      await ensemble.until(Promise.all(waits))
    })
    assert.deepEqual(warnings, [])
    assert.equal(session.listenerCount('state'), 0)
  })

  test('is not used internally, so the client still replaces an expired session after removeAllListeners()', async (ensemble, [
    a,
  ]) => {
    const { id } = a.session
    a.session.removeAllListeners()
    ensemble.expireSession(a)
    await ensemble.advance(10)
    assert.notEqual(a.session.id, id)
    assert.equal(await ensemble.until(a.create('/x')), '/x')
  })
})

describe('session.close()', () => {
  it("sets the state to 'closed' rather than 'lost', even without a quorum", async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b, c] = ensemble.coords
    const session: Session = await ensemble.until(a.openSession())
    const states: string[] = []
    session.on('state', (next) => states.push(next))
    ensemble.partition([a], [b, c])
    await ensemble.advance(5000)
    await ensemble.until(session.close({ timeoutMs: 100 }))
    assert.deepEqual([states, session.state, session.loss], [['suspended', 'closed'], 'closed', undefined])
    await ensemble.advance(20_000)
    assert.deepEqual(states, ['suspended', 'closed'])
  })
})

describe('a watch stream', () => {
  it('ends immediately on close, even if it is still opening and there is no quorum', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, requestTimeoutMs: 20_000, sessionTimeoutMs: 30_000 })
    const [a, b, c] = ensemble.coords
    ensemble.partition([a], [b, c])
    await ensemble.advance(5000)
    const watch = a.watch('/')
    const next = watch.next()
    await ensemble.advance(10)
    const { now } = ensemble
    await watch.close()
    assert.equal((await ensemble.until(next)).done, true)
    assert.equal(ensemble.now, now)
  })
})

describe('ensemble configuration warnings', () => {
  it('are emitted once for a two-voter ensemble, and not for a voter in memory', async () => {
    await using ensemble = await createTestEnsemble({ size: 2, durable: [true, false], voters: 3 })
    const [a, b] = ensemble.coords
    const warnings: string[][] = [[], []]
    a.member.on('warning', (text) => warnings[0]?.push(text))
    b.member.on('warning', (text) => warnings[1]?.push(text))
    await ensemble.advance(100)
    for (const texts of warnings) assert.match(texts.join('\n'), /^the ensemble has two voters[^\n]*$/)
    const counts = warnings.map(({ length }) => length)
    await ensemble.join({ name: 'c' })
    await ensemble.advance(10_000)
    assert.equal(a.member.members.filter(({ voter }) => voter).length, 3)
    assert.deepEqual(
      warnings.map(({ length }) => length),
      counts,
    )
  })
})

describe('coord.close()', () => {
  test('waits for running worker tasks to finish', async (ensemble, [a]) => {
    let settled = false
    const jobs = a.workers('/w')
    await ensemble.until(
      jobs.work(async (_task, { signal }) => {
        await new Promise((resolve) => signal.addEventListener('abort', resolve))
        await ensemble.sleep(500)
        settled = true
      }),
    )
    await jobs.submit(new Uint8Array(1))
    await ensemble.advance(100)
    await ensemble.until(a.close())
    assert.ok(settled)
  })
})
