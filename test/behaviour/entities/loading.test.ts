/** When an entity is loaded and unloaded, and what happens if either fails. */
import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { sqlGuard } from '../../../lib/recipes/index.ts'
import { codeOf } from '../../support/outcomes.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createFleet, never } from './fixture.ts'

const test = testWith(() => createFleet({ size: 3 }))

describe('loading and unloading entities @slow', () => {
  test('loads once for concurrent calls, and again after a failure', async (fleet) => {
    let loads = 0
    const rooms = await fleet.start(fleet.coords[0], {
      load: (_, run) => {
        if (++loads === 1) throw new Error('no database')
        return fleet.ensemble.sleep(100).then(() => ({ visits: 0, run }))
      },
      unload: never,
    })
    await Promise.all([1, 2].map(() => assert.rejects(rooms.use('a', never), /no database/)))
    assert.equal(rooms.loaded.size, 0)
    assert.deepEqual(await fleet.ensemble.until(Promise.all([1, 2, 3].map(() => fleet.visit(rooms, 'a')))), [1, 2, 3])
    assert.equal(loads, 2)
  })

  test('unloads an entity idleMs after its last call, and never during a call', async (fleet) => {
    const { ensemble, saved } = fleet
    const rooms = await fleet.start(fleet.coords[0], { idleMs: 1000 })
    void rooms.use('busy', () => ensemble.sleep(5000))
    await fleet.visit(rooms, 'idle')
    await fleet.visit(rooms, 'used again')
    await ensemble.advance(900)
    await fleet.visit(rooms, 'used again')
    const unloadedAfter = (ms: number) => ensemble.advance(ms).then(() => [...saved.keys()].join())
    assert.equal(await unloadedAfter(90), '')
    assert.equal(await unloadedAfter(50), 'idle')
    assert.equal(await unloadedAfter(850), 'idle')
    assert.equal(await unloadedAfter(50), 'idle,used again')
    assert.equal(await unloadedAfter(4000), 'idle,used again')
    assert.equal(await unloadedAfter(100), 'idle,used again,busy')
    assert.equal(await fleet.visit(rooms, 'used again'), 3)
    await ensemble.advance(1100)
    assert.equal(rooms.loaded.size, 0)
  })

  test("frees an action's listeners with its entity, and aborts the signal of every action in a move", async (fleet) => {
    const rooms = await fleet.start(fleet.coords[0], { idleMs: 100 })
    const named = () => rooms.use('a', (_, leaving) => leaving)
    const ofUnloaded = await named()
    await fleet.ensemble.advance(200)
    const signals = [await named(), await rooms.use('a', (...all) => all[1])]
    await fleet.ensemble.until(rooms.drain())
    assert.deepEqual(
      [ofUnloaded, ...signals].map(({ reason }) => reason?.code),
      [undefined, 'COORD_LOCK_LOST', 'COORD_LOCK_LOST'],
    )
  })

  test('keeps an entity with an idleMs of Infinity until its key moves', async (fleet) => {
    const rooms = await fleet.start(fleet.coords[0], { idleMs: Number.POSITIVE_INFINITY })
    await fleet.visit(rooms, 'a')
    await fleet.ensemble.advance(70_000)
    assert.equal(rooms.loaded.size, 1)
    await fleet.ensemble.until(rooms.drain())
    assert.deepEqual([...fleet.saved], [['a', 1]])
  })

  test('repeats a failed unload while the calls of its key wait', async (fleet) => {
    const { ensemble, saved } = fleet
    let isDown = true
    const rooms = await fleet.start(fleet.coords[0], {
      idleMs: 100,
      unload: ({ visits }, key) => (isDown ? Promise.reject(new Error('no database')) : saved.set(key, visits)),
    })
    await fleet.visit(rooms, 'a')
    await ensemble.advance(200)
    const waiting = fleet.visit(rooms, 'a')
    await assert.rejects(ensemble.until(rooms.use('a', never, { timeoutMs: 10_000 })), {
      code: 'COORD_TIMEOUT',
      message: /still unloading/,
    })
    assert.equal(rooms.loaded.has('a'), true)
    isDown = false
    assert.equal(await ensemble.until(waiting), 2)
    assert.deepEqual(fleet.warnings, ['unload failed for an entity of /rooms; retrying'])
  })

  for (const idleMs of [100, 60_000])
    test(`repeats a failed unload during coord.close(), with an idleMs of ${idleMs}`, async (fleet) => {
      const { ensemble, saved } = fleet
      let upAt = Number.POSITIVE_INFINITY
      const rooms = await fleet.start(fleet.coords[0], {
        idleMs,
        unload: ({ visits }, key, run) => {
          if (ensemble.now < upAt) throw new Error('no database')
          sqlGuard(run)
          saved.set(key, visits)
        },
      })
      await fleet.visit(rooms, 'a')
      await ensemble.advance(5300)
      upAt = ensemble.now + 300
      await ensemble.until(fleet.coords[0].close())
      assert.deepEqual([...saved], [['a', 1]])
    })

  test('gives up a failing unload once its key has moved, with a warning', async (fleet) => {
    let unloads = 0
    const rooms = await fleet.start(fleet.coords[0], { unload: () => Promise.reject(new Error(`${++unloads}`)) })
    await fleet.visit(rooms, 'a')
    await fleet.ensemble.until(rooms.close())
    const before = unloads
    await fleet.ensemble.advance(10_000)
    assert.deepEqual([unloads, rooms.loaded.size], [before, 0])
    assert.match(fleet.warnings.at(-1) as string, /its last changes may be lost/)
  })

  for (const outcome of ['resolves', 'rejects'])
    test(`sends a call on to the next owner if the key moves before its load ${outcome}`, async (fleet) => {
      const { ensemble, events } = fleet
      const [a, b] = fleet.coords
      const first = await fleet.start(a, {
        load: async (_, run) => {
          await ensemble.sleep(1000)
          return outcome === 'resolves' ? { visits: 0, run } : Promise.reject(run.signal.reason)
        },
      })
      const visited = fleet.visit(first, 'a')
      void first.drain()
      await fleet.start(b)
      assert.equal(await ensemble.until(visited), 1)
      assert.deepEqual(events, outcome === 'resolves' ? ['a has saved a', 'b loads a'] : ['b loads a'])
      assert.equal(first.loaded.size, 0)
    })

  test('keeps the successor of an entity whose call has outlasted the session', async (fleet) => {
    const { ensemble } = fleet
    const [a] = fleet.coords
    const rooms = await fleet.start(a, { idleMs: 100_000 })
    void rooms.use('a', () => ensemble.sleep(50_000))
    await ensemble.advance(10)
    ensemble.expireSession(a)
    await ensemble.advance(1000)
    assert.equal(await ensemble.until(fleet.visit(rooms, 'a')), 1)
    await ensemble.advance(30_000)
    assert.equal(rooms.loaded.get('a')?.visits, 1)
    await ensemble.advance(80_000)
    assert.deepEqual([rooms.loaded.size, fleet.saved.get('a')], [0, 1])
  })

  test('lets a signal end the wait for a load, which continues', async (fleet) => {
    const rooms = await fleet.start(fleet.coords[0], {
      load: (_, run) => fleet.ensemble.sleep(100).then(() => ({ visits: 0, run })),
      idleMs: 100,
    })
    const controller = new AbortController()
    const outcome = codeOf(rooms.use('a', never, { signal: controller.signal }))
    controller.abort()
    assert.equal(await outcome, 'ABORT_ERR')
    await fleet.ensemble.advance(300)
    assert.deepEqual([...fleet.saved], [['a', 0]])
  })

  test('does not unload in the async context of a call', async (fleet) => {
    const storage = new AsyncLocalStorage<string>()
    const seen: unknown[] = []
    const rooms = await fleet.start(fleet.coords[0], { idleMs: 100, unload: () => seen.push(storage.getStore()) })
    await storage.run('request', () => fleet.visit(rooms, 'a'))
    await storage.run('test', () => fleet.ensemble.advance(200))
    storage.disable()
    assert.deepEqual(seen, [undefined])
  })

  test('rejects invalid options, keys and functions', async (fleet) => {
    const [a] = fleet.coords
    const odd = (value: unknown) => value as never
    for (const address of [undefined, '', 8080, 'x'.repeat(257), new URL('http://a.example')])
      await assert.rejects(fleet.start(a, { address: odd(address) }), /address must be a string of 1 to 256/)
    await assert.rejects(fleet.start(a, { load: odd(undefined) }), /load must be a function/)
    await assert.rejects(fleet.start(a, { unload: odd(undefined) }), /unload must be a function/)
    for (const idleMs of [0, -1, Number.NaN, odd('1')])
      await assert.rejects(fleet.start(a, { idleMs }), /idleMs must be/)
    await assert.rejects(fleet.start(a, odd({ idle: 1 })), /did you mean 'idleMs'/)
    await assert.rejects(a.entities('/rooms', odd(undefined)), /needs the options address, load and unload/)
    assert.equal(await fleet.ensemble.until(a.exists('/rooms')), undefined)

    const rooms = await fleet.start(a)
    for (const key of ['', odd(7), odd(undefined)]) {
      assert.throws(() => rooms.owns(key), /key must be a non-empty string/)
      await assert.rejects(rooms.use(key, never), /key must be a non-empty string/)
      await assert.rejects(rooms.route(key, never, never), /key must be a non-empty string/)
    }
    await assert.rejects(rooms.use('a', odd(undefined)), /action must be a function/)
    await assert.rejects(rooms.route('a', never, odd(undefined)), /there must be a function/)
    await assert.rejects(rooms.route('a', never, never, odd({ timeout: 1 })), /did you mean 'timeoutMs'/)
    assert.equal(rooms.loaded.size, 0)
  })
})
