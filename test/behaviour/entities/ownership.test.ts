/** Which process owns a key, and what happens when that changes. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { partitionIds, partitionOf } from '../../../lib/recipes/entities/entities-tree.ts'
import { entities, sqlGuard } from '../../../lib/recipes/index.ts'
import { codeOf } from '../../support/outcomes.ts'
import { advanceUntil } from '../../support/until.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createFleet, keys, never, untilAborted } from './fixture.ts'

const test = testWith(createFleet)

describe('the partitions of entities', () => {
  it('never change, because two releases must agree on the owner of a key', () => {
    assert.equal(partitionIds.length, 96)
    assert.deepEqual(['a', 'room 7', 'größe', '🙂', '\ud800'].map(partitionOf), ['k-51', 'k-55', 'k-95', 'k-1', 'k-14'])
    const all = Array.from({ length: 10_000 }, (_, index) => partitionOf(`${index}`)).join()
    assert.equal(createHash('sha256').update(all).digest('hex').slice(0, 16), '5a194611ef1b74fb')
  })

  it('get even shares of similar keys', () => {
    const counts = new Map<string, number>()
    for (let index = 0; index < 96_000; index += 1) {
      const partition = partitionOf(`document-${index * 96}`)
      counts.set(partition, (counts.get(partition) ?? 0) + 1)
    }
    assert.equal(counts.size, 96)
    for (const count of counts.values()) assert.ok(count > 870 && count < 1130, `${count}`)
  })
})

describe('the ownership of entities @slow', () => {
  test('belongs to a single process as soon as it has started, and costs no write', async (fleet) => {
    const [a] = fleet.coords
    const rooms = await fleet.start(a, { idleMs: 1000 })
    assert.ok(keys.every((key) => rooms.owns(key)))
    await fleet.ensemble.advance(1000)
    const before = await fleet.ensemble.until(a.createWithStat('/before'))
    assert.deepEqual(await fleet.visitAll(rooms), [1])
    await fleet.ensemble.advance(2000)
    assert.deepEqual([rooms.loaded.size, fleet.saved.size], [0, keys.length])
    const after = await fleet.ensemble.until(a.createWithStat('/after'))
    assert.equal(after.stat.czxid, before.stat.czxid + 1n)
  })

  test('is shared evenly, with one owner for each key and a greater token after a move', async (fleet) => {
    const [a, b, c] = fleet.coords
    const first = await fleet.start(a)
    await fleet.visitAll(first)
    const tokens = new Map([...first.loaded].map(([key, { run }]) => [key, run.token]))
    const all = [first, await fleet.start(b), await fleet.start(c)]
    await fleet.ensemble.advance(2000)
    assert.deepEqual(await fleet.visitAll(first), [2])
    for (const key of keys) assert.equal(all.filter((rooms) => rooms.owns(key)).length, 1)
    for (const rooms of all) assert.equal(new Set([...rooms.loaded.keys()].map(partitionOf)).size > 27, true)
    for (const rooms of all.slice(1))
      for (const [key, { run }] of rooms.loaded) assert.ok(run.token > (tokens.get(key) as bigint))
    assert.deepEqual(fleet.warnings, [])
  })

  for (const how of ['rebalancing', 'drain', 'close', 'coord.close'] as const)
    test(`moves only after the calls have settled and the fenced save has finished: ${how}`, async (fleet) => {
      const { ensemble, events } = fleet
      const [a, b] = fleet.coords
      const first = await fleet.start(a)
      const calls = keys.map((key) =>
        first.use(key, async (room, leaving) => {
          await untilAborted(leaving)
          await ensemble.sleep(200)
          room.visits += 1
          events.push(`a has settled ${key}`)
        }),
      )
      await ensemble.advance(10)
      const second = await fleet.start(b)
      const stop = { rebalancing: async () => {}, drain: () => first.drain(), close: () => first.close() }
      const stopped = how === 'coord.close' ? a.close() : stop[how]()
      await ensemble.advance(100)
      const moving = keys.filter((key) => !first.owns(key))
      assert.ok(how === 'rebalancing' ? moving.length > 100 : moving.length === keys.length)
      assert.equal(await codeOf(first.use(moving[0] as string, never)), 'COORD_NOT_OWNER')
      const counts = await ensemble.until(Promise.all(moving.map((key) => fleet.visit(second, key))))
      assert.deepEqual([...new Set(counts)], [2])
      for (const key of moving)
        assert.deepEqual(
          events.filter((event) => event.endsWith(` ${key}`)),
          ['a loads', 'a has settled', 'a has saved', 'b loads'].map((event) => `${event} ${key}`),
        )
      await ensemble.until(Promise.all([stopped, first.close(), ...calls]))
      assert.equal(first.loaded.size, 0)
      assert.deepEqual(fleet.warnings, [])
    })

  test('moves after 30 s if a call ignores its signal, and the other entities are saved at once', async (fleet) => {
    const { ensemble } = fleet
    const [a, b] = fleet.coords
    const first = await fleet.start(a)
    await fleet.visitAll(first)
    const stuck = keys[0] as string
    void first.use(stuck, () => ensemble.sleep(40_000))
    const second = await fleet.start(b)
    const drained = first.drain()
    await ensemble.advance(1000)
    assert.equal(fleet.saved.size, keys.length - 1)
    assert.equal(second.owns(stuck), false)
    await ensemble.until(drained)
    assert.equal(await ensemble.until(fleet.visit(second, stuck)), 1)
    await ensemble.advance(20_000)
    assert.equal(fleet.saved.has(stuck), false, 'the late save is fenced')
    assert.match(fleet.warnings.join('\n'), /partition k-\d+ of \/rooms is still running.*last changes may be lost/s)
  })

  test('ends before another process takes over, if the owner is cut off', async (fleet) => {
    const { ensemble, coords } = fleet
    const [a, b] = coords
    const [first, second] = [await fleet.start(a), await fleet.start(b)]
    await ensemble.advance(1000)
    const key = fleet.keyOf(first)
    const { signal, run } = await ensemble.until(first.use(key, ({ run }, signal) => ({ signal, run })))
    void first.use(key, (_, leaving) => untilAborted(leaving))
    ensemble.partition([a], coords.slice(1))
    await advanceUntil(ensemble, () => second.owns(key), 'the key moves')
    assert.deepEqual([first.owns(key), signal.aborted, first.loaded.size], [false, true, 0])
    assert.throws(() => sqlGuard(run), { code: 'COORD_LOCK_LOST' })
    assert.equal(await codeOf(first.use(key, never)), 'COORD_NOT_OWNER')
    ensemble.heal()
    await advanceUntil(ensemble, () => keys.some((key) => first.owns(key)), 'the process gets a share again')
    assert.deepEqual(await fleet.visitAll(first), [1])
  })

  test('makes no last save when a member of a test ensemble crashes', async (fleet) => {
    const [a, b] = fleet.coords
    let unloads = 0
    await fleet.visitAll(await fleet.start(a, { unload: () => ++unloads }))
    fleet.ensemble.crash(a)
    assert.deepEqual(await fleet.visitAll(await fleet.start(b)), [1])
    assert.equal(unloads, 0)
  })

  it('passes on at once after each of many quick crashes', async () => {
    await using fleet = await createFleet({ sharesHost: true, durable: true })
    const { ensemble } = fleet
    const coords = fleet.coords.slice(0, 2)
    const all = [await fleet.start(fleet.coords[0]), await fleet.start(fleet.coords[1])]
    for (let round = 0; round < 12; round += 1) {
      const index = round % 2
      const crashed = coords[index] ?? assert.fail()
      await ensemble.advance(500)
      ensemble.crash(crashed)
      await ensemble.advance(2000)
      assert.equal(keys.filter((key) => all[1 - index]?.owns(key)).length, keys.length, `after crash ${round + 1}`)
      coords[index] = await ensemble.restart(crashed)
      all[index] = await fleet.start(coords[index])
    }
  })

  test('of ten kinds takes fewer than 1,000 tasks, and passes on without a warning', async (fleet) => {
    const { ensemble } = fleet
    const [a, b] = fleet.coords
    const paths = Array.from({ length: 10 }, (_, index) => `/kind-${index}`)
    const startAll = (coord: typeof a, address: string) =>
      ensemble.until(Promise.all(paths.map((path) => coord.entities(path, { address, load: String, unload: String }))))
    await startAll(a, 'a')
    const statuses = await ensemble.until(Promise.all(paths.map((path) => a.workers(path).status())))
    assert.ok(statuses.flatMap(({ tasks }) => tasks).length < 1000)
    const kinds = await startAll(b, 'b')
    await ensemble.until(a.close())
    await ensemble.advance(1000)
    assert.ok(kinds.every((kind) => keys.every((key) => kind.owns(key))))
    assert.deepEqual(fleet.warnings, [])
  })

  for (const path of ['/rooms', '/rooms/tasks/k-7', '/rooms/partition', '/rooms/entities', '/rooms/inbox'])
    test(`returns after ${path} has been deleted`, async (fleet) => {
      const { ensemble } = fleet
      const [a, b, c] = fleet.coords
      const all = [await fleet.start(a), await fleet.start(b)]
      await ensemble.advance(1000)
      await ensemble.until(c.delete(path, { recursive: true }))
      await ensemble.advance(5000)
      all.push(await fleet.start(c))
      await ensemble.advance(1000)
      for (const rooms of all) await fleet.visitAll(rooms)
      assert.deepEqual(await fleet.visitAll(all[0] ?? assert.fail()), [4])
      assert.ok(all.every(({ loaded }) => loaded.size > 50))
    })

  test('leaves the path of workers alone', async (fleet) => {
    const { ensemble } = fleet
    const [a] = fleet.coords
    await ensemble.until(a.workers('/rooms').partition({ 0: 'shard' }))
    await assert.rejects(fleet.start(a), { code: 'COORD_BAD_ARGUMENTS', message: /a path of their own/ })
    assert.equal((await ensemble.until(a.workers('/rooms').status())).tasks.length, 1)
  })

  test('ends with the session that it was started on', async (fleet) => {
    const { ensemble } = fleet
    const session = await ensemble.until(fleet.coords[0].openSession())
    const unloaded: string[] = []
    const options = { address: 'a', load: String, unload: (key: string) => unloaded.push(key) }
    const rooms = await ensemble.until(entities(session, '/rooms', options))
    await rooms.use('one', String)
    await ensemble.until(session.close())
    assert.deepEqual(unloaded, ['one'])
    assert.equal(await codeOf(rooms.route('one', never, never)), 'COORD_CLOSED')
  })
})
