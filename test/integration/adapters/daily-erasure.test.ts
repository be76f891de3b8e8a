/** The daily checkpoint with which a member rids a built-in store of deleted data. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { levelStorage } from '../../../adapters/storage-level/index.ts'
import type { Storage, StorageChange } from '../../../lib/ports/index.ts'
import { SystemClock } from '../../../lib/runtime/time/system-clock.ts'
import { kill, nextMessage, startProgram } from '../../support/children.ts'
import { capturedWarnings, replaced } from '../../support/system-faults.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'
import { FaultyLevel } from './faulty-level.ts'
import { Model, plain, record, script } from './storage-file/model.ts'
import { storeKinds } from './store-kinds.ts'

const hourMs = 3_600_000

/** Passes every commit to `onCommit` first. */
function observed(storage: Storage, onCommit: (change: StorageChange) => void): Storage {
  const commit = storage.commit.bind(storage)
  storage.commit = async (change) => {
    onCommit(change)
    await commit(change)
  }
  return storage
}

describe('the daily erasure of deleted data', () => {
  const folder = folderFor('each')
  let skippedMs = 0
  let clock: Disposable
  beforeEach(() => {
    skippedMs = 0
    clock = replaced(SystemClock.prototype, 'wallNow', () => () => Date.now() + skippedMs)
  })
  afterEach(() => clock[Symbol.dispose]())

  const filesWith = (bytes: Uint8Array): string[] =>
    readdirSync(folder.path).filter((name) => readFileSync(join(folder.path, name)).includes(Buffer.from(bytes)))

  /** Makes the member consider a checkpoint, and waits until it would have begun. */
  async function work(coord: Coord<Uint8Array>): Promise<void> {
    for (let count = 0; count < 20; count += 1) await coord.counter('/visits').add()
  }

  for (const kind of storeKinds) {
    describe(kind.name, () => {
      let erasures = 0
      const start = () =>
        joinEnsemble({
          storage: observed(kind.create(folder.path), ({ checkpoint }) => {
            if (checkpoint?.erases) erasures += 1
          }),
        })
      async function passDay(): Promise<void> {
        const before = erasures
        skippedMs += 24 * hourMs
        await until('an erasure', () => erasures > before)
      }
      beforeEach(() => {
        erasures = 0
      })

      it('removes a deleted value from the files of an idle member within three days', async () => {
        const [deleted, kept] = [randomBytes(32), randomBytes(32)]
        let coord = await start()
        await coord.create('/kept', kept)
        await coord.create('/customer', deleted)
        await passDay()
        await coord.delete('/customer')
        await coord.close()
        assert.notDeepEqual(filesWith(deleted), [])
        coord = await start()
        for (let day = 0; day < 3; day += 1) await passDay()
        await coord.close()
        assert.deepEqual(filesWith(deleted), [])
        await using again = await start()
        assert.deepEqual(Buffer.from((await again.getData('/kept')).data ?? []), kept)
        assert.equal(erasures, 4)
      })

      it('is not postponed by restarts', async () => {
        for (const hours of [0, 10, 10]) {
          skippedMs += hours * hourMs
          await using coord = await start()
          await work(coord)
        }
        assert.equal(erasures, 0)
        skippedMs += 5 * hourMs
        await using _ = await start()
        await until('an erasure', () => erasures === 1)
      })

      it('leaves no record in a recycled file of a busy store', async () => {
        const deleted = randomBytes(32)
        const storage = kind.create(folder.path)
        await storage.open()
        let zxid = 0n
        async function writeAndCheckpoint(count: number, filler: Uint8Array, erases?: true): Promise<void> {
          for (let index = 0; index < count; index += 1) {
            zxid += 1n
            await storage.commit({ append: [{ first: zxid, last: zxid, bytes: Buffer.alloc(9000, filler) }] })
          }
          const stage = { zxid: zxid - 1n, from: 0, chunks: [new Uint8Array(9)] }
          const checkpoint = { zxid: stage.zxid, chunks: 1, ...(erases && { erases }) }
          await storage.commit({ stage, checkpoint, purgeThrough: stage.zxid })
          await storage.reclaimSpace?.()
        }
        for (let round = 0; round < 3; round += 1) await writeAndCheckpoint(30, deleted)
        for (let day = 0; day < 3; day += 1) await writeAndCheckpoint(2, randomBytes(32), true)
        await storage.close()
        assert.deepEqual(filesWith(deleted), [])
      })

      it('loses no acknowledged write when the process is killed among frequent erasures', async () => {
        for (let round = 1; round <= 6; round += 1) {
          const child = startProgram(new URL('./erasing-writer.ts', import.meta.url), [kind.name, folder.path])
          let acknowledged = 0
          for (let count = 0; count < 5 + round; count += 1) acknowledged = await nextMessage<number>(child)
          await kill(child)
          const storage = kind.create(folder.path)
          const { checkpoint, records } = await storage.open()
          await storage.close()
          const zxid = Number(checkpoint?.zxid)
          assert.equal(String(Buffer.concat(checkpoint?.chunks ?? [])), `state ${zxid}`)
          assert.deepEqual(
            records.map(({ last }) => Number(last)),
            records.map((_, index) => zxid + 1 + index),
          )
          assert.ok(zxid + records.length >= acknowledged)
        }
      })

      it('is not repeated after a failure', async () => {
        using _warnings = capturedWarnings()
        let attempts = 0
        const storage = observed(kind.create(folder.path), ({ stage }) => {
          if (stage === undefined) return
          attempts += 1
          throw new Error('EDQUOT: disk quota exceeded')
        })
        await using coord = await joinEnsemble({ storage })
        skippedMs += 24 * hourMs
        await until('an attempt', () => attempts === 1)
        await until('a write', () =>
          work(coord).then(
            () => true,
            () => false,
          ),
        )
        // The pause after a failed checkpoint is measured on the monotonic clock.
        using _ = replaced(
          SystemClock.prototype,
          'now',
          (now) =>
            function (this: SystemClock) {
              return (now.call(this) as number) + 6000
            },
        )
        await until('a write', () =>
          work(coord).then(
            () => true,
            () => false,
          ),
        )
        assert.equal(attempts, 1)
      })
    })
  }

  it('leaves each change whole or absent if the machine of a level store crashes', async () => {
    for (const fault of ['fails', 'fails after it was written'] as const) {
      for (const [index, last] of script.entries()) {
        if (!last.checkpoint?.erases) continue
        const [db, model] = [new FaultyLevel(), new Model()]
        const storage = levelStorage(db, { durable: true })
        await storage.open()
        for (const change of script.slice(0, index)) {
          await storage.commit(change)
          model.apply(change)
        }
        const before = model.state
        model.apply(last)
        db.fault = fault
        await assert.rejects(storage.commit(last))
        const survivor = levelStorage(await db.afterCrash(), { durable: true })
        assert.equal(plain(await survivor.open()), before)
        await survivor.commit(last)
        assert.equal(plain((await survivor.readBack?.()) ?? assert.fail()), model.state)
        await survivor.commit({ append: [record(1000)] })
      }
    }
  })

  it('does not concern a custom store', async () => {
    const changes: StorageChange[] = []
    const storage: Storage = {
      durable: true,
      open: async () => ({ values: new Map(), checkpoint: undefined, records: [] }),
      commit: async (change) => void changes.push(change),
      close: async () => {},
    }
    await using coord = await joinEnsemble({ storage })
    skippedMs += 72 * hourMs
    await work(coord)
    assert.ok(changes.length > 20)
    assert.ok(changes.every(({ stage, values }) => stage === undefined && !values?.has('erased')))
  })
})
