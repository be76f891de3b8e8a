/**
 * Crashes one member or all members at every storage boundary of a scenario, with every possible remainder of unsynced
 * data.
 */
import assert from 'node:assert/strict'
import { crashesOf, tell, troublesOf } from '../world/boundaries.ts'

describe('an ensemble with a fault injected at every storage operation', () => {
  it('LG16: loses no acknowledged write and never goes back to an older epoch after a crash', async () => {
    const crashes = crashesOf(await tell())
    for (const crash of crashes) assert.ok((await tell({ crash })).hasHappened)
    console.log(`      ${crashes.length} crashes`)
  })

  it('loses no acknowledged write when the disk fails but the process survives', async () => {
    const troubles = troublesOf(await tell())
    for (const trouble of troubles) assert.ok((await tell({ trouble })).hasHappened)
    console.log(`      ${troubles.length} failures`)
  })

  it('completes a restore from a snapshot despite a crash', async () => {
    const { snapshot: restoration } = await tell()
    const crashes = crashesOf(await tell({ restoration }), 60)
    for (const crash of crashes) assert.ok((await tell({ restoration, crash })).hasHappened)
    console.log(`      ${crashes.length} crashes`)
  })
})
