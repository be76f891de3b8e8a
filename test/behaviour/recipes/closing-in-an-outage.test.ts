/** What remains to be true when closing stops waiting for a quorum. `bounded-calls.test.ts` checks that it stops. */
import assert from 'node:assert/strict'
import { type Client, setWarningHandler } from '../../../lib/index.ts'
import type { TestEnsemble } from '../../../lib/testing/index.ts'
import { advanceUntil } from '../../support/until.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { observed } from './fixture.ts'

const test = testWith(() => createTestEnsemble({ size: 3, valueEncoding: 'json', sessionTimeoutMs: 600_000 }))

async function isolate(ensemble: TestEnsemble<3>): Promise<void> {
  const [a, b, c] = ensemble.coords
  ensemble.partition([a], [b, c])
  await ensemble.advance(15_000)
}

const starts: Record<string, (client: Client, callback: () => Promise<void>) => Promise<{ close(): Promise<void> }>> = {
  'an election': async (client, callback) => client.singleton('one', callback),
  'a schedule': async (client, callback) => client.schedule('one', { everyMs: 1000 }, callback),
  'a namespace': async (client, callback) => {
    const namespace = client.namespace('/orders')
    namespace.singleton('one', callback)
    return namespace
  },
  'a worker': async (client, callback) => {
    await client.jobs('mails').submit(1)
    return client.jobs('mails').work(callback)
  },
}

describe('closing without a quorum @slow', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  test('removes the nodes of a closed namespace once the quorum returns', async (ensemble) => {
    const [a, b] = ensemble.coords
    const orders = a.namespace('/orders')
    await orders.lock('/lock')
    await orders.services.register('api', { url: 'http://10.0.0.5' })
    await orders.group('/crew').join()
    await orders.jobs('mails').work(() => {})
    await orders.queue('/items').put(1)
    await orders.queue('/items').take()
    orders.singleton('one', () => {})
    await ensemble.advance(100)
    await isolate(ensemble)
    await ensemble.until(orders.close(), 3000)
    assert.equal(await ensemble.until(b.tryLock('/orders/lock')), undefined)
    await ensemble.advance(30_000)
    ensemble.heal()
    await ensemble.advance(10_000)
    assert.deepEqual(await a.getEphemerals(), [])
  })

  it('lets tryLock take a lock that the client has released during the outage', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, sessionTimeoutMs: 600_000, requestTimeoutMs: 500 })
    const [a] = ensemble.coords
    // With this timeout, the quorum usually returns while the delete is backing off.
    for (const outageMs of [10_000, 11_200]) {
      const lock = await ensemble.until(a.tryLock('/lock'))
      assert.ok(lock !== undefined)
      await isolate(ensemble)
      await ensemble.until(lock.release(), 100)
      await ensemble.advance(outageMs)
      ensemble.heal()
      await ensemble.until(a.ready())
    }
    assert.equal((await ensemble.until(a.tryLock('/lock')))?.held, true)
  })

  test('waits for a release again once the quorum has returned', async (ensemble) => {
    const [a, b, c] = ensemble.coords
    const lock = await a.lock('/lock')
    await isolate(ensemble)
    ensemble.heal()
    await ensemble.until(a.ready())
    for (const other of [b, c]) ensemble.delay(a, other, 300)
    await ensemble.until(lock.release())
    assert.equal((await ensemble.until(b.tryLock('/lock')))?.held, true)
  })

  for (const [name, start] of Object.entries(starts))
    test(`waits for the running function of ${name}`, async (ensemble) => {
      let finish: (() => void) | undefined
      const handle = await start(ensemble.coords[0], () => new Promise((resolve) => (finish = resolve)))
      await advanceUntil(ensemble, () => finish !== undefined, 'the function runs')
      await isolate(ensemble)
      const closed = observed(handle.close())
      await ensemble.advance(20_000)
      assert.equal(closed.isDone, false)
      finish?.()
      await ensemble.until(closed, 200)
    })
})
