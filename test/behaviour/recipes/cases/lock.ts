/** Test cases for locks and semaphores, shared by all stages. */
import assert from 'node:assert/strict'
import type { Client } from '../../../../lib/coord/client.ts'
import type { Lock } from '../../../../lib/recipes/index.ts'
import { rejectsWith } from '../../../integration/sockets/fixture.ts'
import { retryAfterStall, StallError } from '../../../support/stalls.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { observed, onCall } from '../fixture.ts'
import type { OpenStage } from '../stage.ts'
import { untilChildCount } from './conditions.ts'

/** Lists the children of a lock's node, or an empty list if the node does not exist. */
async function contenders(coord: Client, path: string): Promise<string[]> {
  await coord.sync()
  return (await coord.exists(path)) === undefined ? [] : (await coord.getChildren(path)).children
}

export function lockCases(open: OpenStage): void {
  const test = testWith(() => open({ size: 3 }), 'clients')

  describe('a distributed lock', () => {
    test('is granted to one holder at a time, in FIFO order', async (stage) => {
      const order: string[] = []
      let inside = 0
      const tasks = stage.clients.flatMap((coord, member) =>
        [0, 1, 2].map(async (task) => {
          await coord.withLock('/locks/l', async (held) => {
            inside += 1
            assert.equal(inside, 1)
            assert.ok(held.held)
            await coord.setData('/locks/l', new Uint8Array([member, task]))
            order.push(`${member}${task}`)
            inside -= 1
          })
        }),
      )
      await stage.until(Promise.all(tasks))
      assert.equal(order.length, 9)
      await stage.within(0, async () => assert.deepEqual(await contenders(stage.clients[0], '/locks/l'), []))
    })

    test("issues increasing fencing tokens, and rejects a former holder's fenced writes", async (stage, [a, b]) => {
      const first = await stage.until(a.lock('/l'))
      await stage.until(a.multi([{ type: 'create', path: '/done' }], { ifHeld: first }))
      const releasing = first.release()
      assert.equal(first.held, false, 'held must be false before another process can acquire it')
      await stage.until(releasing)
      const second = await stage.until(b.lock('/l'))
      assert.ok(second.token > first.token)
      assert.equal(first.held, false)
      assert.throws(() => first.assertHeld(), { code: 'COORD_LOCK_LOST' })
      await rejectsWith('COORD_LOCK_LOST', stage.until(a.multi([{ type: 'delete', path: '/done' }], { ifHeld: first })))
      await second.release()
    })

    test('has one holder on each of many new paths, and is lost if its node is deleted', async (stage, [a, b]) => {
      for (let order = 0; order < 6; order += 1) {
        const held = await stage.until(a.lock(`/orders/${order}`))
        if (order % 3 === 2) assert.equal(await stage.until(b.tryLock(`/orders/${order}`)), undefined)
        else await stage.until(b.withLock(`/users/${order}`, () => {}))
        assert.ok(held.held)
        await stage.until(b.delete(held.path))
        await stage.until(a.sync())
        await stage.within(0, async () => assert.equal(held.held, false))
      }
    })

    test('can be acquired with a timeout of 0 only if it is free', async (stage, [a, b]) => {
      const none = { timeoutMs: 0 }
      const ways: readonly ((client: Client) => Promise<Pick<Lock, 'held' | 'release'>>)[] = [
        (client) => client.lock('/l', none),
        (client) => client.lockAll(['/k', '/l'], none),
        (client) => client.semaphore('/s', 1).acquire(none),
      ]
      for (const take of ways) {
        const held = await stage.until(take(a))
        assert.ok(held.held)
        await stage.until(rejectsWith('COORD_TIMEOUT', take(b)))
        await stage.until(held.release())
      }
      await stage.within(1000, async () => assert.deepEqual(await contenders(a, '/l'), []))
    })

    test('wakes only one of many waiters when it is released', async (stage, [a, b]) => {
      // A woken waiter checks its own node and its predecessor.
      const reads = { getChildren: 0, exists: 0 }
      onCall(b.session.inBytes(undefined), 'getChildren', () => (reads.getChildren += 1))
      const watched = new Set<string>()
      onCall(b.session.inBytes(undefined), 'exists', (path: string, options?: { readonly watch?: unknown }) => {
        reads.exists += 1
        if (options?.watch !== undefined) watched.add(path)
      })
      await retryAfterStall(Number.POSITIVE_INFINITY, async () => {
        const held = await stage.until(a.lock('/l'))
        const acquired: Lock[] = []
        Object.assign(reads, { getChildren: 0, exists: 0 })
        watched.clear()
        // After 10 s, waiters also read the wait queue to detect a self-deadlock. A stalled machine can take that long.
        const deadlockCheckAt = stage.now + 10_000
        let stall: StallError | undefined
        const assertReads = (isExpected: boolean, rule: string): void => {
          if (!isExpected && !stage.isVirtual && stage.now >= deadlockCheckAt)
            stall ??= new StallError(`the deadlock check may have read too: ${rule}: ${JSON.stringify(reads)}`)
          else assert.ok(isExpected, `${rule}: ${JSON.stringify(reads)}`)
        }
        const count = stage.isVirtual ? 200 : 40
        const waiting = Array.from({ length: count }, async () => {
          const lock = await b.lock('/l')
          acquired.push(lock)
        })
        await stage.within(100, async () => {
          assert.equal((await contenders(a, '/l')).length, count + 1)
          assert.equal(watched.size, count, 'every waiter watches a different predecessor')
        })
        // A waiter whose create reply arrived after the listing also checks its own node.
        assertReads(reads.exists <= 2 * count, 'a waiter reads at most two nodes')
        if (stage.isVirtual) assert.equal(reads.getChildren, 1, 'concurrent waiters share one listing')
        Object.assign(reads, { getChildren: 0, exists: 0 })
        await stage.until(held.release())
        await stage.within(100, () => assert.equal(acquired.length, 1))
        await stage.quiet(100)
        assert.equal(acquired.length, 1)
        // The waiter checks at most its predecessor and its own node.
        assertReads(reads.exists <= 2, 'a release wakes one waiter')
        for (let next = 0; next < count; next += 1) {
          await stage.within(1, () => assert.ok(acquired[next] !== undefined, `waiter ${next} sleeps`))
          await stage.until((acquired[next] as Lock).release())
        }
        await stage.until(Promise.all(waiting))
        assertReads(reads.getChildren === 0, 'a release does not list the wait queue')
        await stage.within(0, async () => assert.deepEqual(await contenders(a, '/l'), []))
        if (stall !== undefined) throw stall
      })
    })

    test('keeps a waiter blocked until the holder releases it, even if all earlier waiters abort', async (stage, [
      a,
      b,
    ]) => {
      const held = await stage.until(a.lock('/l'))
      const givingUp = new AbortController()
      const impatient: Promise<unknown>[] = []
      for (let index = 0; index < 3; index += 1) {
        // Alternate between the two processes.
        const client = index === 1 ? a : b
        impatient.push(assert.rejects(client.lock('/l', { signal: givingUp.signal }), { code: 'ABORT_ERR' }))
        await stage.within(50, async () => assert.equal((await contenders(a, '/l')).length, index + 2))
      }
      const last = observed(b.lock('/l'))
      await stage.within(50, async () => assert.equal((await contenders(a, '/l')).length, 5))
      givingUp.abort()
      await stage.until(Promise.all(impatient))
      await stage.within(50, async () => assert.equal((await contenders(a, '/l')).length, 2))
      await stage.quiet(50)
      assert.equal(last.isDone, false, 'the first one still holds it')
      await stage.until(held.release())
      await stage.until((await stage.until(last)).release())
    })

    test('is shared among readers, which do not overtake a waiting writer', async (stage, [a, b, c]) => {
      const readers = [
        await stage.until(a.lock('/rw', { shared: true })),
        await stage.until(b.lock('/rw', { shared: true })),
      ]
      const writer = observed(c.lock('/rw'))
      await stage.within(10, async () => assert.equal((await contenders(a, '/rw')).length, 3))
      const late = observed(a.lock('/rw', { shared: true }))
      await stage.within(10, async () => assert.equal((await contenders(a, '/rw')).length, 4))
      await stage.quiet(100)
      assert.deepEqual([writer.isDone, late.isDone], [false, false])
      for (const reader of readers) await stage.until(reader.release())
      const lock = await stage.until(writer)
      await stage.quiet(100)
      assert.equal(late.isDone, false)
      await stage.until(lock.release())
      await stage.until((await stage.until(late)).release())
    })

    test('leaves no node behind when an acquisition times out or is aborted', async (stage, [a, b]) => {
      const held = await stage.until(a.lock('/l'))
      const late = b.lock('/l', { timeoutMs: 1000 })
      await stage.until(rejectsWith('COORD_TIMEOUT', late))
      const controller = new AbortController()
      const aborted = assert.rejects(b.lock('/l', { signal: controller.signal }), { code: 'ABORT_ERR' })
      await stage.quiet(10)
      controller.abort()
      await aborted
      assert.equal(await stage.until(b.tryLock('/l')), undefined)
      await stage.within(100, async () => assert.equal((await contenders(a, '/l')).length, 1))
      await stage.until(held.release())
      const tried = await stage.until(b.tryLock('/l'))
      assert.equal(tried?.held, true)
      await tried?.release()
    })

    it('notifies a partitioned holder that the lock is lost before the next waiter acquires it', async () => {
      await using stage = await open({ size: 3, sessionTimeoutMs: 4000 }, { expiringClient: 0 })
      const [a, b] = stage.clients
      const held = await stage.until(a.lock('/l'))
      let lostAt: number | undefined
      held.signal.addEventListener('abort', () => {
        lostAt = stage.now
      })
      let takenAt: number | undefined
      const next = b.lock('/l').then((lock) => {
        takenAt = stage.now
        return lock
      })
      stage.cutOff(a)
      await stage.within(20_000, () => assert.ok(takenAt !== undefined, 'the next one has it'))
      assert.ok(lostAt !== undefined && lostAt < (takenAt ?? 0), `lost at ${lostAt}, taken at ${takenAt}`)
      assert.equal(held.held, false)
      stage.heal()
      await stage.quiet(5000)
      await stage.until((await next).release())
      await stage.within(0, async () => assert.deepEqual(await contenders(b, '/l'), []))
    })

    it('reports `held` as false immediately after a long event-loop stall', async () => {
      await using stage = await open({ size: 3, sessionTimeoutMs: 4000 }, { expiringClient: 0 })
      const [a, b] = stage.clients
      const held = await stage.until(a.lock('/l'))
      const next = b.lock('/l')
      await stage.pause(a, 10_000)
      assert.equal(held.held, false)
      assert.ok(held.signal.aborted)
      assert.ok((await stage.until(next)).held)
    })

    test('reports `held` as false as soon as close() is called on its client', async (stage, [a, b]) => {
      const held = await stage.until(a.lock('/l'))
      const next = b.lock('/l')
      const closing = a.close()
      assert.equal(held.held, false)
      await stage.until(closing)
      assert.ok((await stage.until(next)).held)
    })

    test('supports all-or-nothing, deadlock-free acquisition of several locks with lockAll()', async (stage, [
      a,
      b,
    ]) => {
      const both = ['/x', '/y']
      const tasks = [a, b, a, b].map(async (coord, index) => {
        const locks = await coord.lockAll(index % 2 === 0 ? both : [...both].reverse())
        assert.ok(locks.held)
        await locks.release()
        assert.equal(locks.held, false)
      })
      await stage.until(Promise.all(tasks))
      const held = await stage.until(b.lock('/y'))
      await stage.until(rejectsWith('COORD_TIMEOUT', a.lockAll(both, { timeoutMs: 500 })))
      await stage.within(0, async () => assert.deepEqual(await contenders(a, '/x'), []))
      await held.release()
    })
  })

  describe('a semaphore', () => {
    test('grants at most the configured number of leases at a time', async (stage) => {
      const leases: Lock[] = []
      const tasks = Array.from({ length: 7 }, async (_, index) => {
        const lease = await stage.clients[index % 3]?.semaphore('/s', 3).acquire()
        if (lease !== undefined) leases.push(lease)
      })
      for (let given = 0; given < 4; given += 1) {
        await stage.within(100, () => assert.equal(leases.length, 3 + given))
        await stage.until(leases[given]?.release() as Promise<void>)
      }
      await stage.until(Promise.all(tasks))
      await stage.until(Promise.all(leases.map((lease) => lease.release())))
      await stage.within(0, async () => assert.deepEqual(await contenders(stage.clients[0], '/s/leases'), []))
      await stage.within(0, async () => assert.deepEqual(await contenders(stage.clients[0], '/s/line'), []))
    })

    test('can be resized', async (stage, [a, b]) => {
      const first = await stage.until(a.semaphore('/s', 1).acquire())
      assert.equal(await stage.until(b.semaphore('/s', 1).tryAcquire()), undefined)
      const second = b.semaphore('/s', 1).acquire()
      await untilChildCount(stage, a, '/s/line', 1)
      await stage.until(a.semaphore('/s', 1).resize(2))
      assert.ok((await stage.until(second)).held)
      assert.ok(first.held)
    })

    it('rejects an invalid number of permits', async () => {
      await using stage = await open({ size: 1 })
      for (const permits of [0, -1, 1.5, Number.NaN]) {
        assert.throws(() => stage.clients[0].semaphore('/s', permits), RangeError)
      }
    })
  })
}
