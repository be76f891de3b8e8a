/**
 * How both on-disk stores protect their directory. The member's reaction is tested in sockets/storage-failures.test.ts.
 */
import assert from 'node:assert/strict'
import fs, { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Server } from 'node:net'
import { join } from 'node:path'
import { mock } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { ClassicLevel } from 'classic-level'
import { FileStore } from '../../../adapters/storage-file/file-store.ts'
import { NodeFiles } from '../../../adapters/storage-file/files.ts'
import { levelStorage } from '../../../adapters/storage-level/index.ts'
import { mayCacheAttributes } from '../../../adapters/storage-shared/attribute-cache.ts'
import { createStoreDirectory } from '../../../adapters/storage-shared/directory.ts'
import { GuardedStorage } from '../../../adapters/storage-shared/guarded-storage.ts'
import { lock } from '../../../adapters/storage-shared/lock.ts'
import type { Storage, StorageChange } from '../../../lib/ports/index.ts'
import { isLinux } from '../../../lib/system/platform.ts'
import { copyInUse } from '../../support/copy-in-use.ts'
import { capturedWarnings, failing, replaced, systemError } from '../../support/system-faults.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { replacements, storeKinds } from './store-kinds.ts'

const change = (text: string): StorageChange => ({ values: new Map([['a', Buffer.from(text)]]) })
const failed = { code: 'COORD_STORE_FAILED' }
const locked = { code: 'COORD_STORE_LOCKED' }

