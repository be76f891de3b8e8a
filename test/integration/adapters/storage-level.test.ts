import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import { cp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { ClassicLevel } from 'classic-level'
import { MemoryLevel } from 'memory-level'
import { type Operation, stageChange } from '../../../adapters/storage-level/change.ts'
import { type Level, levelStorage } from '../../../adapters/storage-level/index.ts'
import { emptyLedger } from '../../../adapters/storage-level/ledger.ts'
import type { CoordError } from '../../../lib/base/errors.ts'
import type { LogRecord, Storage, StorageChange, StoredState } from '../../../lib/ports/index.ts'
import { type StorageFixture, storageSuite } from '../../../lib/suites/index.ts'
import { copyInUse } from '../../support/copy-in-use.ts'
import { reasonOf } from '../../support/outcomes.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { type Fault, FaultyLevel } from './faulty-level.ts'

describe('levelStorage', () => {
  describe('over MemoryLevel', () => {
    storageSuite({
      test: it,
      factory() {
        const db = new MemoryLevel()
        return { storage: () => levelStorage(db) }
      },
    })
  })

  describe('over a MemoryLevel sublevel with other encodings, declared permanent', () => {
    storageSuite({
      test: it,
      factory() {
        const db = new MemoryLevel<string, unknown>({ storeEncoding: 'view', valueEncoding: 'json' })
        return { storage: () => levelStorage(db.sublevel('member'), { durable: true }) }
      },
    })
  })

  for (const durable of [true, false]) {
    describe(`over a disk that loses unsynced writes, ${durable ? 'durable' : 'not durable'}`, () => {
      storageSuite({ test: it, factory: () => faultyFixture(durable) })
    })
  }

  describe('over ClassicLevel', () => {
    storageSuite({ test: it, factory: () => classicFixture() })
  })

  describe('levelStorage on a database shared with the application', () => {
    it("leaves the application's keys untouched", async () => {
      const db = new MemoryLevel()
      await db.batch(['a', 'coord', 'coorc/x', 'coord0', 'z'].map((key) => ({ type: 'put', key, value: 'theirs' })))
      await write(db, { append: [record(1)], values: new Map([['epoch', bytes(1)]]) })
      const { records } = await read(db)
      assert.equal(records.length, 1)
      await db.open()
      assert.deepEqual(await db.getMany(['a', 'coord', 'coorc/x', 'coord0', 'z']), Array(5).fill('theirs'))
    })
  })

  describe('the durable option', () => {
    it('defaults to true only if the database is persistent', async () => {
      using directory = new TempFolder()
      const db = new ClassicLevel(directory.path)
      assert.equal(levelStorage(db).durable, true)
      await db.close()
      assert.equal(levelStorage(new MemoryLevel()).durable, false)
    })

    for (const durable of [true, false]) {
      it(`makes each commit a single ${durable ? 'synced' : 'unsynced'} batch when set to ${durable}`, async () => {
        const db = new FaultyLevel()
        const storage = levelStorage(db, { durable })
        await storage.open()
        await storage.commit({ append: [record(1), record(2)], values: new Map([['epoch', bytes(1)]]) })
        await storage.commit({ purgeThrough: 2n })
        await storage.close()
        assert.deepEqual(db.batches, [{ sync: durable }, { sync: durable }])
      })
    }
  })

  describe('levelStorage key layout', () => {
    it('sorts the keys of one commit next to each other, with no data keys of earlier commits between them', () => {
      const ledger = emptyLedger()
      const written = new Set<string>()
      let position = 0n
      const write = (change: StorageChange): void => {
        const keys = stageChange(ledger, change).map((operation: Operation) => operation.key)
        const [least, most] = [keys.reduce(lesser), keys.reduce(greater)]
        const between = [...written].filter((key) => least < key && key < most && !keys.includes(key))
        if (change.checkpoint === undefined) assert.deepEqual(between, between.length === 0 ? [] : ['coord/manifest'])
        for (const key of keys) written.add(key)
      }
      for (const zxid of [100n, 200n, 300n]) {
        for (let from = 0; from < 20; from += 1) {
          position += 1n
          write({ append: [record(Number(position))], stage: { zxid, from, chunks: [bytes(from)] } })
        }
        write({ checkpoint: { zxid, chunks: 20 }, purgeThrough: position - 5n })
      }
    })
  })

  describe('levelStorage when a commit fails', () => {
    const faults: Fault[] = ['fails', 'fails after it was written']
    for (const fault of faults) {
      /** Returns a storage whose second commit has failed, on a disk that works again. */
      const afterFailure = async (): Promise<{ db: FaultyLevel; storage: Storage }> => {
        const db = new FaultyLevel()
        const storage = levelStorage(db)
        await storage.open()
        await storage.commit({ append: [record(1)] })
        db.fault = fault
        await assert.rejects(storage.commit({ append: [record(2)] }), {
          code: 'COORD_STORE_FAILED',
          notApplied: false,
          message: /FaultyLevel failed: no space left/,
        })
        db.fault = undefined
        return { db, storage }
      }

      it(`LG5: rejects further writes after a commit with an unknown outcome (the batch ${fault})`, async () => {
        const { db, storage } = await afterFailure()
        await assert.rejects(storage.commit({ append: [record(3)] }), { code: 'COORD_STORE_FAILED' })
        await storage.close()
        const { records } = await read(db)
        assert.equal(records.length, fault === 'fails' ? 1 : 2)
      })

      it(`recovers from a failed commit when the store is reopened (the batch ${fault})`, async () => {
        const { db, storage } = await afterFailure()
        const { records } = await storage.open()
        assert.equal(records.length, fault === 'fails' ? 1 : 2)
        await storage.commit({ append: [record(3)] })
        await assert.rejects(storage.open(), /reopened only after a failure/)
        await storage.close()
        assert.equal((await read(db)).records.at(-1)?.last, 3n)
      })
    }

    it('fails the commit if an appended record is out of order', async () => {
      const storage = levelStorage(new MemoryLevel())
      await storage.open()
      await storage.commit({ append: [record(5)] })
      await assert.rejects(storage.commit({ append: [record(5)] }), /is not contiguous with the log/)
      await assert.rejects(storage.commit({}), { code: 'COORD_STORE_FAILED' })
      await storage.close()
    })

    it('can still be closed after a failed commit', async () => {
      const db = new FaultyLevel()
      const storage = levelStorage(db)
      await storage.open()
      db.fault = 'fails'
      const commit = assert.rejects(storage.commit({ append: [record(1)] }))
      await storage.close()
      await commit
      assert.equal(db.status, 'closed')
    })
  })

  describe('levelStorage when opening the database fails', () => {
    it('LG14: rejects with a COORD_STORE_LOCKED error that includes the path if the store is already in use', async () => {
      using directory = new TempFolder()
      const first = levelStorage(new ClassicLevel(directory.path))
      await first.open()
      const second = levelStorage(new ClassicLevel(directory.path))
      const error = await reasonOf(second.open())
      assert.equal(Reflect.get(error, 'code'), 'COORD_STORE_LOCKED')
      assert.equal(error.message, `another process uses the store ${directory.path}`)
      await second.close()
      await first.close()
    })

    it('fails with COORD_STORE_FAILED if the directory cannot be created', async () => {
      const storage = levelStorage(new ClassicLevel('/dev/null/store'))
      await assert.rejects(storage.open(), { code: 'COORD_STORE_FAILED' })
      await storage.close()
    })
  })

  describe('levelStorage corruption detection', () => {
    damageTests()
  })

  describe('levelStorage with corrupt LevelDB files', () => {
    // LevelDB silently skips the damaged 32 KiB block and continues after it.
    it('LG8: detects a flipped bit in the middle of the write-ahead log', async () => {
      using directory = new TempFolder()
      await write(new ClassicLevel(directory.path), ...manyChanges(1_000))
      await flipBitIn(directory.path, writeAheadLog, 0.5)
      await assert.rejects(read(new ClassicLevel(directory.path)), { code: 'COORD_STORE_DAMAGED' })
    })

    const damagedFiles: { what: string; damage: (directory: string) => Promise<void> }[] = [
      { what: 'a flipped bit in its log', damage: (directory) => flipBitIn(directory, writeAheadLog, 0.5) },
      { what: 'LG10: a flipped bit in a table', damage: (directory) => flipBitIn(directory, /^\d+\.ldb$/, 0.4) },
      { what: 'a flipped bit in its manifest', damage: (directory) => flipBitIn(directory, /^MANIFEST-\d+$/, 0.5) },
      { what: 'garbage in CURRENT', damage: (directory) => writeFile(join(directory, 'CURRENT'), 'nonsense') },
      { what: 'an empty CURRENT', damage: (directory) => writeFile(join(directory, 'CURRENT'), '') },
      { what: 'a missing CURRENT', damage: (directory) => removeFiles(directory, /^CURRENT$/) },
      { what: 'a missing manifest', damage: (directory) => removeFiles(directory, /^MANIFEST-\d+$/) },
      { what: 'a truncated table', damage: (directory) => cut(directory, /^\d+\.ldb$/, (length) => length >> 1) },
      { what: 'a missing table', damage: (directory) => removeFiles(directory, /^\d+\.ldb$/) },
    ]
    for (const { what, damage } of damagedFiles) {
      it(`${what} is detected, and the store rejects writes until it is reset`, async () => {
        using directory = new TempFolder()
        // Reopening converts the log into a table, so only the later writes are in the log.
        await write(new ClassicLevel(directory.path), ...bigChanges(60))
        await write(new ClassicLevel(directory.path), ...bigChanges(120).slice(60))
        await damage(directory.path)
        for (let attempt = 0; attempt < 2; attempt += 1) {
          await assert.rejects(read(new ClassicLevel(directory.path)), { code: 'COORD_STORE_DAMAGED' })
        }
        const storage = levelStorage(new ClassicLevel(directory.path))
        await assert.rejects(storage.open(), { code: 'COORD_STORE_DAMAGED' })
        await assert.rejects(storage.commit({ append: [record(2_001)] }), { code: 'COORD_STORE_FAILED' })
        await storage.commit({ reset: true, values: new Map([['id', bytes(7)]]), append: [record(5)] })
        await storage.commit({ append: [record(6)] })
        await storage.close()
        const { values, records } = await read(new ClassicLevel(directory.path))
        assert.deepEqual([...values.keys()], ['id'])
        assert.deepEqual(
          records.map(({ last }) => last),
          [5n, 6n],
        )
      })
    }

    it('either detects a truncated manifest or opens a consistent earlier state, at any truncation point', async () => {
      using directory = new TempFolder()
      await write(new ClassicLevel(directory.path), ...bigChanges(60))
      await write(new ClassicLevel(directory.path), ...bigChanges(120).slice(60))
      const [file] = (await readdir(directory.path)).filter((name) => name.startsWith('MANIFEST-'))
      const manifest = directory.at(file as string)
      const whole = await readFile(manifest)
      const outcomes = new Set<string>()
      for (const part of [0, 0.2, 0.4, 0.6, 0.8, 0.99]) {
        using copy = new TempFolder()
        await cp(directory.path, copy.path, { recursive: true })
        await writeFile(copy.at(file as string), whole.subarray(0, Math.floor(part * whole.length)))
        try {
          const { records } = await read(new ClassicLevel(copy.path))
          outcomes.add('earlier')
          assert.deepEqual(
            records.map(({ last }) => last),
            records.map((_, index) => BigInt(index + 1)),
          )
        } catch (error) {
          assert.equal((error as CoordError).code, 'COORD_STORE_DAMAGED', String(error))
          outcomes.add('damaged')
        }
      }
      assert.ok(outcomes.has('damaged'))
    })

    it('starts with an empty store if the creation of the database was interrupted', async () => {
      using directory = new TempFolder()
      await writeFile(directory.at('MANIFEST-000001'), '')
      await write(new ClassicLevel(directory.path), ...manyChanges(3))
      assert.equal((await read(new ClassicLevel(directory.path))).records.length, 3)
    })

    it('reports a truncated log, and keeps the commits before the cut once the loss is accepted', async () => {
      using directory = new TempFolder()
      await write(new ClassicLevel(directory.path), ...manyChanges(200))
      await cut(directory.path, writeAheadLog, (length) => length - 1_000)
      const loss = { code: 'COORD_STORE_DAMAGED', message: /of at least 200 synced commits.*delete .*coord-commits-0/ }
      await assert.rejects(read(new ClassicLevel(directory.path)), loss)
      await rm(directory.at('coord-commits-0'))
      const { records } = await read(new ClassicLevel(directory.path))
      assert(records.length < 200 && records.length > 100)
      assert.deepEqual(
        records.map(({ last }) => last),
        records.map((_, index) => BigInt(index + 1)),
      )
    })
  })
})

function damageTests(): void {
  interface Damage {
    readonly name: string
    readonly message: RegExp
    readonly inflict: (db: MemoryLevel<string, Uint8Array>, earlier: Map<string, Uint8Array>) => Promise<void>
  }
  const record3 = 'coord/log/0000000000000003'
  const record4 = 'coord/log/0000000000000004'
  const flip = (key: string, at: number): Damage['inflict'] => {
    return async (db) => {
      const stored = Uint8Array.from((await db.get(key)) as Uint8Array)
      const index = at < 0 ? stored.length + at : at
      stored[index] = (stored[index] as number) ^ 0x10
      await db.put(key, stored)
    }
  }
  const remove = (key: string): Damage['inflict'] => {
    return (db) => db.del(key)
  }
  const putBack = (key: string): Damage['inflict'] => {
    return (db, earlier) => db.put(key, earlier.get(key) as Uint8Array)
  }
  const damages: Damage[] = [
    { name: 'a flipped bit in a record', message: /checksum of coord\/log\/0{15}3/, inflict: flip(record3, -1) },
    { name: 'a flipped bit in a header', message: /checksum of coord\/log\/0{15}3/, inflict: flip(record3, 9) },
    { name: 'a flipped bit in a checksum', message: /checksum of coord\/log\/0{15}3/, inflict: flip(record3, 30) },
    {
      name: 'a flipped bit in a value',
      message: /checksum of coord\/value\/epoch/,
      inflict: flip('coord/value/epoch', -1),
    },
    {
      name: 'a flipped bit in a chunk',
      message: /checksum of coord\/snapshot\/f{7}c\/f{7}e/,
      inflict: flip('coord/snapshot/fffffffc/fffffffe', -1),
    },
    {
      name: 'a flipped bit in the manifest',
      message: /checksum of coord\/manifest/,
      inflict: flip('coord/manifest', 12),
    },
    { name: 'a flipped bit in the seal', message: /checksum of coord\/seal/, inflict: flip('coord/seal', -1) },
    {
      name: 'a truncated record',
      message: /truncated/,
      inflict: async (db) => db.put(record3, ((await db.get(record3)) as Uint8Array).subarray(0, 20)),
    },
    {
      name: 'a record with a truncated body',
      message: /checksum/,
      inflict: async (db) => db.put(record3, ((await db.get(record3)) as Uint8Array).subarray(0, 32)),
    },
    { name: 'a missing record', message: /has a gap or an overlap between 0x2 and 0x4/, inflict: remove(record3) },
    {
      name: 'a missing first record',
      message: /has a gap or an overlap between where it was purged and 0x3/,
      inflict: remove('coord/log/0000000000000002'),
    },
    { name: 'a missing last record', message: /number of log records/, inflict: remove('coord/log/0000000000000005') },
    {
      name: 'swapped records',
      message: /checksum/,
      inflict: async (db) => {
        const [third, fourth] = (await db.getMany([record3, record4])) as [Uint8Array, Uint8Array]
        await db.batch([
          { type: 'put', key: record3, value: fourth },
          { type: 'put', key: record4, value: third },
        ])
      },
    },
    {
      name: 'LG17: a record from before a truncation',
      message: /has a gap or an overlap between 0x4 and 0x5/,
      inflict: putBack(record4),
    },
    { name: 'a record that was purged', message: /gap or an overlap/, inflict: putBack('coord/log/0000000000000001') },
    { name: 'a missing value', message: /value is missing or does not match/, inflict: remove('coord/value/epoch') },
    {
      name: 'a stale value',
      message: /value is missing or does not match/,
      inflict: putBack('coord/value/epoch'),
    },
    {
      name: 'a value that was removed',
      message: /value is missing or does not match/,
      inflict: putBack('coord/value/gone'),
    },
    {
      name: 'a missing chunk',
      message: /1 chunks, but its manifest lists 2/,
      inflict: remove('coord/snapshot/fffffffc/ffffffff'),
    },
    {
      name: 'a chunk of an abandoned checkpoint',
      message: /snapshot\/f{7}c\/f{7}e is out of sequence with the previous checkpoint chunk/,
      inflict: putBack('coord/snapshot/fffffffc/fffffffe'),
    },
    {
      name: 'an extra chunk',
      message: /3 chunks, but its manifest lists 2/,
      inflict: putBack('coord/snapshot/fffffffc/fffffffd'),
    },
    { name: 'a missing manifest', message: /checkpoint is missing/, inflict: remove('coord/manifest') },
    { name: 'a stale seal', message: /gap or an overlap/, inflict: putBack('coord/seal') },
    {
      name: 'a missing seal',
      message: /gap or an overlap|does not match the last commit/,
      inflict: remove('coord/seal'),
    },
    {
      name: 'LG12: a whole checkpoint missing',
      message: /checkpoint is missing/,
      inflict: (db) =>
        db.batch(
          ['manifest', 'snapshot/fffffffc/ffffffff', 'snapshot/fffffffc/fffffffe'].map((key) => ({
            type: 'del',
            key: `coord/${key}`,
          })),
        ),
    },
    {
      name: 'a missing log',
      message: /number of log records/,
      inflict: (db) => db.clear({ gte: 'coord/log/', lt: 'coord/log0' }),
    },
  ]
  for (const { name, message, inflict } of damages) {
    it(`${name} is detected`, async () => {
      const db = new MemoryLevel<string, Uint8Array>({ valueEncoding: 'view' })
      const earlier = await writeHistory(db)
      await db.open()
      await inflict(db, earlier)
      await assert.rejects(read(db), { code: 'COORD_STORE_DAMAGED', message })
    })
  }

  it('reports a newer storage format as unsupported rather than corrupt', async () => {
    const db = new MemoryLevel<string, Uint8Array>({ valueEncoding: 'view' })
    await write(db, { values: new Map([['epoch', bytes(1)]]) })
    await db.open()
    const seal = Buffer.from((await db.get('coord/seal')) as Uint8Array)
    seal.writeUInt8(3, 2)
    seal.writeUInt32BE(crc32(seal.subarray(32), crc32(seal.subarray(0, 28), crc32('coord/seal'))), 28)
    await db.put('coord/seal', seal)
    await assert.rejects(read(db), {
      code: 'COORD_STORE_FAILED',
      message: /has format 3, but this release only supports format 2/,
    })
  })
}

/** Writes a history with purges, truncations and checkpoints. Returns the entries as they were halfway through. */
async function writeHistory(db: MemoryLevel<string, Uint8Array>): Promise<Map<string, Uint8Array>> {
  await write(db, {
    values: new Map([
      ['epoch', bytes(1)],
      ['gone', bytes(9)],
    ]),
    append: [record(1), record(2), record(3), { ...record(4), bytes: bytes(4, 0) }],
    stage: { zxid: 1n, from: 0, chunks: [bytes(1), bytes(2), bytes(3)] },
    checkpoint: { zxid: 1n, chunks: 3 },
  })
  const earlier = await entriesOf(db)
  await write(
    db,
    {
      values: new Map([
        ['epoch', bytes(2)],
        ['gone', undefined],
      ]),
      truncateAfter: 3n,
      append: [record(4), record(5)],
    },
    { stage: { zxid: 1n, from: 0, chunks: [bytes(0)] }, checkpoint: { zxid: 1n, chunks: 1 } },
    // This checkpoint is never committed.
    { stage: { zxid: 1n, from: 0, chunks: [bytes(1), bytes(2), bytes(3)] } },
  )
  for (const [key, value] of await entriesOf(db)) if (!earlier.has(key)) earlier.set(key, value)
  await write(db, {
    stage: { zxid: 2n, from: 0, chunks: [bytes(4), bytes(5)] },
    checkpoint: { zxid: 2n, chunks: 2 },
    purgeThrough: 1n,
  })
  assert.equal((await read(db)).records.length, 4)
  return earlier
}

async function entriesOf(db: MemoryLevel<string, Uint8Array>): Promise<Map<string, Uint8Array>> {
  await db.open()
  const entries = new Map(await db.iterator().all())
  await db.close()
  return entries
}

const manyChanges = (count: number): { append: LogRecord[] }[] =>
  Array.from({ length: count }, (_, index) => ({ append: [record(index + 1)] }))

/** Generates changes with incompressible data, large enough to fill several blocks of LevelDB's log. */
const bigChanges = (count: number): { append: LogRecord[] }[] =>
  manyChanges(count).map(({ append: [each] }) => ({
    append: [{ ...(each as LogRecord), bytes: noise(2_000, Number(each?.last)) }],
  }))

function noise(length: number, seed: number): Uint8Array {
  let state = seed
  return Uint8Array.from({ length }, () => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
    return state >>> 24
  })
}

