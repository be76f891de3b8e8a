/** Data that LevelDB drops without an error. test/integration/system-calls has the tests with failing system calls. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import {
  cpSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { ClassicLevel } from 'classic-level'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { type Level, levelStorage } from '../../../adapters/storage-level/index.ts'
import { readStoppedLevelStore } from '../../../adapters/storage-level/read-stopped.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import type { StorageChange } from '../../../lib/ports/index.ts'
import { warningsOf } from '../../support/coords.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'

const appending = (zxid: number, length = 10): StorageChange => ({
  append: [{ first: BigInt(zxid), last: BigInt(zxid), bytes: randomBytes(length) }],
})

describe('a LevelDB store', () => {
  const folder = folderFor('each')
  const at = (...names: string[]): string => folder.at('db', ...names)
  const logs = (): string[] => readdirSync(at()).filter((name) => name.endsWith('.log'))
  const loss = { code: 'COORD_STORE_DAMAGED', message: /only 0 of at least 3 synced commits/ }

  /** Opens the store, appends records, and returns the number of records that it had before. */
  async function append(count: number, select = (db: ClassicLevel): Level => db): Promise<number> {
    await using db = new ClassicLevel(at())
    const storage = levelStorage(select(db))
    try {
      const { length } = (await storage.open()).records
      for (let added = 1; added <= count; added++) await storage.commit(appending(length + added))
      return length
    } finally {
      await storage.close()
    }
  }

  it('reports the loss of its only log at every start, and to a backup', async () => {
    await append(3)
    for (const log of logs()) truncateSync(at(log))
    await assert.rejects(readStoppedLevelStore(at(), undefined), loss)
    for (let start = 0; start < 2; start++) await assert.rejects(append(0), loss)
  })

  it('reports the loss of a single commit', async () => {
    await append(3)
    await append(1)
    for (const log of logs()) truncateSync(at(log))
    await assert.rejects(append(0), { ...loss, message: /only 3 of at least 4 synced commits/ })
  })

  it('opens a hard-linked backup, and still reports a loss in the original', async () => {
    await append(2)
    mkdirSync(folder.at('backup'))
    for (const name of readdirSync(at())) linkSync(at(name), folder.at('backup', name))
    await append(3)
    for (const log of logs()) truncateSync(at(log))
    await assert.rejects(append(0), { code: loss.code })
    rmSync(at(), { recursive: true })
    renameSync(folder.at('backup'), at())
    assert.equal(await append(0), 2)
  })

  it('opens older keys that were put back after the database was destroyed', async () => {
    const withDatabase = async <T>(act: (db: ClassicLevel) => Promise<T>): Promise<T> => {
      await using db = new ClassicLevel(at(), { keyEncoding: 'hex', valueEncoding: 'hex' })
      return await act(db)
    }
    await append(2)
    const dump = await withDatabase((db) => db.iterator().all())
    await append(3)
    await ClassicLevel.destroy(at())
    await withDatabase((db) => db.batch(dump.map(([key, value]) => ({ type: 'put', key, value }))))
    assert.equal(await append(0), 2)
  })

  it('leaves a directory that FileStorage accepts after the database was destroyed', async () => {
    await append(2)
    await ClassicLevel.destroy(at())
    await using coord = await joinEnsemble({ storage: new FileStorage(at()) })
    assert.equal(await coord.create('/a'), '/a')
  })

  it('reports a loss only for the sublevel that has suffered it', async () => {
    await append(5, (db) => db.sublevel('a'))
    await append(3, (db) => db.sublevel('b'))
    for (const log of logs()) truncateSync(at(log))
    assert.equal(await append(0, (db) => db.sublevel('a')), 5)
    await assert.rejects(
      append(0, (db) => db.sublevel('b')),
      loss,
    )
  })

  it('records its commits without being closed', async () => {
    const storage = levelStorage(new ClassicLevel(at()))
    await storage.open()
    await storage.commit(appending(1))
    await until('the bound is written', () => readFileSync(at('coord-commits-0')).readBigUInt64BE() === 1n)
    await storage.close()
  })

  const harmless: Record<string, { records: number; change: (backup: string) => unknown }> = {
    'it was cleared': {
      records: 0,
      change: async () => {
        await using db = new ClassicLevel(at())
        await db.clear()
      },
    },
    'it was destroyed': { records: 0, change: () => ClassicLevel.destroy(at()) },
    'a copy was restored whose bound is newer than its log': {
      records: 2,
      change: (backup) => {
        cpSync(at('coord-commits-0'), `${backup}/coord-commits-0`)
        rmSync(at(), { recursive: true })
        cpSync(backup, at(), { recursive: true })
      },
    },
    'a power failure has emptied its bound': { records: 5, change: () => truncateSync(at('coord-commits-0')) },
    'a power failure has garbled its bound': {
      records: 5,
      change: () => writeFileSync(at('coord-commits-0'), Buffer.alloc(12, 0x7f)),
    },
    'an older release has used it since an interrupted opening': {
      records: 5,
      change: (backup) => cpSync(backup, at('coord-opening'), { recursive: true }),
    },
  }
  for (const [title, { records, change }] of Object.entries(harmless))
    it(`opens after ${title}`, async () => {
      await append(2)
      cpSync(at(), folder.at('backup'), { recursive: true })
      await append(3)
      await change(folder.at('backup'))
      assert.equal(await append(1), records)
      assert.equal(await append(0), records + 1)
    })

  it('keeps its log while LevelDB cannot confirm that it was read', async function () {
    if (process.platform === 'win32') this.skip()
    await append(3)
    const before = logs()
    rmSync(at('LOG'))
    for (const name of ['LOG', 'LOG.old']) mkdirSync(at(name, 'obstacle'), { recursive: true })
    await assert.rejects(append(0), { code: 'COORD_STORE_FAILED' })
    assert.ok(before.every((log) => logs().includes(log)))
    rmSync(at('LOG'), { recursive: true })
    assert.equal(await append(0), 3)
  })

  for (const method of ['put', 'clear'] as const)
    it(`replaces its log before it acknowledges a commit, if a concurrent ${method} reports its failure late`, async () => {
      await using db = new ClassicLevel(at())
      const failLate = () =>
        new Promise((_, reject) => db.once('write', () => setTimeout(reject, 50, new Error('full'))))
      await db.put('key', 'value')
      let isWriting = false
      const name = method === 'put' ? '_put' : '_batch'
      const write = Reflect.get(db, name).bind(db)
      Reflect.set(db, name, (...args: [string | { key: unknown }[]]) => {
        if (typeof args[0] !== 'string' && String(args[0][0]?.key) !== 'key') return write(...args)
        isWriting = true
        return failLate()
      })
      const storage = levelStorage(db.sublevel('coord'))
      await storage.open()
      await storage.commit(appending(1))
      const before = logs()
      const failed = assert.rejects(method === 'put' ? db.put('key', 'value') : db.clear({ gte: 'key' }), /full/)
      await until('the write begins', () => isWriting)
      await storage.commit(appending(2))
      assert.ok(!logs().some((log) => before.includes(log)))
      await failed
      await storage.close()
    })

  it('commits beside a long clear without replacing its log, and finishes that clear before it closes', async () => {
    await using db = new ClassicLevel(at(), { writeBufferSize: 2 ** 26 })
    const storage = levelStorage(db.sublevel('coord'))
    await storage.open()
    await storage.commit(appending(1))
    await db.batch(Array.from({ length: 50_000 }, (_, index) => ({ type: 'put', key: `k${1e6 + index}`, value: '' })))
    const before = logs()
    const cleared = db.clear({ gte: 'k', lt: 'k1049999', reverse: true, limit: 49_998 })
    await storage.commit(appending(2))
    assert.deepEqual(logs(), before)
    await storage.close()
    await Promise.all([db.close(), cleared])
    await db.open()
    assert.deepEqual(await db.keys({ gte: 'k' }).all(), ['k1000000', 'k1049999'])
  })

  it('clears as LevelDB does with a closing snapshot, or with the options of an iterator', async () => {
    await using db = new ClassicLevel(at())
    levelStorage(db.sublevel('coord'))
    await db.batch(Array.from({ length: 4000 }, (_, index) => ({ type: 'put', key: `${1000 + index}`, value: '' })))
    const snapshot = db.snapshot()
    await Promise.all([db.clear({ lt: '3000', snapshot }), snapshot.close()])
    const range = { gt: '3000', keys: false, signal: AbortSignal.abort() }
    await db.clear(range)
    assert.deepEqual(await db.keys().all(), ['3000'])
  })

  it('opens a database that another object has open with multithreading', async () => {
    await append(3)
    await using first = new ClassicLevel(at(), { multithreading: true })
    await first.open()
    const storage = levelStorage(new ClassicLevel(at(), { multithreading: true }))
    assert.equal((await storage.open()).records.length, 3)
    await storage.close()
  })

  it('closes its member if the database of its sublevel must be reopened', async () => {
    await using db = new ClassicLevel(at())
    await using coord = await joinEnsemble({ storage: db.sublevel('coord') })
    warningsOf(coord)
    rmSync(at('CURRENT'))
    await assert.rejects(coord.create('/a'))
    await until('the member closes', () => coord.state === 'closed')
    assert.match(coord.explain().failure ?? '', /CURRENT was deleted.*must be reopened/)
  })

  it('merges new tables when it is quiet, so that no large compaction waits for a crowded disk', async () => {
    const db = new ClassicLevel(at(), { writeBufferSize: 2 ** 20 })
    const storage = levelStorage(db)
    await storage.open()
    // Two tables go to deeper levels, and LevelDB leaves up to three in level 0.
    for (let zxid = 1; zxid <= 5; zxid++) await storage.commit(appending(zxid, 2 ** 21))
    await until('a merge begins', () => readFileSync(at('LOG'), 'utf8').includes("level-0 from 'coord/seal'"))
    await until('level 0 is empty', () => db.getProperty('leveldb.num-files-at-level0') === '0')
    await storage.close()
  })
})
