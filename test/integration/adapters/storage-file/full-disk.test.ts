/** The file store frees the space of its own unfinished files. */
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { FileStore } from '../../../../adapters/storage-file/file-store.ts'
import { GuardedStorage } from '../../../../adapters/storage-shared/guarded-storage.ts'
import { record } from './model.ts'
import { errorOf, VirtualFileDisk } from './virtual-files.ts'

const stage = { zxid: 1n, from: 0, chunks: [new Uint8Array(50_000)] }
const usedOn = (disk: VirtualFileDisk): number => disk.list().reduce((sum, name) => sum + disk.bytesOf(name).length, 0)

function storageOn(disk: VirtualFileDisk, reach = 'first'): GuardedStorage {
  return new GuardedStorage(new FileStore(disk.files(), 0x8000, async () => ({ reach, release: async () => {} })), true)
}

async function start(): Promise<{ disk: VirtualFileDisk; storage: GuardedStorage }> {
  const disk = new VirtualFileDisk()
  const storage = storageOn(disk)
  await storage.open()
  await storage.commit({ append: [record(1)] })
  await setImmediate()
  return { disk, storage }
}

/** Fails the matching operations until some space has been freed. */
function fill(disk: VirtualFileDisk, operations: RegExp): void {
  const limit = usedOn(disk) - 1000
  disk.onOperation = (what) =>
    operations.test(what) && usedOn(disk) > limit ? { error: errorOf('ENOSPC', 'full'), effect: 'none' } : undefined
}

describe('FileStorage on a full disk', () => {
  it('goes on writing in less room than a whole segment needs', async () => {
    const { disk, storage } = await start()
    const capacity = usedOn(disk) + 0x6000
    disk.onOperation = (what) =>
      /write|sync/.test(what) && usedOn(disk) > capacity
        ? { error: errorOf('ENOSPC', 'full'), effect: 'none' }
        : undefined
    const before = usedOn(disk)
    let used = before
    await assert.rejects(async () => {
      for (let zxid = 2; zxid < 1000; zxid += 1) {
        await storage.commit({ append: [record(zxid)] })
        await storage.reclaimSpace()
        used = usedOn(disk)
      }
    }, /full/)
    assert.ok(used - before >= 0x3000, `only ${used - before} of the free bytes were used`)
    await storage.close()
  })

  it('frees an abandoned checkpoint when it closes', async () => {
    const { disk, storage } = await start()
    const before = usedOn(disk)
    await storage.commit({ stage })
    await storage.close()
    assert.equal(usedOn(disk), before)
  })

  it("unlinks another process's unfinished checkpoint without truncating it", async () => {
    const { disk, storage } = await start()
    await storage.commit({ stage })
    fill(disk, /^(write|truncate staging)/)
    assert.equal((await storageOn(disk, 'second').open()).records.length, 1)
    await assert.rejects(storage.commit({ checkpoint: { zxid: 1n, chunks: 1 }, purgeThrough: 1n }), {
      code: 'COORD_STORE_LOCKED',
    })
  })

  it("gives up the preallocated segment for a takeover's copy of the log", async () => {
    const { disk } = await start()
    fill(disk, /^write spare-0+1$/)
    await storageOn(disk, 'second').open()
    assert.equal((await storageOn(disk.copy(), 'third').open()).records.length, 1)
  })
})