async function write(db: Level, ...changes: Parameters<Storage['commit']>[0][]): Promise<void> {
  const storage = levelStorage(db)
  await storage.open()
  for (const change of changes) await storage.commit(change)
  await storage.close()
}

async function read(db: Level): Promise<StoredState> {
  const storage = levelStorage(db)
  try {
    return await storage.open()
  } finally {
    await storage.close()
  }
}

function faultyFixture(durable: boolean): StorageFixture {
  let db = new FaultyLevel()
  let storage: Storage | undefined
  return {
    storage() {
      storage = levelStorage(db, { durable })
      return storage
    },
    async crash() {
      const survivor = await db.afterCrash()
      await storage?.close()
      db = survivor
    },
  }
}

/**
 * A fixture on a real directory. It simulates a crash by opening a copy of the directory while the original is still
 * open.
 */
function classicFixture(): StorageFixture {
  const root = new TempFolder()
  let directory = root.at('0')
  let crashes = 0
  let storage: Storage | undefined
  return {
    storage() {
      storage = levelStorage(new ClassicLevel(directory))
      return storage
    },
    async crash() {
      crashes += 1
      const copy = root.at(String(crashes))
      await copyInUse(directory, copy)
      await storage?.close()
      directory = copy
    },
    dispose: async () => root[Symbol.dispose](),
  }
}

