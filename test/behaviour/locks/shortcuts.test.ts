/** A lock that skips its listing, and a lease from the state machine, keep the guarantees of the longer routes. */
import assert from 'node:assert/strict'
import type { Client, Coord, Lock } from '../../../lib/index.ts'
import { contextOf } from '../../../lib/recipes/common/target.ts'
import { codeOf } from '../../support/outcomes.ts'
import { testWith } from '../../support/with-fixture.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'
import { options, restart } from '../remote-clients/restarts.ts'

const oneWayMs = 5
/** A restarted member accepts calls during its grace period. */
const join = { ...options, waitFor: 'start' } as const

const test = testWith(async () => {
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: oneWayMs, max: oneWayMs }, join })
  const remote = fleet.connect<unknown>(options)
  const { client } = remote
  await fleet.until(client.sync())
  const coord = fleet.machine.coord as Coord
  return { fleet, remote, client, coord, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
})

describe('a caller that may not read its own node is rejected, and leaves no node:', () => {
  const acl = [{ scheme: 'world', id: 'anyone', permissions: 'cdw' }]
  const calls: Record<string, (client: Client, path: string) => Promise<unknown>> = {
    lock: (client, path) => client.lock(path, { acl }),
    tryLock: (client, path) => client.tryLock(path, { acl }),
    acquire: (client, path) => client.semaphore(path, 2, { acl }).acquire(),
    tryAcquire: (client, path) => client.semaphore(path, 2, { acl }).tryAcquire(),
  }
  for (const [name, call] of Object.entries(calls))
    for (const parents of ['new', 'readable'])
      test(`${name} below ${parents} parents`, async ({ fleet, client, coord }) => {
        for (const path of ['/a', '/b', '/c']) {
          if (parents === 'readable') await fleet.until(coord.create(`${path}/leases`, undefined, { parents: true }))
          assert.equal(await fleet.until(codeOf(call(client, path)), 5000), 'COORD_NO_AUTH')
        }
        await fleet.advance(100)
        assert.deepEqual(await fleet.until(client.getEphemerals()), [])
      })
})

describe('a lock without a listing of its own', () => {
  for (const name of ['0f__lock__', '0f__rlock__', '_c_0f-1e-lock-', '_c_0f-1e-__WRIT__'])
    test(`waits for another library's ${name}`, async ({ fleet, client, coord }) => {
      await fleet.until(coord.create(`/x/${name}`, undefined, { mode: 'ephemeral-sequential', parents: true }))
      assert.equal(await fleet.until(client.tryLock('/x')), undefined)
    })

  test('waits for a copied node, whose number the counter has not reached', async ({ fleet, client, coord }) => {
    await fleet.until(coord.create('/x/0f__lock__0000000000', undefined, { mode: 'ephemeral', parents: true }))
    assert.equal(await fleet.until(client.tryLock('/x')), undefined)
  })

  test('gets a larger token on a path that was deleted', async ({ fleet, client, coord }) => {
    const earlier = await fleet.until(coord.lock('/x'))
    await fleet.until(coord.delete('/x', { recursive: true }))
    const lock = await fleet.until(client.lock('/x'))
    assert.deepEqual([earlier.held, lock.token > earlier.token], [false, true])
    assert.equal(await fleet.until(coord.tryLock('/x')), undefined)
  })

  test('does not hold a node that is deleted at once', async ({ fleet, client, coord }) => {
    const locked = client.lock('/x')
    await fleet.advance(oneWayMs + 1)
    await fleet.until(coord.delete('/x', { recursive: true }))
    const rival = await fleet.until(coord.lock('/x'))
    let lock: Lock | undefined
    locked.then((held) => (lock = held)).catch(() => {})
    await fleet.advance(oneWayMs + 1)
    assert.deepEqual([rival.held, lock?.held === true], [true, false])
  })

  test('skips the last sequence number of ZooKeeper', async ({ fleet, client, coord }) => {
    await fleet.until(coord.create('/x'))
    await fleet.until(contextOf(coord).session.decide('/x', { of: 'sequence', counter: 2 ** 31 - 1 }))
    assert.match((await fleet.until(client.lock('/x'))).path, /2147483648$/)
    assert.equal(await fleet.until(coord.tryLock('/x')), undefined)
  })
})

