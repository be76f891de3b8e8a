/** Takeovers by a process that the directory lock cannot exclude, such as a process in another container. */
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { FileStore } from '../../../../adapters/storage-file/file-store.ts'
import type { Files, OpenFile } from '../../../../adapters/storage-file/files.ts'
import { GuardedStorage } from '../../../../adapters/storage-shared/guarded-storage.ts'
import type { Storage, StorageChange } from '../../../../lib/ports/index.ts'
import { Model, plain, record, script } from './model.ts'
import { errorOf, everythingSurvives, nothingSurvives, VirtualFileDisk } from './virtual-files.ts'

const segmentBytes = 0x2000

function storageIn(scope: string, files: Files): Storage {
  const lock = async () => ({ reach: scope, release: async () => {} })
  return new GuardedStorage(new FileStore(files, segmentBytes, lock), true)
}

/** A process that freezes at the first operation for which `freezesAt` returns true. */
class FreezingProcess {
  readonly storage: Storage
  freezesAt: (operation: string) => boolean = () => false
  isFrozen = false
  thaw: () => void = () => {}
  readonly #thawed = new Promise<void>((resolve) => {
    this.thaw = resolve
  })

  constructor(disk: VirtualFileDisk, scope = 'first') {
    const files = disk.files()
    this.storage = storageIn(scope, {
      ...files,
      list: () => this.#run('list', () => files.list()),
      syncDirectory: () => this.#run('sync', () => files.syncDirectory()),
      rename: (from, to) => this.#run(`rename ${from}`, () => files.rename(from, to)),
      remove: (name) => this.#run(`remove ${name}`, () => files.remove(name)),
      open: async (name, mode) => this.#wrap(name, await this.#run(`open ${name}`, () => files.open(name, mode))),
    })
  }

  #wrap(name: string, file: OpenFile): OpenFile {
    return {
      ...file,
      write: (parts, position) => this.#run(`write ${name}`, () => file.write(parts, position)),
      truncate: (bytes) => this.#run(`truncate ${name}`, () => file.truncate(bytes)),
      sync: () => this.#run(`sync ${name}`, () => file.sync()),
    }
  }

  async #run<T>(operation: string, act: () => Promise<T>): Promise<T> {
    this.isFrozen ||= this.freezesAt(operation)
    if (this.isFrozen) await this.#thawed
    return act()
  }
}

const stateAfterCrash = async (disk: VirtualFileDisk): Promise<string> =>
  plain(await storageIn('reader', disk.after(nothingSurvives).files()).open())

const zxidsAfterCrash = async (disk: VirtualFileDisk): Promise<bigint[]> =>
  (await storageIn('reader', disk.after(nothingSurvives).files()).open()).records.map(({ last }) => last)

/** The states of the store before and after each change of the script. */
function scriptStates(): string[] {
  const model = new Model()
  const states = [model.state]
  for (const change of script) {
    model.apply(change)
    states.push(model.state)
  }
  return states
}

/** The new owner's changes while the previous owner is frozen. They start a segment and leave a checkpoint staged. */
const whileFrozen: readonly StorageChange[] = [
  { append: [record(100, 3500)] },
  { append: [record(101, 500)], stage: { zxid: 99n, from: 0, chunks: [new Uint8Array(700).fill(9)] } },
]
const afterThaw: StorageChange = { checkpoint: { zxid: 99n, chunks: 1 }, append: [record(102)] }

/** Opens the store in a process whose next log write freezes, and starts that write. */
async function withFrozenWrite(disk: VirtualFileDisk): Promise<{ thaw: () => void; commit: Promise<void> }> {
  const first = new FreezingProcess(disk)
  await first.storage.open()
  await first.storage.commit({ append: [record(1)] })
  await setImmediate()
  first.freezesAt = (operation) => operation.startsWith('write journal')
  const commit = first.storage.commit({ append: [record(2, 900)] })
  await setImmediate()
  assert.ok(first.isFrozen)
  return { thaw: first.thaw, commit }
}

