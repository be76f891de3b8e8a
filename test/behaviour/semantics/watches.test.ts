/** Rules WT-… and WA-1 to WA-13 of README.md: which watches a change fires, and in which order. */
import assert from 'node:assert/strict'
import type { AclEntry, Coord } from '../../../lib/index.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { Ensemble, Heard, openSession, test } from './fixture.ts'

const only = (permissions: string): AclEntry[] => [{ scheme: 'world', id: 'anyone', permissions }]

/** Sets a data, children, persistent and recursive watch on each path, each in a separate session. */
async function listenAll(coord: Coord<string>, paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    const isThere = (await coord.exists(path)) !== undefined
    await (await openSession(coord)).exists(path, { watch: heard.by('D') })
    if (isThere) await (await openSession(coord)).getChildren(path, { watch: heard.by('K') })
    await (await openSession(coord)).addWatch(path, 'persistent', heard.by('P'))
    await (await openSession(coord)).addWatch(path, 'persistent-recursive', heard.by('R'))
  }
}

let heard: Heard
const hearAnew = (): void => {
  heard = new Heard()
}

describe('watch triggers', () => {
  beforeEach(hearAnew)

  test('WT-create: create fires the node’s watches, then the parent’s child watches', async ({ coord }) => {
    await coord.create('/p')
    await listenAll(coord, ['/p', '/p/c'])
    await coord.create('/p/c')
    assert.deepEqual(heard.take(), [
      'D created /p/c',
      'P created /p/c',
      'R created /p/c',
      'R created /p/c',
      'K children /p',
      'P children /p',
    ])
  })

  test('WT-setData: setData fires the node’s watches even if the data is unchanged, but does not fire child watches', async ({
    coord,
  }) => {
    await coord.create('/p/c', 'x', { parents: true })
    await listenAll(coord, ['/p', '/p/c'])
    await coord.setData('/p/c', 'x')
    assert.deepEqual(heard.take(), ['D changed /p/c', 'P changed /p/c', 'R changed /p/c', 'R changed /p/c'])
  })

  test('WT-delete: delete fires the node’s data watches, then its child watches, then the parent’s child watches', async ({
    coord,
  }) => {
    await coord.create('/p/c', 'x', { parents: true })
    await listenAll(coord, ['/p', '/p/c'])
    // A session with both kinds of watch is notified of the deletion only once.
    const both = await openSession(coord)
    await both.exists('/p/c', { watch: heard.by('both') })
    await both.getChildren('/p/c', { watch: heard.by('both, too') })
    await coord.delete('/p/c')
    assert.deepEqual(heard.take(), [
      'D deleted /p/c',
      'both deleted /p/c',
      'both, too deleted /p/c',
      'P deleted /p/c',
      'R deleted /p/c',
      'R deleted /p/c',
      'K deleted /p/c',
      'K children /p',
      'P children /p',
    ])
  })

  test('WT-none: setAcl, check, quota usage updates and reads fire no watches', async ({ coord }) => {
    await coord.create('/p')
    await coord.setQuota('/p', { count: 10 })
    await listenAll(coord, ['/p', '/zookeeper/quota/p/zookeeper_stats'])
    await coord.setAcl('/p', only('cdrwa'))
    await coord.multi([{ type: 'check', path: '/p' }])
    await coord.getData('/p')
    assert.deepEqual(heard.take(), [])
    await coord.create('/p/c')
    assert.deepEqual(
      heard.take().filter((line) => line.includes('zookeeper')),
      [],
    )
  })

  test('WT-close: closing a session fires the watches for each deleted ephemeral node, all with the same zxid', async ({
    coord,
  }) => {
    await coord.create('/p')
    const session = await openSession(coord)
    for (const name of ['2', '1', '3']) await session.create(`/p/${name}`, undefined, { mode: 'ephemeral' })
    await coord.getChildren('/p', { watch: heard.by('K') })
    await (await openSession(coord)).addWatch('/p', 'persistent', heard.by('P'))
    await (await openSession(coord)).addWatch('/p', 'persistent-recursive', heard.by('R'))
    await session.close()
    assert.equal(new Set(heard.events.map(({ zxid }) => zxid)).size, 1)
    const lines = heard.take()
    const of = (name: string) => lines.filter((line) => line.startsWith(name))
    assert.deepEqual(of('K'), ['K children /p'])
    assert.deepEqual(of('P'), ['P children /p', 'P children /p', 'P children /p'])
    assert.equal(of('R').length, 3)
  })

  test('WT-close, differs: a session’s ephemeral nodes are deleted in creation order', async (ensemble, coord) => {
    const session = await openSession(coord)
    for (const path of ['/2', '/1', '/3']) await session.create(path, undefined, { mode: 'ephemeral' })
    await coord.addWatch('/', 'persistent-recursive', heard.by('R'))
    ensemble.expireSession(session.id)
    await ensemble.advance(1)
    assert.deepEqual(heard.take(), ['R deleted /2', 'R deleted /1', 'R deleted /3'])
  })

  it('WT-config: a membership change fires the watches on /zookeeper/config', async () => {
    await using ensemble = await Ensemble.start({ size: 3 })
    const { leader, follower } = ensemble
    await leader.getData('/zookeeper/config', { watch: heard.by('D') })
    ensemble.crash(follower)
    await ensemble.restart(follower)
    await ensemble.until(leader.sync())
    assert.deepEqual(heard.take(), ['D changed /zookeeper/config'])
  })
})

