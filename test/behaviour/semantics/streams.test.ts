/** `watch()` returns a stream that never drops an event without reporting a gap. */
import assert from 'node:assert/strict'
import { type AclEntry, CoordError, type Watch } from '../../../lib/index.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { followerOf, leaderOf } from '../../support/coords.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { Ensemble, openSession, test } from './fixture.ts'

/** Advances the virtual clock until the next event arrives, and returns the event as a string. */
async function next<V>(ensemble: Ensemble, watch: Watch<V>): Promise<string> {
  const { done, value } = await ensemble.until(watch.next())
  if (done === true) return 'done'
  if (value.type === 'gap' || value.type === 'synced') return value.type
  const data = value.error?.code ?? (value.data === undefined ? '' : ` = ${JSON.stringify(value.data)}`)
  return `${value.type} ${value.path}${data}`
}

async function take<V>(ensemble: Ensemble, watch: Watch<V>, count: number): Promise<string[]> {
  const events: string[] = []
  while (events.length < count) events.push(await next(ensemble, watch))
  return events
}

/** Options for an ensemble whose change history retains only the last `changes` changes. */
const remembering = (changes: number) => ({
  limits: {
    session: {
      ...defaultLimits.session,
      window: { changes, bytes: 1_000_000 },
      streamBuffer: { changes, bytes: 1_000_000 },
    },
  },
})

