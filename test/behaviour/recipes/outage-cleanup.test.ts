/** Calls that fail during an outage leave no background work and no nodes behind. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

type Call = (coord: Coord<unknown>, signal: AbortSignal) => Promise<unknown>

const calls: Record<string, Call> = {
  lock: (coord, signal) => coord.lock('/lock', { signal }),
  tryLock: (coord, signal) => coord.tryLock('/lock', { signal }),
  'semaphore.acquire': (coord, signal) => coord.semaphore('/semaphore', 1).acquire({ signal }),
  'synchronousQueue.put': (coord, signal) => coord.synchronousQueue('/queue').put(1, { signal }),
  'group.join': (coord, signal) => coord.group('/group').join(1, { signal }),
}

describe('calls during an outage @slow', () => {
  for (const [name, call] of Object.entries(calls))
    it(`an aborted ${name} causes no write when the quorum returns`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json' })
      const [a, b, c] = ensemble.coords
      ensemble.partition([a], [b, c])
      await ensemble.advance(30_000)
      const before = await ensemble.until(b.createWithStat('/before'))
      const controller = new AbortController()
      const failed = Promise.all(Array.from({ length: 50 }, () => assert.rejects(call(a, controller.signal))))
      await ensemble.advance(1000)
      controller.abort()
      await ensemble.until(failed)
      ensemble.heal()
      await ensemble.advance(30_000)
      const entries = (await ensemble.until(a.createWithStat('/after'))).stat.czxid - before.stat.czxid
      assert.ok(entries < 10n, `${entries} entries`)
    })

  it('waiting calls acquire a lock in call order', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b, c] = ensemble.coords
    ensemble.partition([a], [b, c])
    await ensemble.advance(30_000)
    const order: number[] = []
    for (let call = 0; call < 5; call++) {
      void a.withLock('/lock', () => order.push(call))
      await ensemble.advance(7000)
    }
    ensemble.heal()
    await ensemble.advance(30_000)
    assert.deepEqual(order, [0, 1, 2, 3, 4])
  })

  it('lockAll starts again if it lost one lock while it waited for another', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const last = await ensemble.until(coord.lock('/b'))
    const all = coord.lockAll(['/a', '/b'])
    await ensemble.advance(100)
    await ensemble.until(coord.delete('/a', { recursive: true }).then(() => last.release()))
    assert.equal((await ensemble.until(all)).held, true)
  })
})
