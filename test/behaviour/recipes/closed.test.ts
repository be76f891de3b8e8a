/**
 * Calls on a closed client reject instead of throwing, so a late request cannot crash the process with an uncaught
 * exception.
 */

import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { entityOptions } from '../../support/public-calls.ts'
import { uncaughtDuring } from '../../support/uncaught.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const calls: Readonly<Record<string, (coord: Coord<unknown>) => Promise<unknown>>> = {
  create: (coord) => coord.create('/a'),
  getData: (coord) => coord.getData('/a'),
  setData: (coord) => coord.setData('/a', 1),
  multi: (coord) => coord.multi([{ type: 'delete', path: '/a' }]),
  transaction: (coord) => coord.transaction().delete('/a').commit(),
  'a namespace': (coord) => coord.namespace('/a').getData('/b'),
  openSession: (coord) => coord.openSession(),
  lock: (coord) => coord.lock('/a'),
  withLock: (coord) => coord.withLock('/a', () => {}),
  lockAll: (coord) => coord.lockAll(['/a']),
  lockStatus: (coord) => coord.lockStatus('/a'),
  semaphore: (coord) => coord.semaphore('/a', 1).acquire(),
  tryAcquire: (coord) => coord.semaphore('/a', 1).tryAcquire(),
  runOnce: (coord) => coord.runOnce('a', () => {}),
  claim: (coord) => coord.claim('a'),
  put: (coord) => coord.queue('/a').put(1),
  take: (coord) => coord.queue('/a').take(),
  tryTake: (coord) => coord.priorityQueue('/a').tryTake(),
  'synchronous put': (coord) => coord.synchronousQueue('/a').put(1),
  'barrier.wait': (coord) => coord.barrier('/a').wait(),
  'doubleBarrier.enter': (coord) => coord.doubleBarrier('/a', 2).enter(),
  'counter.add': (coord) => coord.counter('/a').add(),
  'counter.get': (coord) => coord.counter('/a').get(),
  cache: (coord) => coord.cache('/a'),
  treeCache: (coord) => coord.treeCache('/a'),
  'names.bind': (coord) => coord.names('/a').bind('a', 'b'),
  'names.ids': (coord) => coord.names('/a').ids().next(),
  register: (coord) => coord.services.register('a', { url: 'http://a:1' }),
  'services.watch': (coord) => coord.services.watch('a'),
  'group.join': (coord) => coord.group('/a').join(),
  'group.watch': (coord) => coord.group('/a').watch(),
  'workers.submit': (coord) => coord.workers('/a').submit(1),
  'workers.work': (coord) => coord.workers('/a').work(() => {}),
  entities: (coord) => coord.entities('/a', entityOptions),
  'jobs.submit': (coord) => coord.jobs('a').submit(1),
  'jobs.work': (coord) => coord.jobs('a').work(() => {}),
  publish: (coord) => coord.topic('/a').publish(1),
  subscribe: (coord) => coord.topic('/a').subscribe(() => {}),
  'keyValue.get': (coord) => coord.keyValue('a').get('a'),
  'keyValue.set': (coord) => coord.keyValue('a').set('a', 1),
  'keyValue.keys': (coord) => coord.keyValue('a').keys(),
  'rateLimit.tryTake': (coord) => coord.rateLimit('a', { limit: 1, perMs: 1000 }).tryTake('a'),
}

describe('a recipe call on a closed client', () => {
  it('rejects with COORD_CLOSED and never throws synchronously', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [a] = ensemble.coords
    await ensemble.until(a.close())
    for (const [name, call] of Object.entries(calls)) {
      let promise: Promise<unknown> | undefined
      assert.doesNotThrow(() => {
        promise = call(a)
      }, name)
      await assert.rejects(ensemble.until(promise as Promise<unknown>), { code: 'COORD_CLOSED' }, name)
    }
  })

  it('causes no unhandled rejection if the call started just before close() and is not awaited', async () => {
    const lasting = ['workers.work', 'jobs.work', 'register', 'group.join', 'subscribe']
    const caught = await uncaughtDuring(1, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
      const [a] = ensemble.coords
      for (const name of lasting) void calls[name]?.(a)
      // Other errors must still surface.
      void a.jobs('a').work('no function' as never)
      await ensemble.until(a.close())
      await new Promise((resolve) => setImmediate(resolve))
    })
    assert.deepEqual(
      caught.map((error) => (error as Error).name),
      ['TypeError'],
    )
  })
})

describe('alternative argument forms', () => {
  it('elect() accepts a callback in place of the options, as singleton() does', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const paths: string[] = []
    a.elect('/leader', ({ path }) => void paths.push(path))
    await ensemble.advance(10)
    assert.match(String(paths), /^\/leader\//)
  })

  it('services.register() derives the address and port from a URL', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const view = await ensemble.until(a.services.watch('api'))
    const registration = await ensemble.until(a.services.register('api', { url: 'https://[::1]/api', weight: 2 }))
    await ensemble.advance(10)
    const described = () => view.instances.map(({ url, address, port, weight }) => ({ url, address, port, weight }))
    assert.deepEqual(described(), [{ url: 'https://[::1]/api', address: '::1', port: 443, weight: 2 }])
    await ensemble.until(registration.update({ port: 8080 }))
    await ensemble.advance(10)
    assert.deepEqual(described(), [{ url: undefined, address: '::1', port: 8080, weight: 2 }])
    for (const url of ['nowhere', 'file:///a', 'tcp://host', 5 as never])
      await assert.rejects(a.services.register('api', { url }), /url must have a host and a port/)
  })
})
