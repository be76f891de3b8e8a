/** Recipes of a lost session or a closed client reject their calls instead of waiting indefinitely. */

import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import * as recipes from '../../../lib/recipes/index.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { entityOptions } from '../../support/public-calls.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { createTestEnsemble } from '../modes/mode.ts'

describe('a recipe whose session is lost', () => {
  it('rejects both pending and later calls', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, sessionTimeoutMs: 4000 })
    const [a, b, c] = ensemble.coords
    const session = await ensemble.until(a.openSession())
    const registration = await ensemble.until(recipes.services(session).register('own', { address: 'here', port: 1 }))
    const membership = await ensemble.until(recipes.group(session, '/crew').join())
    const view = await ensemble.until(recipes.services(session).watch('nobody'))
    const picking = rejectsWith('COORD_SESSION_EXPIRED', view.pick())
    ensemble.partition([a], [b, c])
    await ensemble.advance(1000)
    // This update is in flight when the session is lost.
    const updating = rejectsWith('COORD_CONNECTION_LOSS', registration.update({ port: 2 }))
    await ensemble.advance(10_000)
    assert.equal(session.state, 'lost')
    await ensemble.until(Promise.all([picking, updating]))
    const late: Promise<unknown>[] = [
      registration.update({ port: 3 }),
      registration.drain(),
      membership.update(undefined),
      view.pick(),
      recipes.services(session).register('other', { address: 'here', port: 1 }),
      recipes.services(session).watch('other'),
      recipes.group(session, '/crew').join(),
      recipes.cache(session, '/value'),
      recipes.entities(session, '/rooms', entityOptions),
      recipes.workers(session, '/jobs').work(() => {}),
    ]
    await ensemble.until(Promise.all(late.map((call) => rejectsWith('COORD_SESSION_EXPIRED', call))))
  })
})

describe('a recipe whose client has been closed', () => {
  it('creates no nodes, even if the underlying shared session is still open', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const orders = a.namespace('/orders')
    const [group, services, jobs] = [orders.group('/crew'), orders.services, orders.workers('/jobs')]
    await orders.close()
    const late: Promise<unknown>[] = [
      group.join(),
      group.watch(),
      services.register('api', { address: 'here', port: 1 }),
      services.watch('api'),
      jobs.work(() => {}),
    ]
    await ensemble.until(Promise.all(late.map((call) => rejectsWith('COORD_CLOSED', call))))
    await ensemble.advance(1000)
    assert.equal(await a.exists('/orders'), undefined)
    assert.deepEqual(await a.getEphemerals(), [])
  })

  it('emits no warnings about failed reads', async () => {
    const warnings = await warningsDuring(async () => {
      await using ensemble = await createTestEnsemble({ size: 3, networkDelayMs: { min: 1, max: 3 } })
      const [a, b] = ensemble.coords
      await ensemble.until(a.create('/orders/value', undefined, { parents: true }))
      await ensemble.until(b.namespace('/orders').cache('/value'))
      // Closing the session is also a log entry, so these changes can arrive while the client is closing.
      const changing = (async (): Promise<void> => {
        for (let i = 0; i < 5; i += 1) await a.setData('/orders/value', new Uint8Array(i))
      })()
      await ensemble.advance(5)
      await ensemble.until(Promise.all([changing, b.close()]))
      await ensemble.advance(1000)
    })
    assert.deepEqual(warnings, [])
  })
})

describe('a long-lived abort signal', () => {
  it('has no listeners left after the calls have finished', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const { signal } = new AbortController()
    const held = await a.lock('/l', { signal, timeoutMs: 1000 })
    const late = rejectsWith('COORD_TIMEOUT', a.lock('/l', { signal, timeoutMs: 10 }))
    await ensemble.until(late)
    await held.release()
    await (await a.semaphore('/s', 1).acquire({ signal, timeoutMs: 1000 })).release()
    const barrier = a.doubleBarrier('/d', 1)
    await ensemble.until(barrier.enter({ signal }))
    await ensemble.until(barrier.leave({ signal }))
    await a.counter('/c').add(1, { signal })
    await a.names('/n').ids().next({ signal })
    await a.queue('/q').put(new Uint8Array(1), { signal })
    await (await a.queue('/q').take({ signal })).done()
    await (await a.group('/crew').join(undefined, { signal })).close()
    const watch = a.watch('/', { signal })
    await watch.next()
    await watch.close()
    assert.equal(getEventListeners(signal, 'abort').length, 0)
  })
})

describe('a rejected update to a service registration', () => {
  it('is not applied later when the instance re-registers after session expiry', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const registration = await a.services.register('api', { address: 'here', port: 1 })
    const view = await a.services.watch('api')
    const ports = (): readonly number[] => view.instances.map(({ port }) => port)
    const meta = { text: 'x'.repeat(2_000_000) }
    await ensemble.until(rejectsWith('COORD_TOO_LARGE', registration.update({ port: 2, meta })))
    await a.setQuota('/services', { hardBytes: 200 })
    const large = { text: 'x'.repeat(300) }
    await ensemble.until(rejectsWith('COORD_QUOTA_EXCEEDED', registration.update({ port: 2, meta: large })))
    await a.deleteQuota('/services')
    await ensemble.advance(5000)
    assert.deepEqual(ports(), [1])
    ensemble.expireSession(a)
    await ensemble.advance(5000)
    assert.deepEqual(ports(), [1])
    await ensemble.until(registration.update({ port: 3 }))
    await ensemble.advance(10)
    assert.deepEqual(ports(), [3])
    assert.equal(view.instances[0]?.meta, undefined)
  })
})
