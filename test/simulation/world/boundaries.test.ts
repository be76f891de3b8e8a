/**
 * Crashes at a sample of the storage boundaries. `test/simulation/long/crash-boundaries.test.ts` covers all of them.
 */
import assert from 'node:assert/strict'
import { crashesOf, tell, troublesOf } from './boundaries.ts'

describe('an ensemble with a fault injected at sampled storage operations', () => {
  it('LG19: loses no acknowledged write and never goes back to an older epoch after a crash', async () => {
    const whole = await tell()
    // The scenario must cover every kind of storage write.
    for (const mark of ['sync.truncated', 'sync.installed', 'log.trimmed', 'transfer.done'])
      assert.ok(whole.marks.has(mark), mark)
    assert.ok(whole.acknowledged >= 23 && whole.boundaries.length > 300)
    const crashes = crashesOf(whole)
    const step = Math.floor(crashes.length / 9)
    for (let index = step >> 1; index < crashes.length; index += step) {
      const { hasHappened } = await tell({ crash: crashes[index] })
      assert.ok(hasHappened)
    }
  })

  it('LG7: loses no acknowledged write when the disk fails but the process survives', async () => {
    const troubles = troublesOf(await tell())
    const step = Math.floor(troubles.length / 5)
    for (let index = 1; index < troubles.length; index += step) {
      const { hasHappened } = await tell({ trouble: troubles[index] })
      assert.ok(hasHappened)
    }
  })

  it('completes a restore from a snapshot despite a crash', async () => {
    const { snapshot: restoration } = await tell()
    const whole = await tell({ restoration })
    assert.ok(whole.marks.has('founding.restored'))
    const crashes = crashesOf(whole, 60)
    for (let index = 0; index < crashes.length; index += 25) await tell({ restoration, crash: crashes[index] })
  })
})
