/** Wait queues with interleaved waiters from several processes, and with calls that are aborted at arbitrary points. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import type { Lock } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'

describe('the lock wait queue', () => {
  it('stays FIFO when waiters from different processes are interleaved', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b, c] = ensemble.coords
    const locks = [await ensemble.until(c.lock('/l'))]
    for (const coord of [a, b, a, b]) {
      void coord.lock('/l').then((lock) => locks.push(lock))
      await ensemble.advance(50)
    }
    for (let next = 0; next < 5; next += 1) {
      await ensemble.advance(50)
      assert.deepEqual([locks.length, locks.filter(({ held }) => held).length], [next + 1, 1])
      await ensemble.until(locks[next]?.release() as Promise<void>)
    }
  })
})

describe('the last lease of a semaphore', () => {
  it('is granted to at most one of several concurrent callers', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, networkDelayMs: { min: 5, max: 5 } })
    const taken = await ensemble.until(
      Promise.all(ensemble.coords.map((coord) => coord.semaphore('/s', 1).tryAcquire())),
    )
    assert.ok(taken.filter((lease) => lease?.held === true).length <= 1)
  })
})

const takes: Readonly<Record<string, (coord: Coord, path: string, signal: AbortSignal) => Promise<Lock | undefined>>> =
  {
    lock: (coord, path, signal) => coord.lock(path, { signal }),
    tryLock: (coord, path, signal) => coord.tryLock(path, { signal }),
    'semaphore.acquire': (coord, path, signal) => coord.semaphore(path, 1).acquire({ signal }),
    'semaphore.tryAcquire': (coord, path, signal) => coord.semaphore(path, 1).tryAcquire({ signal }),
  }

describe('an acquisition that is aborted at any point', () => {
  for (const [name, take] of Object.entries(takes))
    it(`leaves no node behind that would block other callers: ${name} @slow`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, networkDelayMs: { min: 5, max: 5 } })
      const coord = ensemble.coords.find(({ member }) => member.role !== 'leader') as Coord
      let given = 0
      let ms = 0
      // Increase the delay until calls complete before they are aborted.
      for (; given < 2; ms += 2) {
        const abort = new AbortController()
        const taking = take(coord, `/at-${ms}`, abort.signal).catch((error: Error) => {
          assert.equal(error.name, 'AbortError')
        })
        await ensemble.advance(ms)
        abort.abort()
        const held = await ensemble.until(taking)
        if (held !== undefined) given += 1
        await ensemble.until(Promise.resolve(held?.release()))
        await ensemble.advance(200)
        assert.deepEqual(await ensemble.until(coord.getEphemerals()), [], `aborted after ${ms} ms`)
      }
      assert.ok(ms > 10, `${ms} ms`)
    })
})

describe('an attempt right after an aborted acquisition @slow', () => {
  for (const [aborted, attempt] of [
    ['lock', 'tryLock'],
    ['semaphore.acquire', 'semaphore.tryAcquire'],
    ['semaphore.tryAcquire', 'semaphore.tryAcquire'],
  ] as const)
    it(`finds the lock free: ${attempt} after ${aborted}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, networkDelayMs: { min: 5, max: 5 } })
      const coord = ensemble.coords.find(({ member }) => member.role !== 'leader') as Coord
      for (let ms = 0; ms < 120; ms += 8) {
        const [path, abort] = [`/at-${ms}`, new AbortController()]
        const taking = takes[aborted]?.(coord, path, abort.signal).catch(() => undefined)
        await ensemble.advance(ms)
        abort.abort()
        const held = taking?.then((lock) => lock ?? takes[attempt]?.(coord, path, new AbortController().signal))
        assert.ok((await ensemble.until(Promise.resolve(held)))?.held, `aborted after ${ms} ms`)
      }
    })
})
