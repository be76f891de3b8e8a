/** `withLock` rejects if its lock was lost, unless its function has been notified and can decide the outcome itself. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mock } from 'node:test'
import type { Lock } from '../../../lib/recipes/index.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const test = testWith(() => createTestEnsemble({ size: 3 }), 'coords')
const lost = { code: 'COORD_LOCK_LOST', notApplied: false, message: /lost while it ran/ }

describe('the result of withLock', () => {
  test('is an error if the session was lost', async (ensemble, [a]) => {
    const call = a.withLock('/a', async () => {
      ensemble.pause(a, 15_000)
      await ensemble.sleep(16_000)
    })
    await assert.rejects(ensemble.until(call), lost)
  })

  test('is an error if the node was deleted, even if the function then releases the lock', async (ensemble, [a, b]) => {
    const call = a.withLock('/a', async (lock) => {
      await b.delete(lock.path)
      await ensemble.sleep(100)
      await lock.release()
    })
    await assert.rejects(ensemble.until(call), lost)
  })

  test('is an error if the function outlasts close()', async (ensemble, [a]) => {
    const call = a.withLock('/a', async () => {
      void a.close()
      await ensemble.sleep(1900)
    })
    await assert.rejects(ensemble.until(call), lost)
  })

  for (const how of ['signal', 'held'] as const)
    test(`is the function's value if it works until lock.${how} reports the loss`, async (ensemble, [a, b]) => {
      const terms: Lock[] = []
      const relay = async (lock: Lock): Promise<void> => {
        terms.push(lock)
        if (how === 'signal') await once(lock.signal, 'abort')
        else while (lock.held) await ensemble.sleep(100)
      }
      const loop = async (): Promise<void> => {
        while (terms.length < 2) await a.withLock('/a', relay)
      }
      const looping = loop()
      await ensemble.advance(1000)
      ensemble.pause(a, 15_000)
      await ensemble.advance(30_000)
      await ensemble.until(Promise.all([looping, b.delete(terms[1]?.path ?? '/a')]))
    })

  test('is an error if the function returns before its signal could abort', async (ensemble, [a]) => {
    const call = a.withLock('/a', async ({ signal }) => {
      // As after a blocked event loop, the session lease has run out, but no timer has run yet.
      const session = mock.getter(a.session, 'leaseRemainingMs', () => 0)
      void ensemble.sleep(1).then(() => session.mock.restore())
      return signal.aborted
    })
    await assert.rejects(ensemble.until(call), lost)
  })

  test("is the function's own error, even after a loss", async (ensemble, [a, b]) => {
    const call = a.withLock('/a', async (lock) => {
      await Promise.all([once(lock.signal, 'abort'), b.delete(lock.path)])
      throw new Error('of the application')
    })
    await assert.rejects(ensemble.until(call), /of the application/)
  })

  test("is the function's value if it has released the lock itself", async (ensemble, [a]) => {
    const call = a.withLock('/a', async (lock) => {
      await lock.release()
      await a.close({ timeoutMs: 100 })
      return 'done'
    })
    assert.equal(await ensemble.until(call), 'done')
  })

  test("is the function's value if it stops when close() tells it to", async (ensemble, [a]) => {
    const call = a.withLock('/a', async (lock) => {
      void a.close()
      await once(lock.signal, 'abort')
      await ensemble.sleep(100)
      return 'stopped'
    })
    assert.equal(await ensemble.until(call), 'stopped')
  })
})