describe('store directory protection', () => {
  const toClose: Storage[] = []
  afterEach(async () => {
    restoreMocks()
    for (const storage of toClose.splice(0)) await storage.close()
  })
  const folder = folderFor('each')
  const directory = (): string => folder.at('store')

  function tracked(storage: Storage): Storage {
    toClose.push(storage)
    return storage
  }

  async function written(storage: Storage): Promise<Storage> {
    await tracked(storage).open()
    await storage.commit(change('first'))
    return storage
  }

  it('can lock a new directory that reuses the inode number of a deleted, still locked directory', async () => {
    // ext4 gives a freed inode number to the next new directory.
    for (let round = 0; round < 10; round++) {
      const [deleted, unrelated] = [folder.at(`deleted-${round}`), folder.at(`unrelated-${round}`)]
      mkdirSync(deleted)
      const first = await lock(deleted)
      try {
        rmSync(deleted, { recursive: true })
        mkdirSync(unrelated)
        await assert.doesNotReject(async () => (await lock(unrelated)).release())
      } finally {
        await first.release()
      }
    }
  })

  it('rejects a path whose root does not exist, such as an unmapped drive', async () => {
    using _ = failing(fs.promises, 'mkdir', 'ENOENT', '')
    using _stat = failing(fs.promises, 'stat', 'ENOENT', '')
    await assert.rejects(createStoreDirectory(directory(), true), { code: 'ENOENT' })
  })

  it('syncs the entry of every directory that it creates', async () => {
    const synced: unknown[] = []
    using _ = replaced(fs, 'open', (open) => (path, ...rest) => {
      synced.push(path)
      return open(path, ...rest)
    })
    await createStoreDirectory(folder.at('a', 'b', 'store'), true)
    assert.deepEqual(synced, [folder.path, folder.at('a'), folder.at('a', 'b')])
  })

  for (const kind of storeKinds) {
    describe(kind.name, () => {
      it('recommends a writable volume if the file system is read-only', async () => {
        using _ = failing(fs.promises, 'mkdir', 'EROFS', directory())
        await assert.rejects(tracked(kind.create(directory())).open(), { ...failed, message: /a writable volume/ })
      })

      it("creates a private directory, but keeps the permissions of a group's volume", async function () {
        if (!isLinux) this.skip()
        const volume = folder.at('volume')
        mkdirSync(volume)
        fs.chmodSync(volume, 0o2775)
        const umask = process.umask()
        for (const path of [directory(), volume]) await written(kind.create(path))
        const modes = [directory(), volume].map((path) => fs.statSync(path).mode & 0o7777)
        // The files of FileStorage are private themselves, whereas those of LevelDB follow the umask.
        assert.deepEqual([...modes, process.umask()], [0o700, kind.name === 'FileStorage' ? 0o2775 : 0o2770, umask])
      })

      const logFiles = (): string[] => readdirSync(directory()).filter((name) => kind.logFile.test(name))
      const harms: Record<string, (directory: string, backup: string) => void> = {
        ...replacements,
        'stripped of its log': (path) => {
          for (const name of logFiles()) rmSync(join(path, name))
        },
        'left with a truncated log': (path) => {
          for (const name of logFiles()) writeFileSync(join(path, name), '')
        },
      }
      for (const [name, harm] of Object.entries(harms)) {
        it(`rejects the next write after the directory was ${name}`, async () => {
          const storage = await written(kind.create(directory()))
          await copyInUse(directory(), folder.at('backup'))
          await storage.commit(change('second'))
          harm(directory(), folder.at('backup'))
          await assert.rejects(storage.commit(change('third')), failed)
        })
      }

      it('fails to reopen with COORD_STORE_DAMAGED if the directory was replaced by an older copy', async () => {
        const storage = await written(kind.create(directory()))
        await copyInUse(directory(), folder.at('backup'))
        await storage.commit(change('second'))
        replacements['replaced by a backup'](directory(), folder.at('backup'))
        await assert.rejects(storage.commit(change('third')), failed)
        for (let attempt = 0; attempt < 2; attempt++)
          await assert.rejects(storage.open(), { code: 'COORD_STORE_DAMAGED', message: /older copy/ })
        await storage.commit({ reset: true, ...change('repaired') })
        const state = await storage.readBack?.()
        assert.equal(Buffer.from(state?.values.get('a') ?? []).toString(), 'repaired')
      })

      it('fails with COORD_STORE_DAMAGED on reopen if the directory was replaced by another store', async () => {
        const other = await written(kind.create(folder.at('other')))
        for (let count = 0; count < 5; count++) await other.commit(change('other'))
        await other.close()
        rmSync(folder.at('other', 'owner'), { force: true })
        const storage = await written(kind.create(directory()))
        replacements['replaced by a backup'](directory(), folder.at('other'))
        await assert.rejects(storage.commit(change('second')), failed)
        await assert.rejects(storage.open(), { code: 'COORD_STORE_DAMAGED', message: /another store/ })
      })

      it('refuses to open a copy of a store while the original is open', async () => {
        await written(kind.create(directory()))
        await copyInUse(directory(), folder.at('copy'))
        await assert.rejects(tracked(kind.create(folder.at('copy'))).open(), { ...locked, message: /it is a copy/ })
      })

      it('recreates and locks the directory on reopen if the original was moved away', async () => {
        const storage = await written(kind.create(directory()))
        replacements.moved(directory())
        await assert.rejects(storage.commit(change('second')), failed)
        await storage.open()
        await (await lock(`${directory()}-moved`)).release()
        renameSync(directory(), folder.at('renamed'))
        await assert.rejects(lock(folder.at('renamed')), locked)
      })

      it('rejects a second store that opens the same directory through an equivalent path', async () => {
        const first = await written(kind.create(directory()))
        const second = tracked(kind.create(`${directory()}/.`))
        await assert.rejects(second.open(), locked)
        await second.close()
        await first.commit(change('second'))
      })
    })
  }

  describe('store directory protection with ClassicLevel', () => {
    it('rejects a write if the directory was replaced while the write was in flight', async () => {
      const db = new ClassicLevel(directory())
      const storage = await written(levelStorage(db))
      await copyInUse(directory(), folder.at('backup'))
      db.once('write', () => replacements['replaced by a backup'](directory(), folder.at('backup')))
      await assert.rejects(storage.commit(change('second')), failed)
    })

    it("rejects the next write after LevelDB's CURRENT file was overwritten", async () => {
      const storage = await written(levelStorage(new ClassicLevel(directory())))
      const current = join(directory(), 'CURRENT')
      writeFileSync(current, readFileSync(current, 'latin1').replace(/\d\n/, '9\n'))
      fs.utimesSync(current, 1, 1)
      await assert.rejects(storage.commit(change('second')), failed)
    })

    it('keeps working through log rotation and compaction, and detects deletion of the new log file', async () => {
      const db = new ClassicLevel(directory(), { writeBufferSize: 0x1_0000 })
      const storage = await written(levelStorage(db))
      const newestLog = (): string => {
        const logs = readdirSync(directory()).filter((name) => name.endsWith('.log'))
        return join(directory(), logs.sort().at(-1) as string)
      }
      for (let count = 0; count < 20; count++) {
        await storage.commit(change('x'.repeat(30_000)))
        if (count % 7 === 0) await db.compactRange('a', 'z')
      }
      // Fills the memtable, so the next write starts a new log.
      await storage.commit(change('x'.repeat(100_000)))
      const previous = newestLog()
      fs.linkSync(previous, folder.at('previous'))
      await storage.commit(change('small'))
      // Restores the state before compaction has deleted the previous log.
      while (fs.existsSync(previous)) await setTimeout(5)
      fs.linkSync(folder.at('previous'), previous)
      rmSync(newestLog())
      await assert.rejects(storage.commit(change('lost')), failed)
    })

    it('does not disrupt a sublevel write that the application queued before the database opened', async () => {
      const db = new ClassicLevel(directory())
      const own = db.sublevel('application')
      const queued = own.put('key', 'value')
      await written(levelStorage(db))
      await queued
      assert.equal(await own.get('key'), 'value')
    })

    it('locks the directory and detects its deletion when the store uses a sublevel of an already open database', async () => {
      const db = new ClassicLevel(directory())
      await db.open()
      const storage = await written(levelStorage(db.sublevel('member')))
      await assert.rejects(lock(directory()), locked)
      replacements.deleted(directory())
      await assert.rejects(storage.commit(change('second')), failed)
      await storage.close()
      await db.close()
      mkdirSync(directory())
      await (await lock(directory())).release()
    })

    it('rejects a second store on the same database object without closing the database', async () => {
      const db = new ClassicLevel(directory())
      const first = await written(levelStorage(db))
      const second = levelStorage(db)
      await assert.rejects(second.open(), locked)
      await second.close()
      await first.commit(change('second'))
    })

    it('rejects a second store on the same sublevel, and accepts a store on a different sublevel', async () => {
      const db = new ClassicLevel(directory())
      const first = await written(levelStorage(db.sublevel('coord')))
      const second = levelStorage(db.sublevel('coord'))
      await assert.rejects(second.open(), locked)
      await second.close()
      await written(levelStorage(db.sublevel('other')))
      await first.commit(change('second'))
      await db.close()
    })

    /** Makes every attempt to listen on a socket fail. */
    const failingListen = (code: string): Disposable =>
      replaced(
        Server.prototype,
        'listen',
        () =>
          function (this: Server) {
            process.nextTick(() => this.emit('error', Object.assign(systemError(code), { syscall: 'listen' })))
            return this
          },
      )

    it('warns and relies on LevelDB’s own lock if Unix sockets are unavailable', async () => {
      using warnings = capturedWarnings()
      using _listen = failingListen('EAFNOSUPPORT')
      await written(levelStorage(new ClassicLevel(directory())))
      assert.match(warnings.messages.join(), /only LevelDB's own lock protects the store/)
    })

    it('fails to open if taking the directory lock fails with an unexpected error', async () => {
      using _listen = failingListen('EMFILE')
      await assert.rejects(written(levelStorage(new ClassicLevel(directory()))), failed)
    })

    it('releases the directory lock on db.close() even if storage.open() was never called', async () => {
      const db = new ClassicLevel(directory())
      levelStorage(db)
      await db.open()
      await db.close()
      await written(levelStorage(new ClassicLevel(directory())))
    })

    it('fails to open the store and leaves its files in place if the directory cannot be listed', async () => {
      await (await written(levelStorage(new ClassicLevel(directory())))).close()
      rmSync(join(directory(), 'CURRENT'))
      const before = readdirSync(directory())
      mock.method(fs.promises, 'readdir', () => Promise.reject(systemError('EMFILE')))
      syncBuiltinESMExports()
      await assert.rejects(tracked(levelStorage(new ClassicLevel(directory()))).open(), {
        ...failed,
        message: /EMFILE/,
      })
      assert.deepEqual(readdirSync(directory()), before)
    })

    it("does not destroy the application's keys if a read fails during a repair", async () => {
      const db = new ClassicLevel(directory())
      await (await written(levelStorage(db))).close()
      await db.open()
      await db.put('application', 'value')
      await db.del('coord/value/a')
      const storage = tracked(levelStorage(db))
      await assert.rejects(storage.open(), { code: 'COORD_STORE_DAMAGED' })
      mock.method(db, 'iterator', () => ({ all: () => Promise.reject(systemError('LEVEL_IO_ERROR')) }))
      await assert.rejects(storage.commit({ reset: true }), failed)
      assert.equal(await db.get('application'), 'value')
    })
  })

  describe('a store on a file system that caches attributes, such as NFS', () => {
    before(function () {
      if (!isLinux()) this.skip()
    })

    /** Imitates NFS: `stat` repeats its first answer for a path until the returned cache is cleared. */
    function imitateNfs(): Map<string, unknown> {
      const { statSync } = fs
      const cache = new Map<string, unknown>()
      mock.method(fs.promises, 'statfs', async () => ({ type: 0x6969 }))
      mock.method(fs, 'statSync', (path: string, options: object) => {
        if (!cache.has(path)) cache.set(path, statSync(path, options))
        return cache.get(path)
      })
      syncBuiltinESMExports()
      return cache
    }

    const noLock = async () => ({ release: async () => {} })
    const onOwnHost = (): Storage =>
      new GuardedStorage(new FileStore(new NodeFiles(directory()), 0x1_0000, noLock), true)

    it('FileStorage rejects writes after another host has opened the same directory', async () => {
      const cache = imitateNfs()
      const first = await written(onOwnHost())
      // Each host has its own cache.
      const firstCache = new Map(cache)
      cache.clear()
      await tracked(onOwnHost()).open()
      for (const [path, stats] of firstCache) cache.set(path, stats)
      await assert.rejects(first.commit(change('second')), locked)
    })

    it('FileStorage rejects writes as soon as another host has replaced the owner file', async () => {
      imitateNfs()
      const storage = await written(onOwnHost())
      // The other host has not replaced the journal yet, so only the owner file reveals the takeover.
      const next = join(directory(), 'owner.other')
      writeFileSync(next, `${'0'.repeat(32)}?elsewhere process 1 of another-host\n`)
      renameSync(next, join(directory(), 'owner'))
      await assert.rejects(storage.commit(change('second')), locked)
    })

    for (const kind of storeKinds) {
      it(`${kind.name} does not acknowledge writes after another host has deleted the files`, async () => {
        imitateNfs()
        const storage = await written(kind.create(directory()))
        // The owner file stays, because its absence alone would already fail the write.
        const names = readdirSync(directory()).filter((name) => name !== 'owner')
        for (const name of names) rmSync(join(directory(), name), { force: true })
        await assert.rejects(storage.commit(change('second')), failed)
      })
    }

    it('assumes that attributes are cached if the file system type cannot be determined', async () => {
      const statfs = mock.method(fs.promises, 'statfs', async () => ({ type: 0xef53 }))
      assert.equal(await mayCacheAttributes(folder.path), false)
      statfs.mock.mockImplementation(() => Promise.reject(systemError('EIO')))
      assert.equal(await mayCacheAttributes(folder.path), true)
    })
  })

  it('fails to lock the directory if the mount namespace ID cannot be read from /proc', async function () {
    if (!isLinux()) this.skip()
    mock.method(fs.promises, 'readlink', () => Promise.reject(systemError('ENOMEM')))
    syncBuiltinESMExports()
    await assert.rejects(lock(folder.path), { code: 'ENOMEM' })
  })
})

function restoreMocks(): void {
  mock.restoreAll()
  syncBuiltinESMExports()
}
