/**
 * Environment variables and forms supply numbers as strings. Errors must quote them, because "not 2" would suggest that
 * the number 2 is invalid.
 */

import assert from 'node:assert/strict'
import type { Coord } from 'embedded-coord'
import { joinEnsemble, memberFromEnvironment } from 'embedded-coord'
import { createTestEnsemble } from 'embedded-coord/testing'
import { entityOptions } from '../../support/public-calls.ts'

const two = '2' as unknown as number

const calls: Readonly<Record<string, (coord: Coord<unknown>) => unknown>> = {
  'joinEnsemble sessionTimeoutMs': () => joinEnsemble({ sessionTimeoutMs: two }),
  'joinEnsemble voters': () => joinEnsemble({ voters: two }),
  'joinEnsemble dns port': () =>
    joinEnsemble({ listen: { port: 0 }, storage: 'memory', peers: { dns: 'orders', port: two } }),
  'memberFromEnvironment port': () => memberFromEnvironment({ port: two }),
  'setData version': (coord) => coord.setData('/a', 1, { version: two }),
  'delete version': (coord) => coord.delete('/a', { version: two }),
  'create ttlMs': (coord) => coord.create('/a', 1, { mode: 'persistent-ttl', ttlMs: two }),
  'getChildren limit': (coord) => coord.getChildren('/', { limit: two }),
  'openSession timeoutMs': (coord) => coord.openSession({ timeoutMs: two }),
  'counter.add': (coord) => coord.counter('/count').add(two),
  'lock timeoutMs': (coord) => coord.lock('/lock', { timeoutMs: two }),
  'semaphore permits': (coord) => coord.semaphore('/seats', two),
  'doubleBarrier count': (coord) => coord.doubleBarrier('/gate', two),
  'priorityQueue.put priority': (coord) => coord.priorityQueue('/q').put(1, { priority: two }),
  'queue.put delayMs': (coord) => coord.queue('/q').put(1, { delayMs: two }),
  'keyValue.add amount': (coord) => coord.keyValue('codes').add('k', two),
  'keyValue.set ttlMs': (coord) => coord.keyValue('codes').set('k', 1, { ttlMs: two }),
  'rateLimit limit': (coord) => coord.rateLimit('logins', { limit: two, perMs: 1000 }),
  'rateLimit perMs': (coord) => coord.rateLimit('logins', { limit: 1, perMs: two }),
  'schedule everyMs': (coord) => coord.schedule('report', { everyMs: two }, () => {}),
  'services.register port': (coord) => coord.services.register('api', { address: 'a', port: two }),
  'jobs.submit delayMs': (coord) => coord.jobs('mails').submit(1, { delayMs: two }),
  'jobs.submit priority': (coord) => coord.jobs('mails').submit(1, { priority: two }),
  'jobs.work capacity': (coord) => coord.jobs('mails').work(() => {}, { capacity: two }),
  'jobs.work attempts': (coord) => coord.jobs('mails').work(() => {}, { attempts: two }),
  'workers attempts': (coord) => coord.workers('/w', { attempts: two }),
  'entities idleMs': (coord) => coord.entities('/e', { ...entityOptions, idleMs: two }),
  'setQuota count': (coord) => coord.setQuota('/a', { count: two }),
  'claim keptMs': (coord) => coord.claim('key', { keptMs: two }),
  'close timeoutMs': (coord) => coord.close({ timeoutMs: two }),
}

describe('a numeric argument passed as a string', () => {
  it('is rejected with an error message that shows the value in quotes', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const wrong: string[] = []
    for (const [name, call] of Object.entries(calls)) {
      const message = await (async () => call(ensemble.coords[0]))().then(
        () => 'accepted',
        ({ message: text }: Error) => text,
      )
      if (!message.includes('"2"')) wrong.push(`${name}: ${message}`)
    }
    assert.deepEqual(wrong, [])
  })
})
