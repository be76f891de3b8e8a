/** Injects a crash, an I/O error or a bit flip at every point of a scripted file store workload. */
import assert from 'node:assert/strict'
import { crashAtEach, crashTwice, failAtEach, fillAtEach } from '../../integration/adapters/storage-file/crash-runs.ts'
import { flipBits } from '../../integration/adapters/storage-file/damage-runs.ts'

describe('FileStorage with a fault injected at every file operation', () => {
  it('survives a crash, regardless of which unsynced data reaches the disk', async () => {
    await crashAtEach(1, 5)
  })

  // A single test would exceed the time limit on a busy machine.
  const parts = 5
  for (let part = 0; part < parts; part += 1) {
    it(`LG16: survives a second crash at every step of recovery (part ${part + 1} of ${parts})`, async () => {
      const runs = await crashTwice(parts, 1, part)
      assert.ok(runs > 3_000 / parts, `${runs} runs`)
    })
  }

  it('survives an I/O error', async () => {
    await failAtEach(1, true)
  })

  it('survives a disk that fills up', async () => {
    await fillAtEach(1)
  })

  it('detects every bit flip that affects its data', async () => {
    const { found, harmless } = await flipBits(2)
    assert.ok(found > 3_000 && harmless > 100, `${found} found, ${harmless} without effect`)
  })
})
