import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import { onAbort } from '../../../lib/system/aborts.ts'
import { joinEnsemble } from '../../behaviour/modes/mode.ts'
import { capturedWarnings } from '../../support/system-faults.ts'

describe('onAbort', () => {
  it('adds one abort listener for all callbacks and removes it when the last callback is unregistered', () => {
    const { signal } = new AbortController()
    const releases = Array.from({ length: 100 }, () => onAbort(signal, () => {}))
    assert.equal(getEventListeners(signal, 'abort').length, 1)
    for (const release of releases) release()
    for (const release of releases) release()
    assert.equal(getEventListeners(signal, 'abort').length, 0)
    onAbort(signal, () => {})
    assert.equal(getEventListeners(signal, 'abort').length, 1)
  })

  it('calls each callback once and in order, skipping callbacks that are unregistered before or during the abort', () => {
    const controller = new AbortController()
    const { signal } = controller
    const called: string[] = []
    onAbort(signal, () => {
      called.push('first')
      releaseThird()
    })
    const same = (): void => void called.push('same')
    onAbort(signal, same)
    onAbort(signal, same)
    const releaseThird = onAbort(signal, () => called.push('third'))
    onAbort(signal, () => called.push('last'))
    controller.abort()
    assert.deepEqual(called, ['first', 'same', 'same', 'last'])
  })
})

describe('an AbortSignal shared by many calls', () => {
  it('gets a single listener and aborts all the calls', async () => {
    await using coord = await joinEnsemble()
    const controller = new AbortController()
    const { signal } = controller
    const barrier = coord.barrier('/closed')
    await barrier.set()
    const waiting = Array.from({ length: 50 }, () => barrier.wait({ signal }))
    await coord.sync()
    assert.equal(getEventListeners(signal, 'abort').length, 1)
    controller.abort(new Error('enough'))
    for (const one of await Promise.allSettled(waiting)) {
      assert.equal(one.status, 'rejected')
      assert.equal(one.reason.code, 'ABORT_ERR')
      assert.equal(one.reason.cause.message, 'enough')
    }
    assert.equal(getEventListeners(signal, 'abort').length, 0)
  })
})

describe("a lock's signal", () => {
  it('takes many listeners without a warning', async () => {
    await using coord = await joinEnsemble()
    await using lock = await coord.lock('/ledger')
    using warnings = capturedWarnings()
    for (let count = 0; count < 20; count += 1) lock.signal.addEventListener('abort', () => {})
    assert.deepEqual(warnings.messages, [])
  })
})
