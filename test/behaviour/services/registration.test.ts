import assert from 'node:assert/strict'
import { setWarningHandler } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { codeOf } from '../../support/outcomes.ts'
import { testWith } from '../../support/with-fixture.ts'

const test = testWith(() => createTestEnsemble({ size: 3, valueEncoding: 'json', sessionTimeoutMs: 60_000 }))
const instance = { url: 'http://10.0.0.5:8080' }

describe('a registration @slow', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  test('drains for graceMs after its write, and for requestTimeoutMs without a quorum', async (ensemble) => {
    const [a, b, c] = ensemble.coords
    const registration = await a.services.register('api', instance)
    const view = await b.services.watch('api')
    const msOf = async (call: () => Promise<void>) => {
      const began = ensemble.now
      await ensemble.until(call())
      return Math.round(ensemble.now - began)
    }
    ensemble.partition([a], [b, c])
    const draining = msOf(() => registration.drain({ graceMs: 700 }))
    assert.equal(await draining, 10_000)
    assert.equal(await msOf(() => registration.drain({ graceMs: 700, timeoutMs: 50 })), 50)
    const drained = new Promise<number>((resolve) => view.once('change', () => resolve(ensemble.now)))
    ensemble.heal()
    await ensemble.until(registration.drain({ graceMs: 700 }))
    assert.equal(Math.round(ensemble.now - (await drained)), 700)
    const aborted = registration.drain({ graceMs: 700, signal: AbortSignal.abort() })
    await assert.rejects(aborted, { name: 'AbortError' })
    await assert.rejects(registration.drain({ graceMs: -1 }), RangeError)
  })

  test('writes the updates that have timed out once the quorum returns', async (ensemble) => {
    const [a, b, c] = ensemble.coords
    const registration = await a.services.register('api', instance)
    const membership = await a.group('/crew').join(1)
    ensemble.partition([a], [b, c])
    const options = { timeoutMs: 3000 }
    const calls = [
      registration.update({ weight: 2 }, options),
      registration.drain(options),
      membership.update(2, options),
    ]
    for (const call of await ensemble.until(Promise.allSettled(calls))) {
      assert.equal(call.status, 'rejected')
      assert.deepEqual([call.reason.code, call.reason.notApplied], ['COORD_TIMEOUT', false])
    }
    ensemble.heal()
    await ensemble.advance(5000)
    const [seen] = (await b.services.watch('api')).instances
    assert.deepEqual([seen?.weight, seen?.draining, membership.members[0]?.data], [2, true, 2])
  })

  test('drops a timed-out update that the ensemble then rejects, but keeps a drain', async (ensemble) => {
    const [a, b, c] = ensemble.coords
    const registration = await a.services.register('api', instance)
    await a.setQuota('/services', { hardBytes: 1000 })
    const view = await b.services.watch('api')
    ensemble.partition([a], [b, c])
    const calls = [
      registration.update({ meta: { text: 'x'.repeat(2000) } }, { timeoutMs: 100 }),
      registration.drain({ timeoutMs: 100 }),
    ]
    assert.deepEqual(await ensemble.until(Promise.all(calls.map(codeOf))), ['COORD_TIMEOUT', 'COORD_TIMEOUT'])
    await ensemble.advance(12_000)
    ensemble.heal()
    await ensemble.advance(5000)
    ensemble.expireSession(a)
    await ensemble.advance(5000)
    const { id } = registration
    const expected = { ...instance, id, address: '10.0.0.5', port: 8080, meta: undefined, weight: undefined }
    assert.deepEqual(view.instances, [{ ...expected, draining: true }])
    await ensemble.until(registration.resume())
  })

  test('still drains after an update with metadata that is not JSON', async ({ coords: [a] }) => {
    const registration = await a.services.register('api', instance)
    await assert.rejects(registration.update({ meta: { seen: new Set() } }), TypeError)
    await registration.drain()
    assert.equal((await a.services.watch('api')).instances[0]?.draining, true)
  })
})

describe('the service registry of a client', () => {
  it('is one object, so that a test can stub its methods', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    assert.equal(coord.services, coord.services)
    assert.notEqual(coord.namespace('/a').services, coord.services)
  })
})
