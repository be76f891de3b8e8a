/** Real stores on a file system whose reports of its free space are simulated. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { renameSync, writeFileSync } from 'node:fs'
import promises from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClassicLevel } from 'classic-level'
import { levelStorage } from '../../../adapters/storage-level/index.ts'
import { freeBytesOf, measureDirectory } from '../../../adapters/storage-shared/space.ts'
import { replaced } from '../../support/system-faults.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'

const MiB = 2 ** 20

const reportFree = (bytes: () => number): Disposable =>
  replaced(promises, 'statfs', () => async () => ({ blocks: 2 ** 30, bsize: 1, bfree: 0, bavail: bytes() }))

describe('the free space of a volume', () => {
  const folder = folderFor('each')

  it('includes the reserve only for root, and is counted in fragments', () => {
    const volume = { blocks: 1e6, bsize: 4096, bfree: 30_000, bavail: 10 }
    assert.equal(freeBytesOf(volume, false), 10 * 4096)
    assert.equal(freeBytesOf(volume, true), (30_000 - 4096) * 4096)
    assert.equal(freeBytesOf({ ...volume, bsize: MiB, frsize: 512 }, false), 10 * 512)
  })

  it('is unknown if it is reported as zero', async () => {
    using _ = reportFree(() => 0)
    assert.equal(await measureDirectory(folder.path), undefined)
  })

  it('is measured again if a file is renamed meanwhile', async () => {
    writeFileSync(folder.at('before'), new Uint8Array(1000))
    using _ = replaced(promises, 'stat', (original) => (path) => {
      if (path === folder.at('before')) renameSync(path, folder.at('after'))
      return original(path)
    })
    assert.equal((await measureDirectory(folder.path))?.usedBytes, 1000)
  })

  it('makes LevelDB finish compacting before recovery opens an iterator, which would keep obsolete files', async () => {
    using _free = reportFree(() => 1)
    const db = new ClassicLevel(folder.path)
    const events: string[] = []
    using _compaction = replaced(db, 'compactRange', () => () => sleep(20).then(() => events.push('compacted')))
    using _iterator = replaced(db, 'iterator', (original) => (options) => {
      events.push('iterator')
      return original.call(db, options)
    })
    const storage = levelStorage(db)
    await storage.open()
    await storage.close()
    assert.deepEqual(events.slice(0, 2), ['compacted', 'iterator'])
  })

  it('makes LevelDB compact after a checkpoint, without blocking writes', async () => {
    using _free = reportFree(() => 1000)
    const db = new ClassicLevel(folder.path)
    const storage = levelStorage(db)
    await storage.open()
    let finish: (() => void) | undefined
    using _compaction = replaced(db, 'compactRange', () => () => new Promise<void>((resolve) => (finish = resolve)))
    let isWritten = false
    void storage
      .commit({ stage: { zxid: 1n, from: 0, chunks: [randomBytes(1000)] }, checkpoint: { zxid: 1n, chunks: 1 } })
      .then(() => storage.commit({ append: [{ first: 2n, last: 2n, bytes: new Uint8Array(1) }] }))
      .then(() => (isWritten = true))
    try {
      await until('a write completes during the compaction', () => isWritten && finish !== undefined)
    } finally {
      finish?.()
      await storage.close()
    }
  })
})
