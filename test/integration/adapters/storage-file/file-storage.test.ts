import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { ClassicLevel } from 'classic-level'
import { asCoordError } from '../../../../adapters/storage-file/failures.ts'
import { FileStore } from '../../../../adapters/storage-file/file-store.ts'
import { type Files, NodeFiles } from '../../../../adapters/storage-file/files.ts'
import { FileStorage } from '../../../../adapters/storage-file/index.ts'
import { segmentName } from '../../../../adapters/storage-file/layout.ts'
import { GuardedStorage } from '../../../../adapters/storage-shared/guarded-storage.ts'
import { lock } from '../../../../adapters/storage-shared/lock.ts'
import type { CoordError } from '../../../../lib/base/errors.ts'
import { joinEnsemble } from '../../../../lib/index.ts'
import type { Storage } from '../../../../lib/ports/index.ts'
import { storageSuite } from '../../../../lib/suites/index.ts'
import { copyInUse } from '../../../support/copy-in-use.ts'
import { TempFolder } from '../../../support/temp-folder.ts'
import { until } from '../../../support/until.ts'
import { opened, storageOn } from './crash-runs.ts'
import { plain, record } from './model.ts'
import { errorOf, everythingSurvives, nothingSurvives, VirtualFileDisk } from './virtual-files.ts'

const segmentBytes = 0x1_0000

