/** Mistakes that would silently give a wrong result. Each is a `TypeError`, and changes nothing. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { testWith } from '../../support/with-fixture.ts'

const test = testWith(() => createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' }), 'coords')
const nothing = (): void => {}

describe('a method without options', () => {
  test('rejects options, but not the argument of a signal handler', async (ensemble, [coord]) => {
    const limit = coord.rateLimit('api', { limit: 1, perMs: 1000 })
    const lock = await coord.lock('/lock')
    const calls: [handle: object, method: string, ...leading: unknown[]][] = [
      [await coord.jobs('a').work(nothing), 'close'],
      [coord.schedule('report', { everyMs: 60_000 }, nothing), 'close'],
      [await coord.services.register('api', { address: '127.0.0.1', port: 1 }), 'close'],
      [await coord.services.watch('api'), 'close'],
      [await coord.topic('/news').subscribe(nothing), 'close'],
      [coord.watch('/'), 'close'],
      [await coord.lockAll(['/a', '/b']), 'release'],
      [limit, 'giveBack', 'ann'],
      [limit, 'reset', 'ann'],
      [limit, 'status', 'ann'],
      [lock, 'release'],
    ]
    for (const [handle, method, ...leading] of calls) {
      const call = (last: unknown): Promise<unknown> =>
        Reflect.apply(Reflect.get(handle, method), handle, [...leading, last])
      const message = new RegExp(`\\.${method}\\(\\) takes no options: `)
      await assert.rejects(call({ timeoutMs: 1 }), { name: 'TypeError', message })
      assert.equal(lock.held, true)
      for (const harmless of ['SIGTERM', {}]) await ensemble.until(call(harmless))
    }
    assert.equal(lock.held, false)
  })
})

describe('a schedule', () => {
  test('rejects a cron expression that matches no date, but not one whose year is over', async (_, [coord]) => {
    const error = { name: 'TypeError', message: /"0 0 30 2 \*" matches no date/ }
    assert.throws(() => coord.schedule('report', '0 0 30 2 *', nothing), error)
    assert.throws(() => coord.jobs('reports').schedule('daily', '0 0 30 2 *', 1, { timeZone: 'UTC' }), error)
    coord.schedule('report', '0 0 29 2 *', nothing)
    coord.schedule('launch', '0 0 0 1 1 * 2020', nothing)
  })

  test('rejects the name of an open schedule of its client, even in a later session', async (ensemble, [coord]) => {
    const runs: unknown[] = []
    const start = () => coord.schedule('report', { everyMs: 1000 }, (firing) => runs.push(firing))
    const error = { name: 'TypeError', message: /already has a schedule at \/schedule\/report:/ }
    const first = start()
    ensemble.expireSession(coord)
    await ensemble.advance(5000)
    assert.throws(start, error)
    coord.namespace('/other').schedule('report', { everyMs: 1000 }, nothing)
    await ensemble.until(first.close())
    start()
    await ensemble.until(first.close())
    assert.throws(start, error)
    runs.length = 0
    await ensemble.advance(3000)
    assert.ok(runs.length >= 2)
  })
})