/** Matches LevelDB's write-ahead log files. */
const writeAheadLog = /^\d+\.log$/

/** Returns the matching files, largest first. */
async function filesIn(directory: string, name: RegExp): Promise<string[]> {
  const names = (await readdir(directory)).filter((each) => name.test(each))
  return names.map((each) => join(directory, each)).sort((a, b) => statSync(b).size - statSync(a).size)
}

async function flipBitIn(directory: string, name: RegExp, where: number): Promise<void> {
  const [file = ''] = await filesIn(directory, name)
  const content = await readFile(file)
  const at = Math.floor(content.length * where)
  content[at] = (content[at] as number) ^ 0x10
  await writeFile(file, content)
}

async function removeFiles(directory: string, name: RegExp): Promise<void> {
  for (const file of await filesIn(directory, name)) await rm(file)
}

async function cut(directory: string, name: RegExp, keptOf: (length: number) => number): Promise<void> {
  const [file = ''] = await filesIn(directory, name)
  await truncate(file, keptOf((await readFile(file)).length))
}

const bytes = (...each: number[]): Uint8Array => Uint8Array.from(each)

const record = (zxid: number): LogRecord => ({ first: BigInt(zxid), last: BigInt(zxid), bytes: bytes(zxid % 256) })

const lesser = (a: string, b: string): string => (a < b ? a : b)
const greater = (a: string, b: string): string => (a > b ? a : b)
