/** The syncs between one owner's last write and the next owner's first, during which a shared member is unavailable. */
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { FileStore } from '../../../../adapters/storage-file/file-store.ts'
import type { Files } from '../../../../adapters/storage-file/files.ts'
import { record } from './model.ts'
import { nothingSurvives, VirtualFileDisk } from './virtual-files.ts'

/** A store whose syncs and durable writes finish only in `syncsOf`. */
class SlowStore {
  readonly store: FileStore
  readonly #waiting: (() => void)[] = []

  constructor(disk: VirtualFileDisk) {
    const files = disk.files()
    const delay = (): Promise<void> => new Promise((resolve) => this.#waiting.push(resolve))
    const slow: Files = {
      ...files,
      syncDirectory: () => delay().then(() => files.syncDirectory()),
      async open(name, mode) {
        const file = await files.open(name, mode)
        return {
          ...file,
          sync: () => delay().then(() => file.sync()),
          write: mode === 'durable' ? (parts, at) => delay().then(() => file.write(parts, at)) : file.write.bind(file),
        }
      },
    }
    this.store = new FileStore(slow, 2 ** 20, async () => ({ reach: 'one machine', release: async () => {} }))
  }

  /** Runs a task to its end, and counts the consecutive syncs that it waited for. */
  async syncsOf(task: Promise<unknown>): Promise<number> {
    const finished = task.then(() => true)
    let count = 0
    while (!(await Promise.race([finished, setImmediate(false)]))) {
      if (this.#waiting.length > 0) count += 1
      for (const finish of this.#waiting.splice(0)) finish()
    }
    return count
  }
}

describe('handing over a file store on a slow disk', () => {
  let disk: VirtualFileDisk
  let first: SlowStore

  beforeEach(async () => {
    disk = new VirtualFileDisk()
    first = new SlowStore(disk)
    await first.syncsOf(first.store.open(false))
    await first.syncsOf(first.store.write({ append: [record(1)] }))
  })

  async function reopenAfterPowerLoss(): Promise<void> {
    const next = new SlowStore(disk.after(nothingSurvives))
    const opening = next.store.open(false)
    await next.syncsOf(opening)
    assert.deepEqual(
      (await opening).records.map(({ last }) => last),
      [record(1).last],
    )
  }

  it('closes after three syncs, although the next segment is being preallocated', async () => {
    assert.ok(disk.list().includes('spare-0000000002'))
    assert.equal(await first.syncsOf(first.store.close()), 3)
    assert.deepEqual(disk.list(), ['journal-0000000001', 'journal-0000000002', 'owner'])
    await reopenAfterPowerLoss()
  })

  it('opens after five syncs, although a preallocated segment must be discarded', async () => {
    await first.syncsOf(first.store.reclaimSpace())
    await first.syncsOf(first.store.close())
    assert.ok(disk.list().includes('journal-0000000002'))
    const next = new SlowStore(disk)
    assert.equal(await next.syncsOf(next.store.open(false)), 5)
    await reopenAfterPowerLoss()
  })
})