describe('FileStorage', () => {
  describe('FileStorage on the real file system', () => {
    storageSuite({
      test: it,
      factory() {
        const directory = new TempFolder()
        return {
          storage: () => new FileStorage(directory.at('deep', 'store'), { segmentBytes }),
          dispose: async () => directory[Symbol.dispose](),
        }
      },
    })
  })

  it('yields to the event loop while replaying a long log on startup', async () => {
    const disk = new VirtualFileDisk()
    const free = async () => ({ release: async () => {} })
    const storage = (): Storage => new GuardedStorage(new FileStore(disk.files(), 0x10_0000, free), true)
    const first = storage()
    await first.open()
    for (let zxid = 1n; zxid <= 5000n; zxid += 1n) {
      await first.commit({ append: [{ first: zxid, last: zxid, bytes: Uint8Array.of(1) }] })
    }
    await first.close()
    const second = storage()
    let turns = 0
    const count = (): void => {
      turns += 1
      counting = setImmediate(count)
    }
    let counting = setImmediate(count)
    const { records } = await second.open()
    clearImmediate(counting)
    assert.equal(records.length, 5000)
    assert.ok(turns >= 10, `${turns} turns`)
    await second.close()
  })

  it('keeps no purged records on the heap while it reads the checkpoint', async () => {
    setFlagsFromString('--expose-gc')
    const heapBytes = (): number => {
      runInNewContext('gc')()
      return process.memoryUsage().heapUsed
    }
    const disk = new VirtualFileDisk()
    const free = async () => ({ release: async () => {} })
    const storage = (): Storage => new GuardedStorage(new FileStore(disk.files(), 0x20_0000, free), true)
    const [first, second] = [storage(), storage()]
    await first.open()
    for (let zxid = 0; zxid < 30_000; )
      await first.commit({ append: Array.from({ length: 100 }, () => record(++zxid, 1)) })
    const zxid = 30_000n
    await first.commit({ stage: { zxid, from: 0, chunks: [Uint8Array.of(1)] } })
    await first.commit({ checkpoint: { zxid, chunks: 1 }, purgeThrough: zxid })
    await first.close()
    const before = heapBytes()
    let grownBytes = Infinity
    await second.open(async () => {
      grownBytes = heapBytes() - before
    })
    await second.close()
    assert.ok(grownBytes < 2_000_000, `${grownBytes} bytes`)
  })

  for (const survival of [nothingSurvives, everythingSurvives]) {
    describe(`FileStorage on a simulated disk where ${survival.name} of the unsynced data survives a crash`, () => {
      storageSuite({
        test: it,
        factory() {
          let disk = new VirtualFileDisk()
          return {
            storage: () => storageOn(disk),
            async crash() {
              disk = disk.after(survival)
            },
          }
        },
      })
    })
  }

  it('restores all data of a member after a restart', async () => {
    using directory = new TempFolder()
    for (const count of [1, 2]) {
      await using coord = await joinEnsemble({
        name: 'one',
        storage: new FileStorage(directory.path, { segmentBytes }),
      })
      await coord.create('/n-', new Uint8Array(3), { mode: 'persistent-sequential' })
      assert.equal((await coord.getChildren('/')).children.filter((name) => name.startsWith('n-')).length, count)
    }
  })

  it('reports itself as durable, and validates the directory and segmentBytes arguments', () => {
    assert.equal(new FileStorage('x').durable, true)
    for (const wrong of ['', undefined, 7]) assert.throws(() => new FileStorage(wrong as string), TypeError)
    for (const wrong of [0, 65_535, 2 ** 31, 70_000.5, Number.NaN]) {
      assert.throws(() => new FileStorage('x', { segmentBytes: wrong }), RangeError)
    }
  })

  it('commits each change with one durable write, and stops writing after a failure', async () => {
    const { disk, storage } = await opened()
    const before = disk.durableWrites
    for (let zxid = 1; zxid <= 5; zxid += 1) await storage.commit({ append: [record(zxid)] })
    assert.equal(disk.durableWrites, before + 5)
    // Staged data has not taken effect, so it needs no frame.
    await storage.commit({ values: new Map(), append: [], stage: { zxid: 1n, from: 0, chunks: [record(1).bytes] } })
    assert.equal(disk.durableWrites, before + 5)
    disk.onOperation = (what) =>
      what.startsWith('write') ? { error: errorOf('EIO', 'input/output error, write'), effect: 'none' } : undefined
    await assert.rejects(storage.commit({ append: [record(6)] }), {
      code: 'COORD_STORE_FAILED',
      message: 'the store /virtual failed: EIO: input/output error, write (disk I/O error: check the system log)',
    })
    disk.onOperation = () => undefined
    await assert.rejects(storage.commit({}), {
      code: 'COORD_STORE_FAILED',
      message: /^the store \/virtual failed: EIO/,
    })
    await storage.close()
    assert.equal(disk.durableWrites, before + 5)
  })

  it('defers a log segment preallocation error until a commit needs that segment', async () => {
    const disk = new VirtualFileDisk()
    const storage = storageOn(disk)
    disk.onOperation = (what) =>
      what.startsWith('open spare-0000000002')
        ? { error: errorOf('ENOSPC', 'no space left on device'), effect: 'none' }
        : undefined
    await storage.open()
    await storage.commit({ append: [record(1, 3000)] })
    await storage.commit({ append: [record(2, 3000)] })
    await assert.rejects(storage.commit({ append: [record(3, 3000)] }), {
      message: /the disk is full: free some space/,
    })
    disk.onOperation = () => undefined
    assert.equal((await storage.open()).records.length, 2)
    await storage.close()
  })

  it('reports that the data directory was deleted if opening a file fails with ENOENT', async () => {
    const { disk, storage } = await opened()
    disk.onOperation = (what) =>
      what.startsWith('open') ? { error: errorOf('ENOENT', 'no such file or directory'), effect: 'none' } : undefined
    const stage = { zxid: 1n, from: 0, chunks: [record(1).bytes] }
    await assert.rejects(storage.commit({ stage }), { message: /was deleted or replaced while/ })
    await storage.close()
  })

  it('recycles segments and keeps the number of files bounded', async () => {
    const { disk, storage } = await opened()
    const made = new Set<string>()
    disk.onOperation = (what) => {
      if (/^open spare.* create$/.test(what)) made.add(what)
      return undefined
    }
    for (let zxid = 1; zxid <= 200; zxid += 1) {
      const chunks = [record(zxid).bytes]
      const named = zxid % 5 === 0
      await storage.commit({
        append: [record(zxid, 1500)],
        ...(named ? { stage: { zxid: BigInt(zxid - 1), from: 0, chunks } } : {}),
        ...(named ? { checkpoint: { zxid: BigInt(zxid - 1), chunks: 1 }, purgeThrough: BigInt(zxid - 1) } : {}),
      })
      assert.ok(disk.list().length <= 9, disk.list().join(', '))
    }
    await storage.close()
    assert.ok(made.size <= 5, [...made].join(', '))
    assert.equal((await storageOn(disk).open()).records.length, 1)
  })

  it('creates no new log segment files in steady state, even if a checkpoint frees several segments at once', async () => {
    const { disk, storage } = await opened()
    const made: string[] = []
    for (let zxid = 1; zxid <= 64; zxid += 1) {
      await storage.commit({ append: [record(zxid, 3000)] })
      if (zxid % 8 > 0) continue
      const chunks = [record(zxid).bytes]
      await storage.commit({ stage: { zxid: BigInt(zxid), from: 0, chunks } })
      await storage.commit({ checkpoint: { zxid: BigInt(zxid), chunks: 1 }, purgeThrough: BigInt(zxid) })
      // By then, all required files exist.
      if (zxid < 24) continue
      disk.onOperation = (what) => {
        if (/^open spare.* create$/.test(what)) made.push(what)
        return undefined
      }
    }
    await storage.close()
    assert.deepEqual(made, [])
  })

  it('deletes a large checkpoint file by truncating it in steps, and survives a crash at any step', async () => {
    const chunks = Array.from({ length: 10 }, (_, index) => new Uint8Array(0x10_0000).fill(index))
    for (const survival of [nothingSurvives, everythingSurvives]) {
      const steps: string[] = []
      for (let cut = 0; cut === 0 || cut <= steps.length; cut += 1) {
        const { disk, storage } = await opened()
        await storage.commit({ stage: { zxid: 1n, from: 0, chunks }, checkpoint: { zxid: 1n, chunks: 10 } })
        const crashed = new Promise<void>((resolve) => {
          disk.onCrash = resolve
        })
        steps.length = 0
        disk.onOperation = (what) => {
          if (!what.endsWith('checkpoint-0000000001') && !what.includes('checkpoint-0000000001 ')) return undefined
          steps.push(what.split(' ')[0] as string)
          return steps.length === cut ? 'crash' : undefined
        }
        const next = { zxid: 2n, from: 0, chunks: [Uint8Array.of(2)] }
        await storage.commit({ stage: next, checkpoint: { zxid: 2n, chunks: 1 } })
        await Promise.race([crashed, storage.close()])
        const after = storageOn(disk.after(survival))
        assert.equal((await after.open()).checkpoint?.zxid, 2n)
        await after.close()
        if (cut === 0) assert.deepEqual(steps, 'open size truncate sync truncate sync close remove'.split(' '))
      }
    }
  })

  it('syncs a large checkpoint incrementally while writing it, and reports a failed background sync', async () => {
    const chunks = Array.from({ length: 4 }, (_, index) => new Uint8Array(0x4_0000).fill(index))
    for (const fails of [false, true]) {
      const { disk, storage } = await opened()
      let syncs = 0
      disk.onOperation = (what) => {
        if (!what.startsWith('sync staging')) return undefined
        syncs += 1
        return fails && syncs === 1
          ? { error: errorOf('EIO', 'input/output error, fdatasync'), effect: 'none' }
          : undefined
      }
      for (let from = 0; from < 40; from += 4) await storage.commit({ stage: { zxid: 1n, from, chunks } })
      assert.equal(syncs, fails ? 1 : 10)
      const outcome = storage.commit({ checkpoint: { zxid: 1n, chunks: 40 } })
      if (fails) await assert.rejects(outcome, { code: 'COORD_STORE_FAILED' })
      else await outcome
      const { checkpoint } = await storageOn(disk.after(nothingSurvives)).open()
      assert.equal(checkpoint?.chunks.length, fails ? undefined : 40)
      await storage.close()
    }
  })

  describe('FileStorage call order validation', () => {
    it('rejects a second open, a commit before open, concurrent commits and out-of-order records', async () => {
      const storage = storageOn(new VirtualFileDisk())
      await assert.rejects(storage.commit({}), /the storage is not open/)
      await storage.open()
      await assert.rejects(storage.open(), /reopened only after a failure/)
      const first = storage.commit({ append: [record(5)] })
      await assert.rejects(storage.commit({}), /commit is already in progress/)
      await first
      await assert.rejects(storage.commit({ append: [record(5)] }), /is not contiguous with the log/)
      await storage.close()
      await assert.rejects(storage.commit({}), { code: 'COORD_CLOSED' })
    })

    it('rejects out-of-order chunks and a checkpoint that does not match the staged chunks', async () => {
      for (const change of [
        { stage: { zxid: 2n, from: 1, chunks: [] } },
        { stage: { zxid: 1n, from: 2, chunks: [] } },
        { checkpoint: { zxid: 1n, chunks: 2 } },
        { checkpoint: { zxid: 2n, chunks: 1 } },
      ]) {
        const { storage } = await opened()
        await storage.commit({ stage: { zxid: 1n, from: 0, chunks: [new Uint8Array(3)] } })
        await assert.rejects(storage.commit(change), /staged/)
        await storage.close()
      }
    })
  })

  describe('FileStorage.open()', () => {
    it('rejects a directory that contains unrelated files, and leaves the files untouched', async () => {
      using directory = new TempFolder()
      const db = new ClassicLevel(directory.path)
      await db.put('a', 'theirs')
      await db.close()
      const before = (await readdir(directory.path)).sort()
      const storage = new FileStorage(directory.path)
      await assert.rejects(storage.open(), {
        code: 'COORD_STORE_FAILED',
        message: /cannot be used: the directory contains unrelated files \(.*CURRENT/,
      })
      await storage.close()
      assert.deepEqual((await readdir(directory.path)).sort(), before)
    })

    it('opens a directory that contains only lost+found and hidden files as a new store', async () => {
      using directory = new TempFolder()
      await mkdir(directory.at('lost+found'))
      await writeFile(directory.at('.nfs123'), '')
      const storage = new FileStorage(directory.path, { segmentBytes })
      await storage.open()
      await storage.close()
    })

    it('fails with COORD_STORE_FAILED if the directory cannot be created', async () => {
      for (const path of ['/dev/null', '/dev/null/store']) {
        const storage = new FileStorage(path)
        await assert.rejects(storage.open(), { code: 'COORD_STORE_FAILED', message: /the path is not a directory/ })
        await storage.close()
      }
    })
  })

  it('suggests a remedy if the Node permission model denies access', () => {
    const denied = Object.assign(new Error('fsync API is disabled'), { code: 'ERR_ACCESS_DENIED' })
    const { code, message } = asCoordError(denied, '/data')
    assert.equal(code, 'COORD_STORE_FAILED')
    assert.match(message, /start this process without --permission/)
  })

  describe('FileStorage locking and ownership', () => {
    it('LG14: rejects open() with COORD_STORE_LOCKED while another instance has the directory open', async () => {
      using directory = new TempFolder()
      const first = new FileStorage(directory.path, { segmentBytes })
      await first.open()
      const second = new FileStorage(`${directory.path}/../${directory.path.split('/').at(-1)}`, { segmentBytes })
      await assert.rejects(second.open(), {
        code: 'COORD_STORE_LOCKED',
        message: `another process uses the store ${directory.path}`,
      })
      await first.close()
      await second.open()
      await second.close()
    })

    it('locks the directory exclusively, even if its path exceeds the Unix socket path limit', async () => {
      using directory = new TempFolder()
      const deep = directory.at('d'.repeat(120))
      await mkdir(deep)
      for (const place of [directory.path, deep]) {
        const held = await lock(place)
        await assert.rejects(lock(place), { code: 'COORD_STORE_LOCKED' })
        await held.release()
        await (await lock(place)).release()
      }
      assert.deepEqual(await readdir(directory.path), ['d'.repeat(120)])
    })

    if (process.platform !== 'win32') {
      it('keeps the path locked after the directory is deleted and recreated', async () => {
        using directory = new TempFolder()
        const store = directory.at('store')
        const first = new FileStorage(store, { segmentBytes })
        await first.open()
        // The store would otherwise create its next segment during the deletion.
        await until('the preallocation', async () => (await readdir(store)).includes(segmentName(2)))
        await rm(store, { recursive: true })
        await assert.rejects(new FileStorage(store, { segmentBytes }).open(), {
          code: 'COORD_STORE_LOCKED',
          message: `another process uses a deleted directory formerly at ${store}: stop that process first`,
        })
        await first.close().catch(() => {})
        await using coord = await joinEnsemble({ storage: new FileStorage(store, { segmentBytes }) })
        assert.equal(coord.state, 'connected')
      })
    }

    if (process.platform === 'linux') {
      it('detects a directory lock held by a 0.1.0 process, regardless of that process’s Node.js version', async () => {
        using directory = new TempFolder()
        const { dev, ino } = await stat(directory.path, { bigint: true })
        const hash = createHash('sha256').update(`${dev}:${ino}`).digest('hex').slice(0, 32)
        const name = `\0embedded-coord/${hash}`
        // Node 20 pads the name with NULs; later versions do not.
        for (const path of [name, name.padEnd(108, '\0')]) {
          const other = createServer().listen({ path })
          await once(other, 'listening')
          await assert.rejects(lock(directory.path), { code: 'COORD_STORE_LOCKED' })
          await new Promise((resolve) => other.close(resolve))
        }
        await (await lock(directory.path)).release()
      })
    }

    if (process.platform !== 'win32') {
      it('makes its files readable only by their owner, regardless of the umask', async () => {
        using directory = new TempFolder()
        const umask = process.umask(0)
        try {
          for (const [name, create] of Object.entries({
            files: (path: string) => new FileStorage(path, { segmentBytes }),
            level: (path: string) => new ClassicLevel(path),
          })) {
            const store = directory.at('parent', name)
            await using coord = await joinEnsemble({ storage: create(store) })
            const snapshot = directory.at('snapshot')
            await coord.exportSnapshot(snapshot)
            assert.equal((await stat(store)).mode & 0o777, 0o700)
            assert.equal((await stat(snapshot)).mode & 0o777, 0o600)
            if (name === 'files')
              for (const file of await readdir(store))
                assert.equal((await stat(join(store, file))).mode & 0o777, 0o600, file)
          }
        } finally {
          process.umask(umask)
        }
      })
    }

    it('LG14: rejects writes from the previous process once another process opens the store, even without a working directory lock', async () => {
      using directory = new TempFolder()
      const unlocked = (): Storage =>
        new GuardedStorage(
          new FileStore(new NodeFiles(directory.path), segmentBytes, async () => ({ release: async () => {} })),
          true,
        )
      const first = unlocked()
      await first.open()
      await first.commit({ append: [record(1)] })
      const second = unlocked()
      await second.open()
      const chunks = [new Uint8Array(3)]
      const naming = { stage: { zxid: 1n, from: 0, chunks }, checkpoint: { zxid: 1n, chunks: 1 } }
      const locked = {
        code: 'COORD_STORE_LOCKED',
        message: /is no longer owned by this process: process \d+ of .+ has opened it$/,
      }
      await assert.rejects(first.commit({ append: [record(2)] }), locked)
      await assert.rejects(first.open(), locked)
      await first.close()
      await second.commit(naming)
      await second.commit({ append: [record(2, 70_000)] })
      const third = unlocked()
      await third.open()
      await assert.rejects(second.commit({ append: [record(3, 70_000)] }), locked)
      await second.close()
      await third.close()
      const storage = new FileStorage(directory.path, { segmentBytes })
      assert.match(plain(await storage.open()), /"1","3 bytes|"checkpoint":\["1"/)
      await storage.close()
    })
  })

  it('keeps every acknowledged write, regardless of when another process takes over', async () => {
    const outcomes = new Set<string>()
    for (let index = 0, hasMore = true; hasMore; index += 1) {
      const disk = new VirtualFileDisk()
      const [first, second] = [storageOn(disk), storageOn(disk)]
      await first.open()
      for (const zxid of [1, 2, 3]) await first.commit({ append: [record(zxid, 1500)] })
      const begun = disk.operations
      let writing: Promise<string> | undefined
      disk.onOperation = (_, at) => {
        if (at === begun + index)
          writing = first.commit({ append: [record(4, 3000)] }).then(
            () => 'acknowledged',
            (error: CoordError) => error.code,
          )
        return undefined
      }
      const found = await second.open()
      disk.onOperation = () => undefined
      hasMore = writing !== undefined
      const outcome = (await writing) ?? 'COORD_STORE_LOCKED'
      outcomes.add(outcome)
      const last = found.records.at(-1)?.last
      if (outcome === 'acknowledged') assert.equal(last, 4n, `operation ${index}`)
      else assert.equal(outcome, 'COORD_STORE_LOCKED')
      await assert.rejects(first.commit({ append: [record(5)] }), { code: 'COORD_STORE_LOCKED' })
      await second.commit({ append: [record(10, 1500)] })
      const { records } = await storageOn(disk.after(nothingSurvives)).open()
      assert.deepEqual(
        records.map((one) => one.last),
        [...found.records.map((one) => one.last), 10n],
      )
    }
    assert.deepEqual([...outcomes].sort(), ['COORD_STORE_LOCKED', 'acknowledged'])
  })

  it('rejects a delayed write that reaches the disk after another process has taken over, and keeps the store intact', async () => {
    const disk = new VirtualFileDisk()
    const files = disk.files()
    const late = new AbortController()
    let isHanging = false
    const hanging: Files = {
      ...files,
      open: async (name, mode) => {
        const file = await files.open(name, mode)
        const write: typeof file.write = async (parts, position) => {
          if (isHanging) await once(late.signal, 'abort')
          await file.write(parts, position)
        }
        return { ...file, write }
      },
    }
    const [first, second] = [storageOn(disk, hanging), storageOn(disk)]
    await first.open()
    await first.commit({ append: [record(1)] })
    isHanging = true
    const writing = assert.rejects(first.commit({ append: [record(2, 3000)] }), { code: 'COORD_STORE_LOCKED' })
    await new Promise(setImmediate)
    await second.open()
    await second.commit({ append: [record(10)] })
    late.abort()
    await writing
    await second.commit({ append: [record(11)] })
    const { records } = await storageOn(disk.after(nothingSurvives)).open()
    assert.deepEqual(
      records.map(({ last }) => last),
      [1n, 10n, 11n],
    )
  })

  it('refuses to open a copy of a store while the original is in use', async () => {
    using directory = new TempFolder()
    const [place, copy] = [directory.at('store'), directory.at('copy')]
    const first = new FileStorage(place, { segmentBytes })
    await first.open()
    await first.commit({ append: [record(1)] })
    await copyInUse(place, copy)
    const early = new FileStorage(copy, { segmentBytes })
    await assert.rejects(early.open(), { code: 'COORD_STORE_LOCKED', message: /of which it is a copy/ })
    await early.close()
    await first.close()
    const late = new FileStorage(copy, { segmentBytes })
    assert.equal((await late.open()).records.length, 1)
    await late.close()
  })

  it('allocates only about 3 MiB of disk space for a new store', async () => {
    using directory = new TempFolder()
    const storage = new FileStorage(directory.path)
    await storage.open()
    await storage.commit({ append: [record(1)] })
    await storage.close()
    const sizes = await Promise.all(
      (await readdir(directory.path)).map(async (name) => (await stat(directory.at(name))).size),
    )
    assert.ok(sizes.reduce((sum, size) => sum + size, 0) < 3.1 * 2 ** 20, sizes.join(', '))
  })
})
