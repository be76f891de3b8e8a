/** `counter.add` has the same effects in the state machine as with compare-and-set. */

import assert from 'node:assert/strict'
import type { Coord, CoordError } from '../../../lib/index.ts'
import { contextOf } from '../../../lib/recipes/common/target.ts'
import { belowRoot } from '../../../lib/runtime/sessions/client-root.ts'
import { Random } from '../../../lib/testing/random.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { testWith } from '../../support/with-fixture.ts'
import { bothPaths, usingPaths } from '../../support/without-commands.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const anyone = (permissions: string) => [{ scheme: 'world', id: 'anyone', permissions }]

const testOn = (usesCompareAndSet = false) =>
  testWith(async () => {
    const join = { valueEncoding: 'json' } as const
    const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 25, max: 25 }, join })
    const remote = fleet.connect({ valueEncoding: 'json' })
    await fleet.until(remote.client.sync())
    // ZooKeeper's servers have level 0.
    if (usesCompareAndSet) Object.defineProperty(remote.client.session, 'level', { value: 0 })
    const coord = fleet.machine.coord as Coord
    const add = (path: string, amount?: number) => fleet.until(remote.client.counter(path).add(amount))
    return { fleet, remote, coord, add, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
  })

for (const usesCompareAndSet of [false, true])
  describe(`counter.add ${usesCompareAndSet ? 'with compare-and-set' : 'as one operation'}`, () => {
    const test = testOn(usesCompareAndSet)

    test('writes every sum as a version, at any path', async ({ fleet, coord, add }) => {
      for (const path of ['/top', '/a/b/c', '/a', '/zookeeper/own']) {
        assert.equal(await add(path, -0), 0)
        const { stat } = await fleet.until(coord.getData(path))
        let changes = 0
        await fleet.until(coord.addWatch(path, 'persistent', () => changes++))
        assert.deepEqual(await Promise.all([add(path, 5), add(path, -7), add(path, 0)]), [5, -2, -2])
        const after = await fleet.until(coord.getData(path))
        assert.deepEqual([after.data, after.stat.version - stat.version, changes], [-2, 3, 3])
      }
    })

    test('renews a TTL', async ({ fleet, coord, add }) => {
      await fleet.until(coord.create('/n', 0, { mode: 'persistent-ttl', ttlMs: 1000 }))
      for (let sum = 1; sum <= 4; sum += 1) {
        await fleet.advance(600)
        assert.equal(await add('/n'), sum)
      }
      await fleet.advance(5000)
      assert.equal(await add('/n'), 1)
    })

    test('needs the permissions to read and write, and applies its own ACL', async ({ fleet, coord, add }) => {
      for (const permissions of ['r', 'w', 'rw'])
        await fleet.until(coord.create(`/${permissions}`, 1, { acl: anyone(permissions) }))
      for (const path of ['/r', '/w', '/rw/new']) await assert.rejects(add(path), { code: 'COORD_NO_AUTH', path })
      await assert.rejects(add('/r'), { index: 0 })
      assert.equal(await add('/rw'), 2)
      await fleet.until(coord.counter('/own', { acl: anyone('rw') }).add())
      assert.deepEqual((await fleet.until(coord.getAcl('/own'))).acl, anyone('rw'))
    })

    test('rejects an overflow, other data and growth beyond a quota', async ({ fleet, coord, add }) => {
      await add('/n', Number.MAX_SAFE_INTEGER)
      await assert.rejects(add('/n'), RangeError)
      await fleet.until(coord.setData('/n', 'text'))
      await assert.rejects(add('/n'), { code: 'COORD_BAD_DATA' })
      await add('/q', 9)
      await fleet.until(coord.setQuota('/q', { hardBytes: 1 }))
      await assert.rejects(add('/q'), { code: 'COORD_QUOTA_EXCEEDED', index: 0 })
    })

    test('adds nothing if it is aborted at once', async ({ fleet, coord, add }) => {
      const abort = new AbortController()
      const added = coord.counter('/n').add(5, { signal: abort.signal })
      abort.abort()
      await assert.rejects(fleet.until(added), { name: 'AbortError' })
      assert.equal(await add('/n'), 1)
    })

    test('succeeds as the first call of a process that was frozen beyond its session', async ({
      fleet,
      remote,
      add,
    }) => {
      await add('/n')
      remote.process.pause(60_000, 'input')
      await fleet.advance(59_999)
      assert.equal(await add('/n'), 2)
    })

    test('reports every add that an outage may have applied', async ({ fleet, remote, coord }) => {
      const counter = remote.client.counter('/n')
      const adds = Array.from({ length: 50 }, (_, at) => fleet.sleep(4 * at).then(() => counter.add()))
      const settled = Promise.allSettled(adds)
      await fleet.advance(160)
      fleet.isolate(remote)
      const failures = (await fleet.until(settled)).filter((result) => result.status === 'rejected')
      const unknown = failures.filter(({ reason }) => !reason.notApplied).length
      const unconfirmed = (await fleet.until(coord.counter('/n').get())) - (adds.length - failures.length)
      assert.ok(failures.length > 10)
      assert.ok(unconfirmed >= 0 && unconfirmed <= unknown, `${unconfirmed} applied, ${unknown} unknown`)
      if (usesCompareAndSet) assert.ok(unknown <= 1)
    })

    test('keeps the order of adds and compare-and-sets', async ({ fleet, remote }) => {
      const counter = remote.client.counter('/n')
      const calls = [counter.add(1), counter.add(2), counter.compareAndSet(3, 10), counter.add(4), counter.add(5)]
      assert.deepEqual(await fleet.until(Promise.all(calls)), [1, 3, true, 14, 19])
    })

    test('adds nothing if it is aborted while it waits for its turn', async ({ fleet, remote, add }) => {
      const [counter, abort] = [remote.client.counter('/n'), new AbortController()]
      const set = counter.compareAndSet(0, 10)
      const aborted = assert.rejects(counter.add(5, { signal: abort.signal }), { name: 'AbortError' })
      await fleet.advance(10)
      abort.abort()
      await fleet.until(Promise.all([set, aborted]))
      assert.equal(await add('/n'), 11)
    })
  })

