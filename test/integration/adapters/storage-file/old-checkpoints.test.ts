import assert from 'node:assert/strict'
import fs from 'node:fs'
import { FileStorage } from '../../../../adapters/storage-file/index.ts'
import { capturedWarnings, failing } from '../../../support/system-faults.ts'
import { TempFolder } from '../../../support/temp-folder.ts'
import { until } from '../../../support/until.ts'

describe('an old checkpoint that FileStorage cannot delete', () => {
  it('causes a warning, and is deleted after the next checkpoint', async () => {
    using folder = new TempFolder()
    using warnings = capturedWarnings()
    const storage = new FileStorage(folder.path, { segmentBytes: 0x1_0000 })
    const checkpoint = (zxid: bigint) =>
      storage.commit({ stage: { zxid, from: 0, chunks: [Uint8Array.of(1)] }, checkpoint: { zxid, chunks: 1 } })
    await storage.open()
    await checkpoint(1n)
    {
      using _fault = failing(fs.promises, 'unlink', 'EIO', 'checkpoint-')
      await checkpoint(2n)
      await until('the store warns', () => warnings.messages.some((text) => /old checkpoint.*EIO/.test(text)))
    }
    await checkpoint(3n)
    await storage.close()
    assert.equal(fs.readdirSync(folder.path).filter((name) => name.startsWith('checkpoint-')).length, 1)
  })
})