describe('a watch stream', () => {
  test('lists the existing nodes, then reports changes in log order', async (ensemble, coord) => {
    for (const path of ['/p', '/p/b', '/p/a', '/p/a/x', '/q']) await coord.create(path, path)
    const watch = coord.watch('/p', { recursive: true })
    assert.equal(watch.zxid, 0n)
    const stated = ['created /p', 'created /p/a', 'created /p/a/x', 'created /p/b', 'synced']
    assert.deepEqual(await take(ensemble, watch, 5), stated)
    assert.equal(watch.zxid, coord.member.lastZxid)
    await coord.setData('/p/a', 'new')
    await coord.create('/q/ignored')
    await coord.delete('/p/b')
    await coord.create('/p/b')
    assert.deepEqual(await take(ensemble, watch, 3), ['changed /p/a', 'deleted /p/b', 'created /p/b'])
    await watch.close()
  })

  test('reports a child change only as a "children" event on the parent when the watch is not recursive', async (ensemble, coord) => {
    const watch = coord.watch('/p')
    assert.equal(await next(ensemble, watch), 'synced')
    await coord.create('/p')
    await coord.create('/p/c')
    await coord.setData('/p/c', 'x')
    await coord.create('/p/c/d')
    await coord.setData('/p', 'x')
    await coord.delete('/p', { recursive: true })
    const events = ['created /p', 'children /p', 'changed /p', 'children /p', 'deleted /p']
    assert.deepEqual(await take(ensemble, watch, 5), events)
  })

  test('gives all changes of a multi the same zxid, and supports concurrent next() calls', async (ensemble, coord) => {
    const watch = coord.watch('/', { recursive: true, from: coord.member.lastZxid })
    const asked = [watch.next(), watch.next(), watch.next()]
    await coord.multi([
      { type: 'create', path: '/a' },
      { type: 'setData', path: '/a', data: 'x' },
      { type: 'delete', path: '/a' },
    ])
    const events = (await ensemble.until(Promise.all(asked))).map(({ value }) => value)
    assert.deepEqual(
      events.map((event) => event?.type),
      ['created', 'changed', 'deleted'],
    )
    assert.equal(new Set(events.map((event) => event?.zxid)).size, 1)
    assert.equal(JSON.parse(JSON.stringify(events[0])).zxid, `${events[0]?.zxid}`)
  })

  it('resumes after a given zxid, even on another member', async () => {
    await using ensemble = await Ensemble.start({ size: 3 })
    const { leader, follower } = ensemble
    await leader.create('/a')
    const first = leader.watch('/', { recursive: true })
    while ((await next(ensemble, first)) !== 'synced');
    await leader.create('/b')
    assert.equal(await next(ensemble, first), 'created /b')
    const from = first.zxid
    await first.close()
    await leader.create('/c')
    await leader.create('/d')
    await ensemble.until(follower.sync())
    const second = follower.watch('/', { recursive: true, from })
    assert.deepEqual(await take(ensemble, second, 2), ['created /c', 'created /d'])
    assert.throws(() => leader.watch('/', { from: 5 as never }), TypeError)
    assert.throws(() => leader.watch('/', { from: -1n }), TypeError)
  })

  it('delivers a "gap" event, a fresh listing and a "synced" event to a consumer that falls too far behind', async () => {
    await using ensemble = await Ensemble.start(remembering(4))
    const { coord } = ensemble
    await coord.create('/old')
    await coord.create('/stays')
    const watch = coord.watch('/', { recursive: true })
    while ((await next(ensemble, watch)) !== 'synced');
    await coord.delete('/old')
    for (let index = 0; index < 10; index += 1) await coord.setData('/stays', `${index}`)
    await coord.create('/new')
    const events: string[] = []
    do events.push(await next(ensemble, watch))
    while (events.at(-1) !== 'synced')
    assert.deepEqual(
      events.filter((event) => !event.includes('zookeeper')),
      ['gap', 'created /', 'created /new', 'created /stays', 'synced'],
    )
    await coord.setData('/new', 'x')
    assert.equal(await next(ensemble, watch), 'changed /new')
    // The same applies to a stream that starts at a zxid that is no longer in the history.
    const late = coord.watch('/new', { from: 1n })
    assert.deepEqual(await take(ensemble, late, 3), ['gap', 'created /new', 'synced'])
  })

  it('waits for a lagging member to reach the start zxid, but reports a gap if that zxid is ahead of the whole ensemble', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json' })
    const [leader, lagging] = [leaderOf(ensemble.coords), followerOf(ensemble.coords)]
    await ensemble.until(leader.create('/balance', 0))
    await ensemble.advance(100)
    ensemble.delay(leader, lagging, { min: 20, max: 20 })
    let from = 0n
    for (const value of [1, 2, 3]) from = (await ensemble.until(leader.setData('/balance', value))).mzxid
    const first = lagging.watch('/balance', { from }).next()
    await ensemble.advance(1_000)
    const { mzxid } = await ensemble.until(leader.setData('/balance', 4))
    assert.deepEqual({ ...(await ensemble.until(first)).value }, { type: 'changed', path: '/balance', zxid: mzxid })
    const { value } = await ensemble.until(lagging.watch('/balance', { from: mzxid + 1_000n }).next())
    assert.equal(value?.type, 'gap')
  })

  it('advances its zxid past changes to unwatched nodes, and resumes from that zxid after the session expires', async () => {
    await using ensemble = await Ensemble.start(remembering(8))
    const { coord } = ensemble
    const watch = coord.watch('/quiet')
    assert.equal(await next(ensemble, watch), 'synced')
    const waiting = next(ensemble, watch)
    for (let index = 0; index < 30; index += 1) await ensemble.until(coord.create(`/n${index}`))
    await ensemble.advance(1_000)
    assert.equal(watch.zxid, coord.member.lastZxid)
    ensemble.expireSession(coord.session.id)
    await ensemble.advance(1_000)
    await ensemble.until(coord.create('/quiet'))
    assert.equal(await waiting, 'created /quiet')
  })

  test('does not advance its position past undelivered events', async (ensemble, coord) => {
    const [slow, quiet] = [coord.watch('/n'), coord.watch('/quiet')]
    for (const watch of [slow, quiet]) assert.equal(await next(ensemble, watch), 'synced')
    const { zxid } = slow
    await coord.create('/n')
    await ensemble.advance(1_000)
    assert.deepEqual([slow.zxid, quiet.zxid], [zxid, coord.member.lastZxid])
  })

  it('reports a gap when its member catches up from a snapshot', async () => {
    const limits = { tail: { entries: 5, bytes: 100_000 } }
    await using ensemble = await Ensemble.start({ size: 3, limits, join: { sessionTimeoutMs: 60_000 } })
    const { leader, follower } = ensemble
    await ensemble.until(follower.create('/n'))
    const watch = follower.watch('/n')
    assert.deepEqual(await take(ensemble, watch, 2), ['created /n', 'synced'])
    const waiting = next(ensemble, watch)
    ensemble.isolate(follower)
    for (let index = 0; index < 30; index += 1) await leader.setData('/n', `${index}`)
    await ensemble.advance(5_000)
    ensemble.heal()
    assert.equal(await waiting, 'gap')
    assert.deepEqual(await take(ensemble, watch, 2), ['created /n', 'synced'])
    assert.equal((await follower.getData('/n')).data, '29')
  })

  it('resumes in a client’s next session without missing an event @slow', async () => {
    await using ensemble = await Ensemble.start({ size: 3, join: { sessionTimeoutMs: 3_000 } })
    const { leader, follower } = ensemble
    await ensemble.until(follower.create('/n'))
    const { id } = follower.session
    const watch = follower.watch('/n')
    assert.deepEqual(await take(ensemble, watch, 2), ['created /n', 'synced'])
    const waiting = watch.next()
    ensemble.isolate(follower)
    for (let index = 0; index < 3; index += 1) await leader.setData('/n', `${index}`)
    await leader.delete('/n')
    await ensemble.advance(60_000)
    assert.equal(follower.state, 'lost')
    ensemble.heal()
    assert.equal((await ensemble.until(waiting)).value?.type, 'changed')
    assert.deepEqual(await take(ensemble, watch, 3), ['changed /n', 'changed /n', 'deleted /n'])
    assert.notEqual(follower.session.id, id)
  })

  it('still lists every existing node if the session expires during the initial listing', async () => {
    await using ensemble = await Ensemble.start({ size: 3 })
    const { follower } = ensemble
    for (const path of ['/p', '/p/1', '/p/2']) await ensemble.until(follower.create(path))
    const watch = follower.watch('/p', { recursive: true })
    assert.equal(await next(ensemble, watch), 'created /p')
    ensemble.expireSession(follower.session.id)
    await ensemble.advance(1_000)
    const events: string[] = []
    do events.push(await next(ensemble, watch))
    while (events.at(-1) !== 'synced')
    // Events that were already buffered may arrive before the gap.
    const all = events.slice(events.indexOf('gap') + 1)
    if (events.includes('gap')) assert.deepEqual(all, ['created /p', 'created /p/1', 'created /p/2', 'synced'])
    else assert.deepEqual(events, ['created /p/1', 'created /p/2', 'synced'])
    await ensemble.until(follower.setData('/p/1', 'x'))
    assert.equal(await next(ensemble, watch), 'changed /p/1')
  })

  test('throws COORD_SESSION_EXPIRED when its session is lost, and ends normally when its session is closed', async (ensemble, coord) => {
    const session = await openSession(coord)
    const waiting = session.watch('/')
    while ((await next(ensemble, waiting)) !== 'synced');
    const pending = waiting.next()
    ensemble.expireSession(session.id)
    await assert.rejects(ensemble.until(pending), { code: 'COORD_SESSION_EXPIRED' })
    assert.equal(await next(ensemble, waiting), 'done')
    await assert.rejects(session.watch('/').next(), { code: 'COORD_SESSION_EXPIRED' })

    const other = await openSession(coord)
    const watch = other.watch('/')
    while ((await next(ensemble, watch)) !== 'synced');
    const end = watch.next()
    await other.close()
    assert.equal((await ensemble.until(end)).done, true)
  })

  test('ends on abort, on close(), on a break from the loop, and when its client closes', async (ensemble, coord) => {
    await coord.create('/n')
    const abort = new AbortController()
    const aborted = coord.watch('/n', { signal: abort.signal })
    await take(ensemble, aborted, 2)
    const pending = aborted.next()
    abort.abort('enough')
    await assert.rejects(pending, { code: 'ABORT_ERR', cause: 'enough' })
    assert.equal(await next(ensemble, aborted), 'done')
    await assert.rejects(coord.watch('/n', { signal: abort.signal }).next(), { code: 'ABORT_ERR' })

    const closed = coord.watch('/n')
    await take(ensemble, closed, 2)
    const waiting = closed.next()
    await closed.close()
    assert.equal((await waiting).done, true)
    await closed.close()

    for await (const event of coord.watch('/n')) if (event.type === 'synced') break

    const space = coord.namespace('/n')
    const ofSpace = space.watch('/')
    await take(ensemble, ofSpace, 2)
    const ending = ofSpace.next()
    await space.close()
    await coord.create('/n/c')
    assert.notEqual((await ensemble.until(ending)).value?.type, 'synced')

    const last = coord.watch('/n', { from: coord.member.lastZxid })
    const end = last.next()
    await ensemble.until(coord.close())
    assert.equal((await end).done, true)
    assert.equal((await coord.watch('/n').next()).done, true)
  })

  test('reports only nodes that the session may read at the time of the change', async (ensemble, coord) => {
    const only = (permissions: string): AclEntry[] => [{ scheme: 'world', id: 'anyone', permissions }]
    await coord.create('/p')
    await coord.create('/p/secret', 'x', { acl: only('cdwa') })
    await coord.create('/p/secret/below', 'y')
    const watch = coord.watch('/p', { recursive: true, includeData: true })
    assert.deepEqual(await take(ensemble, watch, 3), ['created /p', 'created /p/secret/below = "y"', 'synced'])
    await coord.setData('/p/secret', 'z')
    await coord.setAcl('/p/secret', only('cdrwa'))
    assert.deepEqual(await take(ensemble, watch, 5), [
      'gap',
      'created /p',
      'created /p/secret = "z"',
      'created /p/secret/below = "y"',
      'synced',
    ])
    await coord.setData('/p/secret', 'now')
    assert.equal(await next(ensemble, watch), 'changed /p/secret = "now"')
    await coord.setAcl('/p/secret', only('cdwa'))
    await coord.delete('/p/secret', { recursive: true })
    assert.equal(await next(ensemble, watch), 'deleted /p/secret/below')
    await coord.create('/p/end')
    assert.equal(await next(ensemble, watch), 'created /p/end')
  })

  test('emits events with namespace-relative paths and either the decoded data or a decoding error', async (ensemble, coord) => {
    await coord.create('/app/good', '{"n":1}', { parents: true })
    await coord.create('/app/bad', '{')
    const space = coord.namespace<{ n: number }>('/app', { valueEncoding: 'json' })
    const watch = space.watch('/', { recursive: true, includeData: true })
    assert.deepEqual(await take(ensemble, watch, 4), [
      'created /',
      'created /badCOORD_BAD_DATA',
      'created /good = {"n":1}',
      'synced',
    ])
    await space.setData('/bad', { n: 2 })
    await space.delete('/good')
    assert.deepEqual(await take(ensemble, watch, 2), ['changed /bad = {"n":2}', 'deleted /good'])
    const plain = space.watch('/bad')
    const { value } = await ensemble.until(plain.next())
    assert.ok(value !== undefined && !('data' in value), 'no data unless it is asked for')
    const error = await space.getData('/good').catch((reason: unknown) => reason)
    assert.ok(error instanceof CoordError)
  })

  it('returns a copy of the data, so mutating it does not affect the replica', async () => {
    await using ensemble = await Ensemble.start({ join: { valueEncoding: 'view' } })
    const coord = ensemble.coord.namespace('/', { valueEncoding: 'view' })
    await coord.create('/n', new Uint8Array([1, 2, 3]))
    const watch = coord.watch('/n', { includeData: true })
    const { value } = await ensemble.until(watch.next())
    assert.ok(value?.type === 'created')
    value.data?.fill(9)
    assert.deepEqual([...((await coord.getData('/n')).data ?? [])], [1, 2, 3])
  })
})
