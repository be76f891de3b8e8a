/** Conditions, the order of a client's reads and writes, large values, and views of a key-value store. */
import assert from 'node:assert/strict'
import { type Client, type Coord, READ_ACL } from '../../../lib/index.ts'
import type { KeyValue } from '../../../lib/recipes/index.ts'
import { followerOf } from '../../support/coords.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const start = () => createTestEnsemble({ size: 3, valueEncoding: 'json', networkDelayMs: 1, sessionTimeoutMs: 60_000 })
type Ensemble = Awaited<ReturnType<typeof start>>
const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

function test(
  title: string,
  run: (store: KeyValue<unknown>, coord: Coord<unknown>, ensemble: Ensemble) => Promise<void>,
) {
  it(title, async () => {
    await using ensemble = await start()
    const coord = followerOf(ensemble.coords)
    await ensemble.until(run(coord.keyValue('codes'), coord, ensemble), 300_000)
  })
}

describe('a condition that is undefined', () => {
  test('is rejected as ifEquals', async (store) => {
    await store.set('k', '4711')
    await assert.rejects(store.delete('k', { ifEquals: undefined }), TypeError)
    await assert.rejects(store.set('k', 1, { ifEquals: undefined }), TypeError)
    await assert.rejects(store.delete('k', { ifValue: 1 } as never), /unknown option 'ifValue'.*ifEquals/)
    assert.equal(await store.get('k'), '4711')
  })

  const version = undefined as never
  const writes: Record<string, (client: Client<unknown>, path: string) => Promise<unknown>> = {
    setData: (client, path) => client.setData(path, 2, { version }),
    delete: (client, path) => client.delete(path, { version }),
    setAcl: (client, path) => client.setAcl(path, READ_ACL, { version }),
    multi: (client, path) => client.multi([{ type: 'setData', path, data: 2, version }]),
    'a transaction': (client, path) => client.transaction().delete(path, version).commit(),
    'a check': (client, path) => client.transaction().create('/other').check(path, version).commit(),
  }
  for (const [name, write] of Object.entries(writes))
    test(`is rejected as the version of ${name}, or means a missing node`, async (_, coord) => {
      await coord.create('/a', 1)
      const before = await coord.exists('/a')
      await assert.rejects(write(coord, '/a'), { name: 'TypeError', message: /version must not be undefined/ })
      await assert.rejects(write(coord, '/missing'), { code: 'COORD_NO_NODE', path: '/missing' })
      assert.deepEqual([await coord.exists('/a'), await coord.exists('/other')], [before, undefined])
    })

  test('is rejected as ifHeld, which is the term of a candidate that does not lead', async (_, coord) => {
    const write = coord.multi([{ type: 'create', path: '/a' }], { ifHeld: undefined as never })
    await assert.rejects(write, { name: 'TypeError', message: /ifHeld must not be undefined/ })
    assert.equal(await coord.exists('/a'), undefined)
  })

  test('is rejected in step.write, unless the operation is a create', async (_, coord) => {
    const jobs = coord.jobs<'create' | 'setData'>('orders')
    const worker = await jobs.work(
      (type, run) => run.step('save', (step) => step.write({ type, path: '/a', data: type, version } as never)),
      { attempts: 1 },
    )
    worker.on('failed', () => {})
    await (await jobs.submit('create')).result()
    await assert.rejects((await jobs.submit('setData')).result(), /version must not be undefined/)
    assert.equal((await coord.getData('/a')).data, 'create')
  })
})

describe('a key-value store', () => {
  test("keeps a key's expiry with keepTtl, and applies ttlMs only to a new key", async (store, _, ensemble) => {
    await Promise.all([store.set('old', 1, { ttlMs: 1_000 }), store.set('permanent', 1)])
    await ensemble.sleep(600)
    assert.equal(await store.set('old', 2, { keepTtl: true, ifEquals: 1 }), true)
    for (const key of ['permanent', 'new']) await store.set(key, 2, { keepTtl: true, ttlMs: 100 })
    assert.deepEqual([await store.get('old'), await store.get('new')], [2, 2])
    await ensemble.sleep(600)
    assert.deepEqual(await store.keys(), ['permanent'])
  })

  for (const length of [1, 20_000])
    test(`answers alternating reads and writes of a key in order and in batches (${length} bytes) @slow`, async (store, _, ensemble) => {
      const values = range(100).map((index) => `${index}`.padEnd(length))
      const began = ensemble.now
      const calls = values.map((value) => [store.get('k'), store.set('k', value), store.get('k'), store.delete('k')])
      assert.deepEqual(
        await Promise.all(calls.flat()),
        values.flatMap((value) => [undefined, true, value, value]),
      )
      assert.ok(ensemble.now - began < 100, `${ensemble.now - began} virtual ms`)
    })

  test('does not let clear() overtake a read', async (store) => {
    const [, value] = await Promise.all([store.set('k', 1), store.get('k'), store.clear()])
    assert.equal(value, 1)
  })

  for (const length of [2_000, 20_000])
    test(`deletes values of ${length} bytes in about as many writes as storing them takes @slow`, async (store, _, ensemble) => {
      const values = range(200).map((index) => `${index}`.padEnd(length))
      await store.set('first', 1)
      const began = ensemble.now
      await Promise.all(values.map((value, index) => store.set(`${index}`, value)))
      const stored = ensemble.now
      assert.deepEqual(await Promise.all(values.map((_value, index) => store.delete(`${index}`))), values)
      assert.ok(ensemble.now - stored <= 3 * (stored - began), `${ensemble.now - stored}, ${stored - began} virtual ms`)
    })

  test('returns each large value once while another process overwrites and deletes the keys @slow', async (store, coord, ensemble) => {
    const other = (ensemble.coords.find((candidate) => candidate !== coord) as Coord<unknown>).keyValue('codes')
    const deleted: unknown[] = []
    const churn = async (own: KeyValue<unknown>, name: string): Promise<void> => {
      for (const round of range(30)) {
        await own.set('k', `${name}${round}`.padEnd(20_000))
        const [value] = await Promise.all([own.delete('k'), own.set('k', `${name}${round}+`.padEnd(20_000))])
        if (value !== undefined) deleted.push(value)
      }
    }
    await Promise.all([churn(store, 'a'), churn(other, 'b')])
    assert.ok(deleted.length >= 30)
    assert.equal(new Set(deleted).size, deleted.length)
    assert.match(String(await store.get('k')), /^[ab]29\+/)
  })

  test("updates the client's views before a write resolves", async (store, coord) => {
    await store.set('k', 0)
    const view = await coord.treeCache('/key-value/codes')
    const writes: [() => Promise<unknown>, unknown][] = [
      [() => store.set('k', 1), 1],
      [() => store.add('k'), 2],
      [() => store.delete('k'), undefined],
      [() => store.set('k', 3), 3],
      [() => store.clear(), undefined],
      [() => coord.topic('/key-value/codes/k').publish(1), undefined],
    ]
    for (const [write, expected] of writes) {
      await write()
      assert.deepEqual([view.get('k'), view.stale], [expected, false])
    }
    assert.equal(view.get('k/message'), 1)
  })
})

describe('a test ensemble', () => {
  test('keeps serving after its wall clocks jump by a fraction of a millisecond', async (store, _, ensemble) => {
    for (const coord of ensemble.coords) ensemble.jumpWallClock(coord, 500.5)
    assert.equal(await store.set('k', 1), true)
  })
})
