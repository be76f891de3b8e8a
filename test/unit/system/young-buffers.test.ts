import assert from 'node:assert/strict'
import { GCProfiler } from 'node:v8'
import { matchBuffers } from '../../../lib/system/young-buffers.ts'

describe('matchBuffers @slow', () => {
  it('causes collections of the young generation, also once it is optimized', () => {
    // This is several times the largest young generation.
    const match = (): void => {
      for (let count = 0; count < 4_000; count += 1) matchBuffers(100_000)
    }
    match()
    const profiler = new GCProfiler()
    profiler.start()
    match()
    const scavenges = profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge')
    assert.ok(scavenges.length >= 3, `${scavenges.length} collections`)
  })
})
