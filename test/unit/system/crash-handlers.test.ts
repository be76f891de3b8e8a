import assert from 'node:assert/strict'
import { observeCrashes } from '../../../lib/system/crash-handlers.ts'
import { replaced } from '../../support/system-faults.ts'

describe('observeCrashes', () => {
  it('wraps process.emit once, however often it is restored', () => {
    using _silenced = replaced(process, 'emit', () => () => false)
    let crashes = 0
    const restore = observeCrashes(
      () => (crashes += 1),
      () => true,
    )
    for (let count = 0; count < 3; count++) restore()
    process.emit('unhandledRejection', new Error('unhandled'), Promise.resolve())
    assert.equal(crashes, 1)
  })

  it("does not pile up wrappers beside the observer of another test file, as in Vitest's vmThreads pool", async () => {
    using _silenced = replaced(process, 'emit', () => () => false)
    let crashes = 0
    const onCrash = () => (crashes += 1)
    for (const begin of [1, 2].map(() => observeCrashes(onCrash, () => true))) begin()
    for (let count = 0; count < 3; count++) {
      process.on('SIGHUP', onCrash).off('SIGHUP', onCrash)
      await Promise.resolve()
    }
    process.emit('unhandledRejection', new Error('unhandled'), Promise.resolve())
    assert.equal(crashes, 2)
  })

  it("leaves a test's spy on process.emit in place while no work runs", async () => {
    using _silenced = replaced(process, 'emit', () => () => false)
    const spy = () => false
    observeCrashes(spy, () => false)()
    process.on('SIGHUP', spy).off('SIGHUP', spy)
    Reflect.set(process, 'emit', spy)
    await Promise.resolve()
    assert.equal(Reflect.get(process, 'emit'), spy)
  })
})
