import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { scratchDirectory } from '../../../lib/system/scratch-directory.ts'
import { TempFolder } from '../../support/temp-folder.ts'

describe('a scratch directory', () => {
  it('is created in the first writable location, or fails with advice to set TMPDIR', async () => {
    using writable = new TempFolder()
    const folder = await scratchDirectory(['/proc', '/nowhere', writable.path, '/dev/shm'])
    assert.equal(dirname(folder), writable.path)
    assert.ok(existsSync(folder))
    await assert.rejects(scratchDirectory(['/proc', '/nowhere']), {
      code: 'COORD_SNAPSHOT_FAILED',
      message: /set TMPDIR/,
    })
  })
})