describe('FileStorage when another process takes ownership of the directory', () => {
  it('keeps the acknowledged writes of both processes, no matter at which file operation the previous owner stalls', async () => {
    const states = scriptStates()
    let index = 0
    for (; ; index += 1) {
      const disk = new VirtualFileDisk()
      const first = new FreezingProcess(disk)
      await first.storage.open()
      let operations = 0
      let at = ''
      first.freezesAt = (operation) => {
        at = `operation ${index} (${operation})`
        return operations++ === index
      }
      let acknowledged = 0
      const playing = (async () => {
        for (const change of script) {
          await first.storage.commit(change)
          acknowledged += 1
        }
      })().catch(() => {})
      // The virtual disk uses only microtasks, so the script runs until it freezes or ends.
      await setImmediate()
      if (!first.isFrozen) break

      const second = storageIn('second', disk.files())
      const found = await second.open()
      for (const change of whileFrozen) await second.commit(change)
      first.thaw()
      await playing
      await first.storage.close()
      await second.commit(afterThaw)

      assert.ok(states.slice(acknowledged, acknowledged + 2).includes(plain(found)), `${at}: a write was lost`)
      const model = new Model()
      for (const change of [{ values: found.values, append: found.records }, ...whileFrozen, afterThaw])
        model.apply(change)
      assert.equal(await stateAfterCrash(disk), model.state, at)
    }
    assert.ok(index > 100, `${index} operations`)
  })

  it("keeps the new owner's acknowledged writes if the previous owner stalls at any step of open()", async () => {
    let index = 0
    for (; ; index += 1) {
      const disk = new VirtualFileDisk()
      const creator = storageIn('creator', disk.files())
      await creator.open()
      await creator.commit({ append: [record(1)] })
      await creator.close()
      const first = new FreezingProcess(disk)
      let isOwner = false
      let operations = 0
      let at = ''
      first.freezesAt = (operation) => {
        const isFreezing = isOwner && operations++ === index
        isOwner ||= operation === 'rename owner-new'
        at = `operation ${index} (${operation})`
        return isFreezing
      }
      const opening = first.storage.open().catch(() => {})
      await setImmediate()
      if (!first.isFrozen) break

      const second = storageIn('second', disk.files())
      await second.open()
      for (const change of [{ append: [record(2)] }, ...whileFrozen]) await second.commit(change)
      first.thaw()
      await opening
      await first.storage.close()
      await second.close()
      assert.deepEqual(await zxidsAfterCrash(disk).catch(String), [1n, 2n, 100n, 101n], at)
    }
    assert.ok(index > 20, `${index} operations`)
  })

  it("keeps the new owner's checkpoint if the previous owner froze before it renamed a staging file", async () => {
    const disk = new VirtualFileDisk()
    const stage = (zxid: bigint): StorageChange => ({ stage: { zxid, from: 0, chunks: [new Uint8Array(9)] } })
    const first = new FreezingProcess(disk)
    await first.storage.open()
    first.freezesAt = (operation) => operation.startsWith('rename staging')
    const commit = first.storage.commit({ ...stage(1n), checkpoint: { zxid: 1n, chunks: 1 } })
    await setImmediate()
    assert.ok(first.isFrozen)
    const second = storageIn('second', disk.files())
    await second.open()
    await second.commit({ ...stage(2n), checkpoint: { zxid: 2n, chunks: 1 } })
    await second.commit(stage(3n))
    first.thaw()
    await assert.rejects(commit)
    await second.close()
    const { checkpoint } = await storageIn('reader', disk.files()).open()
    assert.equal(checkpoint?.zxid, 2n)
  })

  it('keeps the new owner’s data if the new owner resets the store while the previous owner is stalled in log segment preallocation', async () => {
    const disk = new VirtualFileDisk()
    const first = new FreezingProcess(disk)
    first.freezesAt = (operation) => operation === 'write spare-0000000002'
    await first.storage.open()
    await setImmediate()
    assert.ok(first.isFrozen)
    const second = new FileStore(disk.files(), segmentBytes, () => assert.fail('a reset takes no lock'))
    await second.overwrite({ append: [record(10)] })
    first.thaw()
    await first.storage.close()
    assert.deepEqual(await zxidsAfterCrash(disk), [10n])
  })

  // The larger record does not fit into the current segment.
  for (const bytes of [10, 3900])
    it(`survives a crash during a takeover that a late checkpoint frame with ${bytes} bytes has raced @slow`, async () => {
      const disk = new VirtualFileDisk()
      const first = new FreezingProcess(disk)
      await first.storage.open()
      await first.storage.commit({ append: [record(1)], stage: { zxid: 1n, from: 0, chunks: [new Uint8Array(9)] } })
      await setImmediate()
      first.freezesAt = (operation) => operation.startsWith('write journal')
      const commit = first.storage.commit({ checkpoint: { zxid: 1n, chunks: 1 }, append: [record(2, bytes)] })
      await setImmediate()
      // The new owner has read the log, and is about to copy it.
      const second = new FreezingProcess(disk, 'second')
      second.freezesAt = (operation) => operation.startsWith('open spare')
      const opening = second.storage.open()
      await setImmediate()
      assert.ok(first.isFrozen && second.isFrozen)
      first.thaw()
      await assert.rejects(commit, { code: 'COORD_STORE_LOCKED' })
      const crashes: [string, VirtualFileDisk][] = []
      disk.onOperation = (at) =>
        void crashes.push([at, disk.after(nothingSurvives)], [at, disk.after(everythingSurvives)])
      second.thaw()
      await opening
      for (const [at, crashed] of crashes)
        assert.match(await zxidsAfterCrash(crashed).then(String, String), /^1(,2)?$/, at)
    })

  it("fences the previous owner's pending write even if the first attempt to take over fails", async () => {
    for (let index = 0, hasFailed = true; hasFailed; index += 1) {
      const disk = new VirtualFileDisk()
      const { thaw, commit } = await withFrozenWrite(disk)
      const failsAt = disk.operations + index
      disk.onOperation = (_, at) => (at === failsAt ? { error: errorOf('EIO', 'injected'), effect: 'none' } : undefined)
      const attempt = storageIn('second', disk.files())
      await attempt.open().catch(() => {})
      hasFailed = disk.operations > failsAt
      disk.onOperation = () => undefined
      await attempt.close()
      const second = storageIn('second', disk.files())
      await second.open()
      await second.commit({ append: [record(10)] })
      thaw()
      await assert.rejects(commit, { code: 'COORD_STORE_LOCKED' })
      assert.deepEqual(await zxidsAfterCrash(disk), [1n, 10n], `operation ${index}`)
    }
  })

  it("fences the previous owner's pending write if the owner file was deleted before the takeover", async () => {
    const disk = new VirtualFileDisk()
    const { thaw, commit } = await withFrozenWrite(disk)
    disk.put('owner', undefined)
    const second = storageIn('second', disk.files())
    await second.open()
    await second.commit({ append: [record(10)] })
    thaw()
    await assert.rejects(commit, { code: 'COORD_STORE_LOCKED' })
    assert.deepEqual(await zxidsAfterCrash(disk), [1n, 10n])
  })

  for (const [name, contents] of Object.entries({ deleted: undefined, emptied: new Uint8Array() })) {
    it(`does not acknowledge a pending write if the owner file was ${name} after the takeover`, async () => {
      const disk = new VirtualFileDisk()
      const { thaw, commit } = await withFrozenWrite(disk)
      await storageIn('second', disk.files()).open()
      disk.put('owner', contents)
      thaw()
      await assert.rejects(commit, { code: 'COORD_STORE_FAILED', message: /owner was deleted or emptied/ })
    })
  }

  it('can be reopened and written to if the owner file was deleted but no other process has opened the store', async () => {
    const disk = new VirtualFileDisk()
    const storage = storageIn('first', disk.files())
    await storage.open()
    disk.put('owner', undefined)
    await assert.rejects(storage.commit({}), { code: 'COORD_STORE_FAILED' })
    await storage.open()
    await storage.commit({ append: [record(1)] })
    assert.deepEqual(await zxidsAfterCrash(disk), [1n])
  })

  it('rejects commits from the previous owner without writing to the log', async () => {
    const disk = new VirtualFileDisk()
    const first = storageIn('first', disk.files())
    await first.open()
    await storageIn('second', disk.files()).open()
    const { durableWrites } = disk
    await assert.rejects(first.commit({ append: [record(1)] }), { code: 'COORD_STORE_LOCKED' })
    assert.equal(disk.durableWrites, durableWrites)
  })

  it('reports the takeover, not a disk failure, if the takeover makes a pending write fail', async () => {
    const disk = new VirtualFileDisk()
    const { thaw, commit } = await withFrozenWrite(disk)
    await storageIn('second', disk.files()).open()
    disk.onOperation = (operation) =>
      operation.startsWith('write') ? { error: errorOf('ESTALE', 'injected'), effect: 'none' } : undefined
    thaw()
    await assert.rejects(commit, { code: 'COORD_STORE_LOCKED' })
  })

  it('does not copy the log to fence the previous owner if the directory lock shows that the previous owner has stopped', async () => {
    const disk = new VirtualFileDisk()
    const first = storageIn('first', disk.files())
    await first.open()
    await first.close()
    const renames: string[] = []
    disk.onOperation = (operation) => {
      if (/^rename .* journal-0+1$/.test(operation)) renames.push(operation)
      return undefined
    }
    await storageIn('first', disk.files()).open()
    assert.deepEqual(renames, [])
  })
})