describe('a semaphore', () => {
  test('shows no more holders than permits if a release overlaps two attempts', async ({ fleet, client, coord }) => {
    for (let releaseMs = 2; releaseMs < 50; releaseMs += 10) {
      const path = `/${releaseMs}`
      const held = await fleet.until(coord.semaphore(path, 1).acquire())
      const tried = client.semaphore(path, 1).tryAcquire()
      await fleet.advance(releaseMs)
      await fleet.until(held.release())
      await fleet.advance(2 * oneWayMs)
      const rival = coord.semaphore(path, 1).tryAcquire()
      for (let ms = 0; ms < 40; ms += oneWayMs) {
        await fleet.advance(oneWayMs)
        assert.equal((await fleet.until(coord.lockStatus(path))).holders.length, 1, `released after ${releaseMs} ms`)
      }
      assert.equal((await fleet.until(Promise.all([tried, rival]))).filter(Boolean).length, 1)
    }
  })

  test('takes one round trip although other semaphores are below its path', async ({ fleet, client }) => {
    await fleet.until(client.semaphore('/exports/tenant-7', 2).acquire())
    const since = fleet.now
    await fleet.until(client.semaphore('/exports', 5).acquire())
    assert.equal(Math.round((fleet.now - since) / (2 * oneWayMs)), 1)
  })

  for (const name of ['0f__lock__', '0f__rlock__', '_c_0f-1e-lock-', '_c_0f-1e-__READ__'])
    test(`rejects the path of another library's ${name}`, async ({ fleet, client, coord }) => {
      await fleet.until(coord.create(`/x/${name}`, undefined, { mode: 'ephemeral-sequential', parents: true }))
      assert.equal(await fleet.until(codeOf(client.semaphore('/x', 2).acquire())), 'COORD_BAD_ARGUMENTS')
    })

  test('obeys a quota', async ({ fleet, client, coord }) => {
    await fleet.until(coord.create('/tenant'))
    await fleet.until(coord.setQuota('/tenant', { hardCount: 5 }))
    const acquire = () => client.semaphore('/tenant/s', 9).acquire()
    await fleet.until(Promise.all([acquire(), acquire()]))
    assert.equal(await fleet.until(codeOf(acquire())), 'COORD_QUOTA_EXCEEDED')
    assert.equal(await fleet.until(coord.getAllChildrenNumber('/tenant')), 4)
  })

  test('accepts the largest number of permits', async ({ fleet, client }) => {
    assert.ok((await fleet.until(client.semaphore('/x', Number.MAX_SAFE_INTEGER).acquire())).held)
  })

  for (const waits of [false, true])
    test(`grants one lease if a${waits ? ' waiter' : ' free permit'}'s reply is lost`, async (world) => {
      const { fleet, remote, client, coord } = world
      for (let cutMs = 1; cutMs < 30; cutMs += 3) {
        const held = waits ? await fleet.until(coord.semaphore('/x', 1).acquire()) : undefined
        const acquired = client.semaphore('/x', 1).acquire()
        if (held !== undefined) await fleet.advance(100).then(() => fleet.until(held.release()))
        await fleet.advance(cutMs)
        fleet.cut(remote)
        const lease = await fleet.until(acquired)
        await fleet.advance(1000)
        assert.deepEqual(await fleet.until(client.getEphemerals()), [lease.path])
        await fleet.until(lease.release())
      }
    })
})

describe('a member that restarts without its state', () => {
  const takes: Record<string, (caller: Client, signal?: AbortSignal) => Promise<Lock>> = {
    lease: (caller, signal) => caller.semaphore('/x', 1).acquire({ signal }),
    lock: (caller, signal) => caller.lock('/x', { signal }),
  }
  for (const [name, take] of Object.entries(takes))
    test(`grants a ${name} only after the old holder has lost it, and none to an aborted call`, async ({ fleet }) => {
      const holder = fleet.connect<unknown>(options)
      const held = await fleet.until(take(holder.client))
      fleet.isolate(holder)
      const coord = await restart(fleet)
      const abort = new AbortController()
      const aborted = assert.rejects(take(coord, abort.signal), { name: 'AbortError' })
      await fleet.advance(100)
      abort.abort()
      await fleet.until(aborted)
      const next = await fleet.until(take(coord))
      assert.deepEqual([held.held, await fleet.until(coord.getEphemerals())], [false, [next.path]])
    })
})
