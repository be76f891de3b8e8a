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

  for (const when of ['after a checkpoint', 'at a start'])
    it(`does not decide whether LevelDB frees the purged log of a sublevel ${when}`, async () => {
      using _free = reportFree(() => 2 ** 40)
      await using db = new ClassicLevel(folder.path)
      {
        using _compaction = when === 'at a start' ? replaced(db, 'compactRange', () => async () => {}) : undefined
        const storage = levelStorage(db.sublevel('coord'))
        await storage.open()
        // LevelDB measures only its tables, and up to 8 MiB may not have reached them yet.
        for (let zxid = 1n; zxid <= 18n; zxid++)
          await storage.commit({ append: [{ first: zxid, last: zxid, bytes: randomBytes(MiB) }] })
        const stage = { zxid: 18n, from: 0, chunks: [randomBytes(1000)] }
        await storage.commit({ stage, checkpoint: { zxid: 18n, chunks: 1 }, purgeThrough: 18n })
        await storage.close()
      }
      if (when === 'at a start') {
        const storage = levelStorage(db.sublevel('coord'))
        assert.equal((await storage.open()).checkpoint?.zxid, 18n)
        await storage.close()
      }
      const bytes = await db.approximateSize('!', 'z')
      assert.ok(bytes < MiB, `${bytes} bytes`)
    })

  for (const [room, freeBytes] of [
    ['a copy of the live data', 1.5 * MiB],
    ['only the obsolete keys', 0.75 * MiB],
  ] as const)
    it(`is regained from an unfinished checkpoint when LevelDB starts with room to compact ${room}`, async () => {
      const chunks = [randomBytes(MiB)]
      const storage = levelStorage(new ClassicLevel(folder.path))
      await storage.open()
      await storage.commit({ stage: { zxid: 1n, from: 0, chunks }, checkpoint: { zxid: 1n, chunks: 1 } })
      await storage.commit({ stage: { zxid: 2n, from: 0, chunks: [randomBytes(MiB), randomBytes(MiB)] } })
      await storage.close()
      using _free = reportFree(() => freeBytes)
      const reopened = levelStorage(new ClassicLevel(folder.path))
      await reopened.open()
      await reopened.close()
      const usedBytes = (await measureDirectory(folder.path))?.usedBytes ?? Number.NaN
      assert.ok(usedBytes < 1.1 * MiB, `${usedBytes} bytes`)
      const last = levelStorage(new ClassicLevel(folder.path))
      const { checkpoint } = await last.open()
      await last.close()
      assert.deepEqual(
        checkpoint?.chunks.map((chunk) => Buffer.from(chunk)),
        chunks,
      )
    })

  it('keeps LevelDB from starting a compaction that may not fit', async () => {
    const db = new ClassicLevel(folder.path)
    const storage = levelStorage(db)
    await storage.open()
    await storage.commit({ append: [{ first: 1n, last: 1n, bytes: randomBytes(MiB) }] })
    await storage.close()
    using _free = reportFree(() => MiB / 2)
    let compactions = 0
    using _compaction = replaced(db, 'compactRange', () => async () => void compactions++)
    const reopened = levelStorage(db)
    await reopened.open()
    await reopened.close()
    assert.equal(compactions, 0)
  })

  it("excludes the application's keys from a sublevel's size and from its compactions", async () => {
    await using db = new ClassicLevel<string, Uint8Array>(folder.path, { valueEncoding: 'view' })
    for (const key of ['!app!a', 'orders']) await db.put(key, randomBytes(MiB))
    await db.compactRange('!', 'z')
    using _free = reportFree(() => 1)
    const keys: unknown[] = []
    // An empty range only replaces the log.
    using _compaction = replaced(db, 'compactRange', (original) => async (start, end) => {
      if (start === '\0' && end === start) await original.call(db, start, end)
      else keys.push(start, end)
    })
    const storage = levelStorage(db.sublevel('coord'))
    await storage.open()
    const usedBytes = (await storage.measureSpace?.())?.usedBytes ?? MiB
    await storage.close()
    assert.ok(usedBytes < MiB / 10, `${usedBytes} bytes`)
    assert.ok(keys.length > 0 && keys.every((key) => String(key).startsWith('!coord!coord')), keys.join())
  })

  it('makes LevelDB compact after a checkpoint, without blocking writes', async () => {
    using _free = reportFree(() => 1000)
    const db = new ClassicLevel(folder.path)
    const storage = levelStorage(db)
    await storage.open()
    await storage.commit({})
    let finish: (() => void) | undefined
    await storage.reclaimSpace?.()
    let compaction: Promise<void> | undefined
    using _compaction = replaced(
      db,
      'compactRange',
      () => () => (compaction ??= new Promise((resolve) => (finish = resolve))),
    )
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
