import assert from 'node:assert/strict'
import { observeCrashes } from '../../../lib/system/crash-handlers.ts'
import { replaced } from '../../support/system-faults.ts'

describe('observeCrashes', () => {
  it('wraps process.emit once, however often it is restored', () => {
    using _silenced = replaced(process, 'emit', () => () => false)
    let crashes = 0
    const restore = observeCrashes(() => (crashes += 1))
    for (let count = 0; count < 3; count++) restore()
    process.emit('unhandledRejection', new Error('unhandled'), Promise.resolve())
    assert.equal(crashes, 1)
  })
})