describe('watches', () => {
  beforeEach(hearAnew)

  test('WA-1: a change produces one event per path and session, and each distinct listener is called once', async ({
    coord,
  }) => {
    const one = heard.by('one')
    const register = async (listeners: (() => (event: never) => void)[]): Promise<void> => {
      const [first, second, third] = listeners.map((listener) => listener())
      await coord.create('/n')
      await coord.exists('/n', { watch: first as never })
      await coord.getData('/n', { watch: second as never })
      await coord.getChildren('/n', { watch: third as never })
      await coord.delete('/n')
    }
    await register([() => one, () => one, () => one])
    assert.deepEqual(heard.take(), ['one deleted /n'])
    await register(['1', '2', '3'].map((name) => () => heard.by(name)))
    assert.deepEqual(heard.take().sort(), ['1 deleted /n', '2 deleted /n', '3 deleted /n'])
  })

  test('WA-2: a one-shot watch is removed when it fires, and exists and getData set the same kind of watch', async ({
    coord,
  }) => {
    await coord.create('/n')
    await coord.exists('/n', { watch: heard.by('exists') })
    await coord.getData('/n', { watch: heard.by('data') })
    await coord.getChildren('/n', { watch: heard.by('children') })
    await coord.setData('/n', 'x')
    assert.deepEqual(heard.take().sort(), ['data changed /n', 'exists changed /n'])
    await coord.setData('/n', 'y')
    assert.deepEqual(heard.take(), [])
    await coord.create('/n/c')
    assert.deepEqual(heard.take(), ['children children /n'])
    await coord.getChildren('/n', { watch: heard.by('children') })
    await coord.delete('/n', { recursive: true })
    assert.deepEqual(heard.take(), ['children children /n'])
  })

  test('WA-3: on a missing node, exists sets a watch, but getData and getChildren do not', async ({ coord }) => {
    await coord.exists('/n', { watch: heard.by('exists') })
    await rejectsWith('COORD_NO_NODE', coord.getData('/n', { watch: heard.by('data') }))
    await rejectsWith('COORD_NO_NODE', coord.getChildren('/n', { watch: heard.by('children') }))
    await coord.create('/n')
    assert.deepEqual(heard.take(), ['exists created /n'])
  })

  test('WA-4: persistent watches survive the deletion of their node and deliver no initial state', async ({
    coord,
  }) => {
    await coord.create('/there')
    for (const path of ['/there', '/missing']) {
      await coord.addWatch(path, 'persistent', heard.by('P'))
      await (await openSession(coord)).addWatch(path, 'persistent-recursive', heard.by('R'))
    }
    assert.deepEqual(heard.take(), [])
    for (let round = 0; round < 2; round += 1) {
      await coord.create('/missing')
      await coord.create('/missing/c')
      await coord.setData('/missing/c', 'x')
      await coord.create('/missing/c/d')
      await coord.delete('/missing', { recursive: true })
      await coord.sync()
      const lines = heard.take()
      // Events are ordered only within each of the two sessions.
      const of = (name: string): string[] => lines.filter((line) => line.startsWith(name)).map((line) => line.slice(2))
      assert.deepEqual(of('P'), ['created /missing', 'children /missing', 'children /missing', 'deleted /missing'])
      assert.deepEqual(of('R'), [
        'created /missing',
        'created /missing/c',
        'changed /missing/c',
        'created /missing/c/d',
        'deleted /missing/c/d',
        'deleted /missing/c',
        'deleted /missing',
      ])
    }
    await assert.rejects(
      coord.addWatch('/n', 'unheard-of' as never, () => {}),
      TypeError,
    )
    await assert.rejects(coord.addWatch('/n', 'persistent', 'no function' as never), TypeError)
  })

  test('WA-5: a session’s watches of different kinds on the same path are independent', async ({ coord }) => {
    await coord.create('/n')
    await coord.addWatch('/n', 'persistent-recursive', heard.by('R'))
    await coord.addWatch('/n', 'persistent', heard.by('P'))
    await coord.getData('/n', { watch: heard.by('D') })
    await coord.create('/n/c')
    assert.deepEqual(heard.take(), ['R created /n/c', 'P children /n'])
    await coord.setData('/n', 'x')
    assert.deepEqual(heard.take().sort(), ['D changed /n', 'P changed /n', 'R changed /n'])
    await coord.removeWatches('/n', 'persistent')
    await coord.setData('/n', 'y')
    await coord.delete('/n/c')
    assert.deepEqual(heard.take(), ['R changed /n', 'R deleted /n/c'])
  })

  test('WA-6: a session without READ permission is not notified, but its one-shot watch is still consumed', async ({
    coord,
  }) => {
    await coord.create('/n', undefined, { acl: only('cdrwa') })
    await (await openSession(coord)).getData('/n', { watch: heard.by('D') })
    await coord.addWatch('/n', 'persistent', heard.by('P'))
    await (await openSession(coord)).exists('/secret', { watch: heard.by('exists') })
    await coord.setAcl('/n', only('cdwa'))
    await coord.setData('/n', 'x')
    await coord.create('/n/c')
    await coord.create('/secret', undefined, { acl: only('cdwa') })
    assert.deepEqual(heard.take(), [])
    await coord.setAcl('/n', only('cdrwa'))
    await coord.setData('/n', 'y')
    await coord.create('/n/d')
    assert.deepEqual(heard.take(), ['P gap /n', 'P changed /n', 'P children /n'])
    // A deletion event is checked against the node's last ACL.
    await coord.addWatch('/secret', 'persistent', heard.by('S'))
    await coord.delete('/secret')
    assert.deepEqual(heard.take(), [])
    await coord.create('/secret')
    await coord.delete('/secret')
    assert.deepEqual(heard.take(), ['P gap /n', 'S gap /secret', 'S created /secret', 'S deleted /secret'])
  })

  test('WA-7: an event carries its zxid and precedes any reply that reflects the change, including the writer’s reply', async ({
    coord,
  }) => {
    await coord.create('/n')
    const zxids: bigint[] = []
    await coord.addWatch('/n', 'persistent', (event) => {
      zxids.push(event.zxid)
      heard.note(`event ${zxids.length}`)
    })
    const write = (data: string) =>
      coord.setData('/n', data).then(({ mzxid }) => heard.note(`reply ${mzxid === zxids.at(-1)}`))
    const read = () => coord.getData('/n').then(({ data }) => heard.note(`read ${data}`))
    await Promise.all([write('1'), read(), write('2'), read()])
    assert.deepEqual(heard.take(), ['event 1', 'reply true', 'read 1', 'event 2', 'reply true', 'read 2'])
    assert.ok(zxids.every((zxid, index) => index === 0 || zxid > (zxids[index - 1] as bigint)))
  })

  it('WA-8, differs: session state changes are emitted to state listeners, not to watch listeners', async () => {
    await using ensemble = await Ensemble.start({ size: 3 })
    const { leader } = ensemble
    leader.on('state', (next) => heard.note(next))
    await leader.getData('/', { watch: heard.by('D') })
    ensemble.isolate(leader)
    await ensemble.advance(3_000)
    ensemble.heal()
    await ensemble.advance(6_000)
    assert.deepEqual(heard.take(), ['suspended', 'connected'])
  })

  it('WA-9: after session loss and beyond the resume window, each one-shot watch fires if its node differs @slow', async () => {
    const limits = { session: { ...defaultLimits.session, window: { changes: 4, bytes: 100_000 } } }
    await using ensemble = await Ensemble.start({ size: 3, limits, join: { sessionTimeoutMs: 3_000 } })
    const { leader, follower } = ensemble
    for (const path of ['/set', '/deleted', '/anew', '/same', '/parent', '/quiet']) await leader.create(path)
    await ensemble.until(follower.sync())
    for (const path of ['/set', '/deleted', '/anew', '/same']) await follower.getData(path, { watch: heard.by('data') })
    for (const path of ['/born', '/passing', '/there']) await follower.exists(path, { watch: heard.by('exists') })
    for (const path of ['/parent', '/quiet']) await follower.getChildren(path, { watch: heard.by('children') })
    ensemble.isolate(follower)
    await leader.setData('/set', '1')
    await leader.setData('/set', '2')
    await leader.delete('/deleted')
    await leader.delete('/anew')
    await leader.create('/anew')
    await leader.create('/born')
    await leader.create('/passing')
    await leader.delete('/passing')
    await leader.create('/parent/c')
    await leader.delete('/parent/c')
    // Longer than the request timeout, which does not apply to restoring watches.
    await ensemble.advance(60_000)
    assert.equal(follower.state, 'lost')
    ensemble.heal()
    await ensemble.advance(10_000)
    assert.equal(follower.state, 'connected')
    assert.deepEqual(heard.take(), [
      'data changed /set',
      'data deleted /deleted',
      'data changed /anew',
      'exists created /born',
      'children children /parent',
    ])
    for (const path of ['/there', '/passing']) await leader.create(path)
    await leader.setData('/same', 'x')
    await leader.create('/quiet/c')
    await ensemble.until(follower.sync())
    assert.deepEqual(heard.take(), [
      'exists created /there',
      'exists created /passing',
      'data changed /same',
      'children children /quiet',
    ])
  })

  it('WA-10, differs: a watch loses no events while its member is cut off, even if the session is lost @slow', async () => {
    await using ensemble = await Ensemble.start({ size: 3, join: { sessionTimeoutMs: 30_000 } })
    const { leader, follower } = ensemble
    await follower.addWatch('/n', 'persistent', heard.by('P'))
    await follower.exists('/m', { watch: heard.by('exists') })
    ensemble.isolate(follower)
    await leader.create('/n')
    await leader.setData('/n', '1')
    await leader.setData('/n', '2')
    await leader.create('/m')
    await leader.delete('/m')
    await ensemble.advance(10_000)
    ensemble.heal()
    await ensemble.advance(10_000)
    // The member caught up entry by entry, so even superseded events are delivered.
    assert.deepEqual(heard.take(), ['P created /n', 'P changed /n', 'P changed /n', 'exists created /m'])
    ensemble.isolate(follower)
    await leader.setData('/n', '3')
    await ensemble.advance(60_000)
    ensemble.heal()
    await ensemble.advance(10_000)
    assert.deepEqual(heard.take(), ['P changed /n'])
    await leader.setData('/n', '4')
    await ensemble.until(follower.sync())
    assert.deepEqual(heard.take(), ['P changed /n'])
  })

  it('WA-10: after a member catches up from a snapshot, each listener is notified once of each change', async () => {
    const limits = { tail: { entries: 5, bytes: 100_000 } }
    await using ensemble = await Ensemble.start({ size: 3, limits, join: { sessionTimeoutMs: 60_000 } })
    const { leader, follower } = ensemble
    for (const path of ['/set', '/gone', '/anew', '/parent', '/parent/c', '/noise']) await leader.create(path)
    await ensemble.until(follower.sync())
    await follower.addWatch('/', 'persistent-recursive', heard.by('R'))
    for (const path of ['/set', '/gone', '/anew', '/parent']) {
      await follower.addWatch(path, 'persistent', heard.by('P'))
      await follower.getData(path, { watch: heard.by('D') })
      await follower.getChildren(path, { watch: heard.by('K') })
    }
    ensemble.isolate(follower)
    await ensemble.advance(5_000)
    for (let index = 0; index < 30; index += 1) await leader.setData('/noise', `${index}`)
    await leader.setData('/set', 'x')
    await leader.delete('/gone')
    await leader.delete('/anew')
    await leader.create('/anew')
    await leader.create('/parent/d')
    ensemble.heal()
    // Reported once, whether in the snapshot or after it.
    await leader.setData('/parent/d', 'x')
    await ensemble.advance(10_000)
    assert.deepEqual(heard.take().sort(), [
      'D changed /set',
      'D deleted /anew',
      'D deleted /gone',
      'K children /parent',
      'K deleted /anew',
      'K deleted /gone',
      'P changed /set',
      'P children /parent',
      'P created /anew',
      'P deleted /anew',
      'P deleted /gone',
      'P gap /anew',
      'P gap /gone',
      'P gap /parent',
      'P gap /set',
      'R changed /noise',
      'R changed /parent/d',
      'R changed /set',
      'R created /anew',
      'R created /parent/d',
      'R deleted /anew',
      'R deleted /gone',
      'R gap /',
    ])
  })

  test('WA-11: a session’s watches are removed when the session ends', async (ensemble, coord) => {
    const session = await openSession(coord)
    await session.addWatch('/n', 'persistent', heard.by('P'))
    await session.exists('/n', { watch: heard.by('exists') })
    ensemble.expireSession(session.id)
    await ensemble.advance(1)
    assert.equal(session.state, 'lost')
    await coord.create('/n')
    assert.deepEqual(heard.take(), [])
  })

  test('WA-12: removeWatches removes by listener, kind or path, and fails with NO_WATCHER if nothing matches', async ({
    coord,
  }) => {
    await coord.create('/n')
    const [first, second] = [heard.by('1'), heard.by('2')]
    for (const watch of [first, second]) await coord.getData('/n', { watch })
    await coord.exists('/n', { watch: heard.by('exists') })
    await coord.getChildren('/n', { watch: heard.by('children') })
    await coord.removeWatches('/n', 'data', first)
    await rejectsWith('COORD_NO_WATCHER', coord.removeWatches('/n', 'data', first))
    await rejectsWith('COORD_NO_WATCHER', coord.removeWatches('/n', 'persistent'))
    await rejectsWith('COORD_NO_WATCHER', coord.removeWatches('/other'))
    await coord.setData('/n', 'x')
    assert.deepEqual(heard.take().sort(), ['2 changed /n', 'exists changed /n'])
    await rejectsWith('COORD_NO_WATCHER', coord.removeWatches('/n', 'data'))
    await coord.addWatch('/n', 'persistent', heard.by('P'))
    await coord.addWatch('/n', 'persistent-recursive', heard.by('R'))
    await coord.removeWatches('/n', 'persistent-recursive')
    await coord.removeWatches('/n', 'any')
    await coord.create('/n/c')
    await coord.delete('/n', { recursive: true })
    assert.deepEqual(heard.take(), [])
    await assert.rejects(coord.removeWatches('/n', 'unheard-of' as never), TypeError)
  })

  test('WA-12: a listener that is added while another listener is being removed still fires', async ({ coord }) => {
    await coord.create('/n')
    const first = heard.by('first')
    await coord.getData('/n', { watch: first })
    const setting = coord.exists('/n', { watch: heard.by('second') })
    const removing = coord.removeWatches('/n', 'data', first)
    await Promise.all([setting, removing])
    await coord.setData('/n', 'x')
    assert.deepEqual(heard.take(), ['second changed /n'])
  })

  it('WA-12, differs: removal emits no event and takes effect locally, even without a quorum', async () => {
    await using ensemble = await Ensemble.start({
      size: 3,
      join: { requestTimeoutMs: 1_000, sessionTimeoutMs: 60_000 },
    })
    const { leader, follower } = ensemble
    await follower.addWatch('/n', 'persistent', heard.by('P'))
    ensemble.isolate(follower)
    await ensemble.advance(5_000)
    assert.equal(follower.state, 'suspended')
    await ensemble.until(follower.removeWatches('/n'))
    ensemble.heal()
    await ensemble.advance(5_000)
    await leader.create('/n')
    await ensemble.until(follower.sync())
    assert.deepEqual(heard.take(), [])
  })

  it('WA-13: watches fire on every member, for the sessions connected to that member', async () => {
    await using ensemble = await Ensemble.start({ size: 3 })
    for (const [index, coord] of ensemble.coords.entries()) await coord.exists('/n', { watch: heard.by(`${index}`) })
    await ensemble.leader.create('/n')
    await ensemble.until(Promise.all(ensemble.coords.map((coord) => coord.sync())))
    assert.deepEqual(heard.take().sort(), ['0 created /n', '1 created /n', '2 created /n'])
  })
})