describe('counter.add in the state machine', () => {
  const test = testOn()

  test('serves a distant client while a nearer one keeps adding', async ({ fleet, coord, add }) => {
    const near = Array.from({ length: 100 }, (_, at) => fleet.sleep(10 * at).then(() => coord.counter('/n').add()))
    assert.ok((await add('/n')) < 10)
    assert.equal((await fleet.until(Promise.all(near))).at(-1), 101)
  })

  test('sends concurrent adds in one round trip', async ({ fleet, remote }) => {
    const since = fleet.now
    const sums = await fleet.until(Promise.all(Array.from({ length: 50 }, () => remote.client.counter('/n').add())))
    assert.deepEqual([sums[0], sums.at(-1), Math.round((fleet.now - since) / 50)], [1, 50, 1])
  })

  test('writes concurrent adds as one entry, with a version for each', async ({ fleet, coord, add }) => {
    await add('/n')
    const before = (await fleet.until(coord.getData('/n'))).stat
    const sums = await Promise.all([add('/n', 10), add('/n', -20), add('/n', 100)])
    const { stat } = await fleet.until(coord.getData('/n'))
    assert.deepEqual([sums, stat.mzxid - before.mzxid, stat.version], [[11, -9, 91], 1n, 3])
  })

  test('rejects only the add of a batch that overflows', async ({ fleet, remote }) => {
    const adds = [1, Number.MAX_SAFE_INTEGER, 2].map((amount) => remote.client.counter('/n').add(amount))
    const results = await fleet.until(Promise.allSettled(adds))
    assert.deepEqual(
      results.map((result) => (result.status === 'fulfilled' ? result.value : result.reason.name)),
      [1, 'RangeError', 3],
    )
  })

  test('leaves an aborted add out of its batch', async ({ fleet, remote }) => {
    const [counter, abort] = [remote.client.counter('/n'), new AbortController()]
    const [first, aborted, last] = [counter.add(1), counter.add(10, { signal: abort.signal }), counter.add(100)]
    abort.abort()
    await assert.rejects(aborted, { name: 'AbortError' })
    assert.deepEqual(await fleet.until(Promise.all([first, last])), [1, 101])
  })

  test('applies the other adds of a request once if some are aborted in flight', async ({ fleet, remote }) => {
    const [counter, abort] = [remote.client.counter('/n'), new AbortController()]
    const aborted = Promise.allSettled([10, 20].map((amount) => counter.add(amount, { signal: abort.signal })))
    const [kept, set] = [counter.add(100), counter.compareAndSet(130, 0)]
    await fleet.advance(10)
    abort.abort()
    assert.deepEqual(
      (await aborted).map(({ status }) => status),
      ['rejected', 'rejected'],
    )
    assert.deepEqual(await fleet.until(Promise.all([kept, set])), [130, true])
  })

  test('shows every sum of a burst to watchers whose connection breaks @slow', async ({
    fleet,
    remote,
    coord,
    add,
  }) => {
    await add('/n', 0)
    const cache = await fleet.until(remote.client.cache('/n'))
    let changes = 0
    await fleet.until(remote.client.addWatch('/n', 'persistent', () => changes++))
    const sums: unknown[] = []
    const watched = (async () => {
      for await (const event of remote.client.watch('/n', { includeData: true }))
        if (event.type === 'changed' && sums.push(event.data) === 2500) return
    })()
    await fleet.advance(500)
    const added = await fleet.until(Promise.all(Array.from({ length: 2500 }, () => coord.counter('/n').add())))
    await fleet.advance(60)
    fleet.cut(remote)
    await fleet.until(watched)
    await fleet.advance(1000)
    assert.deepEqual([sums, changes, cache.value], [added, 2500, 2500])
  })

  test('stops a burst at a hard quota', async ({ fleet, remote, coord, add }) => {
    await add('/n', 5)
    await fleet.until(coord.setQuota('/n', { hardBytes: 1 }))
    const results = await fleet.until(Promise.allSettled([2, 2, 2, -3].map((n) => remote.client.counter('/n').add(n))))
    assert.deepEqual(
      results.map((result) => (result.status === 'fulfilled' ? result.value : result.reason.code)),
      [7, 9, 'COORD_QUOTA_EXCEEDED', 6],
    )
  })

  for (const seed of seedsToRun(4))
    it(`returns no sum twice, and loses none, through partitions and crashes (seed ${seed}) @slow`, async () => {
      await using fleet = await VirtualFleet.start({ seed, durable: true, delayMs: { min: 1, max: 8 } })
      const random = new Random(seed, 'faults')
      const remotes = [0, 1].map(() => fleet.connect({ requestTimeoutMs: 600, sessionTimeoutMs: 2000 }))
      const sums: number[] = []
      const calls: Promise<unknown>[] = []
      let unknown = 0
      const noteFailure = (error: CoordError): void => {
        if (error.code === 'COORD_CONNECTION_LOSS') unknown += 1
      }
      for (let step = 1; step <= 400; step += 1) {
        const counter = random.pick(remotes).client.counter('/n')
        for (let left = random.between(1, 6); left > 0; left -= 1)
          calls.push(counter.add().then((sum) => sums.push(sum), noteFailure))
        if (random.chance(0.05)) calls.push(counter.compareAndSet(-1, 0).catch(() => {}))
        await fleet.advance(random.between(0, 60))
        if (step % 80 === 20) fleet.isolate(random.pick(remotes))
        if (step % 80 === 40) fleet.separate(random.pick(fleet.machines))
        if (step % 80 === 70) fleet.world.network.heal()
        if (step % 160 !== 0) continue
        const machine = random.pick(fleet.machines)
        fleet.crash(machine)
        await fleet.until(fleet.startMember(machine))
      }
      await fleet.until(Promise.all(calls))
      await fleet.advance(10_000)
      const total = await fleet.until(fleet.connect().client.counter('/n').get({ consistency: 'linearizable' }))
      assert.equal(new Set(sums).size, sums.length)
      assert.ok(sums.length > 300 && Math.max(...sums) <= total)
      assert.ok(total <= sums.length + unknown, `${total} applied, ${sums.length} confirmed, ${unknown} unknown`)
    })

  for (const paths of bothPaths)
    it(`keeps a burst below the limit on outstanding calls ${paths} @slow`, async () => {
      using _ = usingPaths(paths)
      await using fleet = await VirtualFleet.start({ members: 1 })
      const coord = fleet.machine.coord as Coord
      await fleet.until(coord.sync())
      const adds = Array.from({ length: 70_000 }, (_, at) => coord.counter(`/counters/${at % 100}`).add())
      assert.equal((await fleet.until(Promise.all(adds))).at(-1), 700)
    })

  test("does not create a confined client's root", async ({ fleet, coord }) => {
    const request = { of: 'counter', amount: Uint8Array.of(49), mayCreate: true } as const
    const confined = belowRoot('/tenant', { type: 'decide', path: '/tenant/n', request }, { find: () => undefined })
    assert.ok(confined.type === 'decide')
    await fleet.until(contextOf(coord).session.decide(confined.path, confined.request))
    assert.equal(await fleet.until(coord.exists('/tenant')), undefined)
  })
})
