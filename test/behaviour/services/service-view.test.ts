import assert from 'node:assert/strict'
import type { ServiceInstance, WatchServiceOptions } from '../../../lib/recipes/index.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'
import { testWith } from '../../support/with-fixture.ts'

const test = testWith(() => createTestEnsemble({ size: 1 }))
const portsOf = (instances: readonly ServiceInstance[]): string =>
  instances
    .map(({ port }) => port)
    .sort((a, b) => a - b)
    .join('')

async function twoInstances({ coords: [coord] }: TestEnsemble<1>, options?: WatchServiceOptions) {
  const one = await coord.services.register('api', { address: 'a', port: 1 })
  const two = await coord.services.register('api', { address: 'a', port: 2 })
  const view = await coord.services.watch('api', options)
  const changes: string[] = []
  view.on('change', (available) => {
    assert.deepEqual(available, view.available)
    changes.push(portsOf(available))
  })
  return { one, two, view, changes }
}

describe('the available instances of a service', () => {
  test('follow drains, updates and removals, with one event for each', async (ensemble) => {
    const { one, two, view, changes } = await twoInstances(ensemble)
    await one.drain()
    await one.drain()
    await two.update({ port: 3 })
    await one.resume()
    await two.close()
    await one.close()
    assert.deepEqual(changes, ['2', '3', '13', '1', ''])
    assert.deepEqual(view.available, [])
  })

  test('follow reports and their expiry', async (ensemble) => {
    const { one, two, view, changes } = await twoInstances(ensemble, { reportedMs: 1000 })
    view.report(one)
    await ensemble.advance(500)
    view.report(one)
    await ensemble.advance(900)
    assert.deepEqual(changes, ['2'])
    view.report(two)
    await ensemble.advance(200)
    assert.deepEqual(changes, ['2', '12', '1'])
    await ensemble.advance(900)
    assert.deepEqual(changes, ['2', '12', '1', '12'])
    view.report(one)
    await view.close()
    await ensemble.advance(2000)
    assert.equal(changes.length, 5)
  })

  test('are those that pick returns, whatever the caller does with the list', async (ensemble) => {
    const { one, two, view } = await twoInstances(ensemble, { strategy: 'weighted' })
    await one.update({ weight: 0 })
    assert.equal(portsOf(view.available), '2')
    ;(view.available as ServiceInstance[]).pop()
    assert.equal(view.pickNow()?.port, 2)
    await two.update({ weight: 0 })
    assert.equal(portsOf(view.available), '12')
  })

  test('are awaited by pick for at most timeoutMs', async (ensemble) => {
    const [coord] = ensemble.coords
    const view = await coord.services.watch('api')
    const began = ensemble.now
    const late = { code: 'COORD_TIMEOUT', message: /no instance of api was available within 300 ms/ }
    await assert.rejects(ensemble.until(view.pick({ timeoutMs: 300 })), late)
    assert.equal(Math.round(ensemble.now - began), 300)
    await assert.rejects(view.pick({ timeoutMs: -1 }), RangeError)
    const picked = view.pick({ timeoutMs: 300 })
    await coord.services.register('api', { address: 'a', port: 1 })
    assert.equal((await picked).port, 1)
    assert.equal((await view.pick({ timeoutMs: 0 })).port, 1)
  })
})
