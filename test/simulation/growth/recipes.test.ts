/**
 * Recipes must scale with their use. Listing all children for each operation, for example, would have quadratic cost.
 */
import assert from 'node:assert/strict'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { createTestEnsemble } from 'embedded-coord/testing'
import { Counter } from '../../../lib/recipes/counters/counter.ts'
import { withoutCommands } from '../../support/without-commands.ts'

/** Counts this client's subsequent `getChildren` calls on `folder`. */
function countLists(coord: Coord, folder: string): () => number {
  let lists = 0
  const { session } = coord.recipeContext()
  const original = session.getChildren.bind(session)
  session.getChildren = ((...given: Parameters<typeof original>) => {
    if (given[0] === folder) lists += 1
    return original(...given)
  }) as typeof session.getChildren
  return () => lists
}

describe('recipe scalability', () => {
  it('a semaphore acquires an available permit without calling getChildren()', async () => {
    await using coord = await joinEnsemble()
    const lists = countLists(coord, '/permits/leases')
    const semaphore = coord.semaphore('/permits', 30)
    const leases = await Promise.all(Array.from({ length: 30 }, () => semaphore.acquire()))
    assert.equal(lists(), 0)
    assert.equal(await semaphore.tryAcquire(), undefined)
    assert.equal(lists(), 1)
    await leases[0]?.release()
    const again = await semaphore.tryAcquire()
    assert.equal(again?.held, true)
    assert.equal(lists(), 1)
  })

  it('a synchronous queue delivers a backlog of items in order with a single getChildren() call', async () => {
    using _ = withoutCommands()
    await using coord = await joinEnsemble()
    const queue = coord.synchronousQueue('/handed')
    const count = 50
    const puts: Promise<void>[] = []
    for (let index = 0; index < count; index += 1) puts.push(queue.put(Uint8Array.of(index)))
    while ((await coord.exists('/handed/offers'))?.numChildren !== count) await coord.sync()
    const lists = countLists(coord, '/handed/offers')
    const taken: (number | undefined)[] = []
    for (let index = 0; index < count; index += 1) taken.push((await queue.take())[0])
    assert.deepEqual(
      taken,
      Array.from({ length: count }, (_, index) => index),
    )
    assert.equal(lists(), 1)
    await Promise.all(puts)
  })

  it('a synchronous queue does not skip an item when take() fails to read it', async () => {
    using _ = withoutCommands()
    await using coord = await joinEnsemble()
    const queue = coord.synchronousQueue('/handed')
    const puts = [1, 2, 3].map((value) => queue.put(Uint8Array.of(value)))
    while ((await coord.exists('/handed/offers'))?.numChildren !== puts.length) await coord.sync()
    const { session } = coord.recipeContext()
    const original = session.getData.bind(session)
    // The first offer cannot be read.
    session.getData = () => {
      session.getData = original
      return Promise.reject(new Error('no answer'))
    }
    await assert.rejects(queue.take(), /no answer/)
    const taken = [await queue.take(), await queue.take(), await queue.take()]
    assert.deepEqual(
      taken.map(([value]) => value),
      [1, 2, 3],
    )
    await Promise.all(puts)
  })

  it('tree caches in one session share a limit on concurrent reads', async () => {
    await using coord = await joinEnsemble()
    await coord.create('/folder')
    await Promise.all(Array.from({ length: 60 }, (_, index) => coord.create(`/folder/${index}`, Uint8Array.of(1))))
    const { session } = coord.recipeContext()
    let [now, most] = [0, 0]
    const counted = <T>(nodes: number, read: Promise<T>): Promise<T> => {
      now += nodes
      most = Math.max(most, now)
      return read.finally(() => (now -= nodes))
    }
    const [getData, getNodes] = [session.getData.bind(session), session.getNodes.bind(session)]
    session.getData = ((...given: Parameters<typeof getData>) => counted(1, getData(...given))) as typeof getData
    session.getNodes = (path, names) => counted(names.length, getNodes(path, names))
    const views = await Promise.all(Array.from({ length: 50 }, () => coord.treeCache('/folder')))
    assert.deepEqual([...new Set(views.map(({ size }) => size))], [60])
    // At most ten caches load at a time.
    assert.ok(most >= 60 && most <= 10 * 61, `${most}`)
  })

  it('a service discovery cache parses only the instance that changed', async () => {
    await using coord = await joinEnsemble()
    const register = (port: number) => coord.services.register('api', { address: '127.0.0.1', port })
    const registered = await Promise.all(Array.from({ length: 50 }, (_, index) => register(index)))
    const view = await coord.services.watch('api')
    const told: number[] = []
    view.on('added', ({ port }) => told.push(port)).on('removed', ({ port }) => told.push(port))
    const { parse } = JSON
    let parsed = 0
    JSON.parse = (...given) => {
      parsed += 1
      return parse(...given)
    }
    try {
      registered.push(await register(50))
      // Wait for this event, because simultaneous changes are reported together with removals first.
      while (told.length === 0) await coord.sync()
      await registered[0]?.close()
      await registered[1]?.update({ port: 1000 })
      while (!view.instances.some(({ port }) => port === 1000)) await coord.sync()
    } finally {
      JSON.parse = parse
    }
    assert.ok(parsed <= 5, `${parsed} were read`)
    assert.deepEqual(told, [50, 0])
    const ids = registered.slice(1).map(({ id }) => id)
    assert.deepEqual(
      view.instances.map(({ id }) => id),
      ids.sort(),
    )
  })

  it('aborting hundreds of pending lock() calls at once does not block the event loop', async () => {
    await using coord = await joinEnsemble()
    await coord.lock('/lock')
    const count = 400
    const controller = new AbortController()
    const { signal } = controller
    let aborted = 0
    const waiting = Array.from({ length: count }, () =>
      coord.lock('/lock', { signal }).catch(({ name }) => {
        if (name === 'AbortError') aborted += 1
      }),
    )
    while ((await coord.exists('/lock'))?.numChildren !== count + 1) await coord.sync()
    controller.abort()
    await new Promise((resolve) => setImmediate(resolve))
    assert.ok(aborted > 0 && aborted < count, `${aborted} in one turn`)
    await Promise.all(waiting)
    assert.equal(aborted, count)
    while ((await coord.exists('/lock'))?.numChildren !== 1) await coord.sync()
  })

  it('a contended counter does not need a quadratic number of attempts', async () => {
    await using ensemble = await createTestEnsemble()
    const [coord] = ensemble.coords
    const count = 60
    const sessions = await ensemble.until(Promise.all(Array.from({ length: count }, () => coord.openSession())))
    const attempts = async (): Promise<bigint> =>
      (await ensemble.until(coord.createWithStat('/t-', undefined, { mode: 'persistent-sequential' }))).stat.czxid
    const before = await attempts()
    const sums = await ensemble.until(
      Promise.all(sessions.map((one) => new Counter(one.recipeContext(), '/one').add(1))),
    )
    assert.deepEqual(
      sums.sort((one, other) => one - other),
      Array.from({ length: count }, (_, index) => index + 1),
    )
    // Without backoff, this takes 1,830 attempts.
    const made = Number((await attempts()) - before)
    assert.ok(made < 10 * count, `${made} attempts`)
  })
})
