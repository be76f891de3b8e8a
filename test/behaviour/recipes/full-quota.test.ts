/** A hard quota never blocks the recipe call that would free space. Jobs and workers have their own tests. */
import assert from 'node:assert/strict'
import { promisify } from 'node:util'
import { sessionStore } from '../../../adapters/session-store/index.ts'
import type { Client } from '../../../lib/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'

/** Fills the namespace `app`, and returns the call that frees space in it. */
type Case = (app: Client<unknown>, sleep: (ms: number) => Promise<void>) => Promise<() => Promise<unknown>>

const values = [1, 2, 3]

function drained(kind: 'queue' | 'priorityQueue', call: 'take' | 'tryTake', delayMs = 0): Case {
  return async (app) => {
    const queue = app[kind]('/q')
    for (const value of values) await queue.put(value, { delayMs })
    return async () => {
      const items = await Promise.all(values.map(() => queue[call]()))
      assert.deepEqual(new Set(items.map((item) => item?.value)), new Set(values))
      for (const item of items) await item?.done()
    }
  }
}

const cases: Readonly<Record<string, Case>> = {
  'queue.take followed by item.done': drained('queue', 'take'),
  'queue.tryTake followed by item.done': drained('queue', 'tryTake'),
  'queue.take of items that are not due yet': drained('queue', 'take', 5000),
  'priorityQueue.take followed by item.done': drained('priorityQueue', 'take'),
  'queue.take of an item that another consumer releases later': async (app, sleep) => {
    const queue = app.queue('/q')
    await queue.put(1)
    const held = await queue.take()
    return async () => {
      const [item] = await Promise.all([queue.take(), sleep(3000).then(() => held.release())])
      await item.done()
    }
  },
  'queue.remove': async (app) => {
    const id = await app.queue('/q').put(1)
    return async () => assert.equal(await app.queue('/q').remove(id), true)
  },
  'synchronousQueue.take': async (app) => {
    const puts = values.map((value) => app.synchronousQueue('/q').put(value))
    return () => Promise.all([...puts, ...values.map(() => app.synchronousQueue('/q').take())])
  },
  'lock.release with a handover to the next waiter': async (app) => {
    const lock = await app.lock('/lock')
    const next = app.lock('/lock')
    return () => lock.release().then(async () => (await next).release())
  },
  'lockAll.release': async (app) => {
    const locks = await app.lockAll(['/a', '/b'])
    return () => locks.release()
  },
  'the release of a semaphore lease': async (app) => {
    const lease = await app.semaphore('/semaphore', 2).acquire()
    return () => lease.release()
  },
  'election.close': async (app) => {
    const election = app.elect('/election', () => {})
    return () => election.close()
  },
  'singleton.close': async (app) => {
    const singleton = app.singleton('one', () => {})
    return () => singleton.close()
  },
  'schedule.close': async (app) => {
    const schedule = app.schedule('nightly', '0 3 * * *', () => {})
    return () => schedule.close()
  },
  'barrier.remove': async (app) => {
    await app.barrier('/barrier').set()
    return () => app.barrier('/barrier').remove()
  },
  'doubleBarrier.leave': async (app) => {
    const participants = values.map(() => app.doubleBarrier('/barrier', values.length))
    await Promise.all(participants.map((participant) => participant.enter()))
    return () => Promise.all(participants.map((participant) => participant.leave()))
  },
  'the expiry of a key taken with claim()': async (app, sleep) => {
    await app.claim('key', { keptMs: 5000 })
    return () => sleep(6000)
  },
  'group membership.leave': async (app) => {
    const membership = await app.group('/group').join('data')
    return () => membership.leave()
  },
  'service registration.close': async (app) => {
    const registration = await app.services.register('api', { url: 'http://127.0.0.1:1' })
    return () => registration.close()
  },
  'names.unbind': async (app) => {
    await app.names('/names').bind('name', 'target')
    return () => app.names('/names').unbind('name')
  },
  'sessionStore.destroy': async (app) => {
    const store = sessionStore(app)
    await promisify((done: (error?: unknown) => void) => store.set('id', { user: 'ann@example.org' }, done))()
    return () => promisify(store.destroy.bind(store))('id')
  },
  'sessionStore.clear': async (app) => {
    const store = sessionStore(app)
    await promisify((done: (error?: unknown) => void) => store.set('id', { user: 'ann@example.org' }, done))()
    return () => promisify(store.clear.bind(store))()
  },
}

describe('a hard quota', () => {
  for (const [name, fill] of Object.entries(cases))
    it(`does not block ${name} when usage is at or above the limit`, async () => {
      for (const isLowered of [false, true]) {
        await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
        const [coord] = ensemble.coords
        await ensemble.until(coord.create('/app'))
        await ensemble.until(coord.setQuota('/app', { hardCount: 1000 }))
        const free = await ensemble.until(fill(coord.namespace('/app'), (ms) => ensemble.sleep(ms)))
        await ensemble.advance(1000)
        const used = async () => (await ensemble.until(coord.getQuota('/app')))?.used ?? assert.fail('no quota')
        const before = await used()
        const limits = isLowered ? { hardCount: 1, hardBytes: 0 } : { hardCount: before.count, hardBytes: before.bytes }
        await ensemble.until(coord.setQuota('/app', limits))
        await assert.rejects(ensemble.until(coord.create('/app/more')), { code: 'COORD_QUOTA_EXCEEDED' })
        await ensemble.until(free())
        const after = await used()
        assert.ok(after.count < before.count || after.bytes < before.bytes, JSON.stringify({ before, after }))
      }
    })

  it("does not block giveBack() or reset() on a rate limiter with an ACL, even if the quota leaves no room for the limiter's node", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    await ensemble.until(coord.create('/limits'))
    await ensemble.until(coord.setQuota('/limits', { hardCount: 1 }))
    const options = { limit: 2, perMs: 60_000 }
    await ensemble.until(coord.rateLimit('api', options).take('ann'))
    const limit = coord.rateLimit('api', { ...options, acl: [{ scheme: 'world', id: 'anyone', permissions: 'cdr' }] })
    await ensemble.until(limit.giveBack('ann'))
    await ensemble.until(limit.reset('ann'))
    assert.equal(await ensemble.until(coord.rateLimit('api', options).tryTake('bob')), true)
  })
})
