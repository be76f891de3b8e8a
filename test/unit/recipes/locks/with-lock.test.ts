/** `withLock` resolves only if no other process could acquire the lock while its function relied on it. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createTestEnsemble } from '../../../behaviour/modes/mode.ts'
import { testWith } from '../../../support/with-fixture.ts'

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
      await Promise.all([once(lock.signal, 'abort'), b.delete(lock.path)])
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
