import assert from 'node:assert/strict'
import { MemoryLevel } from 'memory-level'
import { levelStorage } from '../../../adapters/storage-level/index.ts'
import type { Storage, StorageChange, StoredState } from '../../../lib/ports/index.ts'
import { type StorageFixture, storageSuite } from '../../../lib/suites/index.ts'
import { Database } from '../../integration/adapters/custom-adapters.ts'
import { FaultyLevel } from '../../integration/adapters/faulty-level.ts'
import { expectKilled } from './run-suite.ts'

/** Each entry has a description of the fault, the test that must detect it, and the faulty implementation. */
const mutants: [what: string, killer: string, mutate: (sound: Storage) => Partial<Storage>][] = [
  [
    'a commit that drops its last record',
    'thousands of small records are all stored',
    (sound) => changed(sound, (change) => ({ ...change, append: change.append?.slice(0, -1) })),
  ],
  [
    'a log truncation that has no effect',
    'truncateAfter is applied before append',
    (sound) => changed(sound, (change) => ({ ...change, truncateAfter: undefined })),
  ],
  [
    'a truncation that removes too much',
    'truncateAfter drops every record that ends after the zxid',
    (sound) => changed(sound, (change) => ({ ...change, truncateAfter: moved(change.truncateAfter, -3n) })),
  ],
  [
    'a purge that removes too much',
    'purgeThrough drops every record that ends at or before the zxid',
    (sound) => changed(sound, (change) => ({ ...change, purgeThrough: moved(change.purgeThrough, 1n) })),
  ],
  [
    'a purge that removes too little',
    'purgeThrough drops every record that ends at or before the zxid',
    (sound) => changed(sound, (change) => ({ ...change, purgeThrough: moved(change.purgeThrough, -1n) })),
  ],
  [
    'a reset that keeps the old contents',
    'a commit with a reset erases the store before applying its other writes',
    (sound) => changed(sound, (change) => ({ ...change, reset: undefined })),
  ],
  [
    'a delete that leaves the value in place',
    'values are stored, replaced and deleted by name',
    (sound) =>
      changed(sound, (change) => ({
        ...change,
        values: new Map([...(change.values ?? [])].filter(([, value]) => value !== undefined)),
      })),
  ],
  [
    'a checkpoint without its last chunk',
    'many chunks keep their order',
    (sound) => changedState(sound, (state) => ({ ...state, checkpoint: shortened(state.checkpoint) })),
  ],
  [
    'records sorted lexicographically instead of numerically',
    'records are returned in zxid order',
    (sound) =>
      changedState(sound, (state) => ({
        ...state,
        records: state.records.toSorted((a, b) => (String(a.last) < String(b.last) ? -1 : 1)),
      })),
  ],
  [
    'a commit without a transaction',
    'after a failed commit, open succeeds and returns the whole change or none of it',
    (sound) => ({
      async commit({ append, ...rest }) {
        await sound.commit(rest)
        await sound.commit({ append })
      },
    }),
  ],
  [
    'an open() that works only once',
    'after a failed commit, open succeeds and returns the whole change or none of it',
    (sound) => {
      let opens = 0
      return { open: () => (opens++ === 0 ? sound.open() : Promise.reject(new Error('already open'))) }
    },
  ],
  [
    'a purge that converts its zxid to a number',
    'zxids above 2^53 are exact in records, truncations, purges and checkpoints',
    (sound) =>
      changed(sound, (change) => ({
        ...change,
        purgeThrough: change.purgeThrough && BigInt(Number(change.purgeThrough)),
      })),
  ],
  [
    'a checkpoint whose zxid is stored as a number',
    'zxids above 2^53 are exact in records, truncations, purges and checkpoints',
    (sound) =>
      changedState(sound, ({ checkpoint, ...state }) => ({
        ...state,
        checkpoint: checkpoint && { ...checkpoint, zxid: BigInt(Number(checkpoint.zxid)) },
      })),
  ],
  [
    'a store without a lock',
    'a store that is in use rejects open with COORD_STORE_LOCKED (needs fixture.rival)',
    (sound) => ({ open: () => sound.open().catch(() => ({ values: new Map(), checkpoint: undefined, records: [] })) }),
  ],
  [
    'a close() that does not wait for pending commits',
    'close waits for a commit in progress',
    () => ({ close: async () => {} }),
  ],
  [
    'records that are stored with the rest of their buffers',
    'records and chunks that are subarrays are stored without the rest of their buffers',
    (sound) =>
      changed(sound, (change) => ({
        ...change,
        append: change.append?.map((record) => ({ ...record, bytes: new Uint8Array(record.bytes.buffer) })),
      })),
  ],
  [
    'chunks that are passed to take and also returned',
    'open returns the checkpoint, and each chunk is either passed to take or returned',
    (sound) => ({
      async open(take) {
        const state = await sound.open()
        for (const chunk of state.checkpoint?.chunks ?? []) await take?.(chunk, 2)
        return state
      },
    }),
  ],
  [
    'chunks that are stored as text',
    'values, records and chunks keep every byte value',
    (sound) =>
      changed(sound, ({ stage, ...change }) => ({
        ...change,
        stage: stage && { ...stage, chunks: stage.chunks.map((chunk) => Buffer.from(Buffer.from(chunk).toString())) },
      })),
  ],
  [
    'a limit of 64 KiB per chunk',
    'one change can stage 16 chunks, and a chunk may have 2 MiB',
    (sound) =>
      changed(sound, (change) => {
        assert.ok(change.stage?.chunks.every(({ length }) => length <= 0x1_0000))
        return change
      }),
  ],
  [
    'an undefined truncateAfter that truncates',
    'a field of a change that is undefined or empty has no effect',
    (sound) => changed(sound, (change) => ('truncateAfter' in change ? { ...change, truncateAfter: 0n } : change)),
  ],
  [
    'zxids that are returned as strings',
    'records are returned in zxid order',
    (sound) =>
      changedState(sound, (state) => ({
        ...state,
        records: state.records.map((record) => ({ ...record, last: `${record.last}` as never })),
      })),
  ],
  [
    'a readBack() without the checkpoint',
    'readBack returns the contents of an open store (optional)',
    (sound) => ({ readBack: async () => ({ ...((await sound.readBack?.()) as StoredState), checkpoint: undefined }) }),
  ],
  [
    'a commit that swallows its error',
    'after a failed commit, open succeeds and returns the whole change or none of it',
    (sound) => ({ commit: (change) => sound.commit(change).catch(() => {}) }),
  ],
  [
    'an error that has the right code, but is not a CoordError',
    'a store that is in use rejects open with COORD_STORE_LOCKED (needs fixture.rival)',
    (sound) => ({ open: () => sound.open().catch(({ code }) => Promise.reject(Object.assign(new Error(), { code }))) }),
  ],
  [
    'a commit that succeeds after close()',
    'a closed storage rejects open and commit',
    () => ({ commit: async () => {} }),
  ],
]

describe('the conformance suite for storage adapters detects', () => {
  for (const [what, killer, mutate] of mutants) {
    it(what, async () => {
      const factory = (): StorageFixture => {
        const db = new MemoryLevel()
        const storage = (): Storage => mutant(levelStorage(db, { durable: true }), mutate)
        return { storage, rival: storage }
      }
      await expectKilled((test) => storageSuite({ test, factory }), killer)
    })
  }

  it('an adapter that claims to be durable but loses data in a crash', async () => {
    const factory = (): StorageFixture => {
      let db = new FaultyLevel()
      return {
        storage: () => mutant(levelStorage(db, { durable: false }), () => ({ durable: true })),
        async crash() {
          db = await db.afterCrash()
        },
      }
    }
    await expectKilled(
      (test) => storageSuite({ test, factory }),
      'a crash loses nothing that was committed (needs fixture.crash)',
    )
  })

  it('an adapter that returns the same buffers on every open', async () => {
    const kept: { state?: StoredState } = {}
    const factory = (): StorageFixture => {
      const db = new MemoryLevel()
      return {
        storage: () =>
          mutant(levelStorage(db, { durable: true }), (sound) => ({
            async open() {
              const state = await sound.open()
              kept.state = state.records.length > 0 ? (kept.state ?? state) : state
              return kept.state
            },
          })),
      }
    }
    await expectKilled((test) => storageSuite({ test, factory }), 'modifying returned bytes does not change the store')
  })
})

describe('the conformance suite for storage adapters', () => {
  it('passes a synchronous store behind async wrappers @slow', async () => {
    const wrapped = (inner: Storage): Storage => ({ ...inner, commit: async (change) => inner.commit(change) })
    const runs: ((context: object) => Promise<void>)[] = []
    storageSuite({
      test: (_name, run) => runs.push(run),
      factory() {
        const database = new Database()
        return { storage: () => wrapped(wrapped(database.storage())) }
      },
    })
    for (const run of runs) await run({ skip() {} })
  })

  for (const place of ['this', 'the argument'])
    it(`skips the tests that the fixture does not support, through the runner's context in ${place}`, async () => {
      const runs: (() => Promise<void>)[] = []
      storageSuite({
        test: (name, run) => name.includes('(needs') && runs.push(run),
        factory: () => ({ storage: () => levelStorage(new MemoryLevel()) }),
      })
      const reasons: string[] = []
      const context = { skip: (reason: string) => reasons.push(reason) }
      for (const run of runs) await (place === 'this' ? run.call(context) : Reflect.apply(run, undefined, [context]))
      assert.deepEqual(
        reasons,
        ['rival', 'damage', 'crash', 'crash'].map((method) => `the fixture has no ${method}()`),
      )
    })
})

function mutant(sound: Storage, mutate: (sound: Storage) => Partial<Storage>): Storage {
  return {
    durable: sound.durable,
    open: () => sound.open(),
    commit: (change) => sound.commit(change),
    close: () => sound.close(),
    ...mutate(sound),
  }
}

const changed = (sound: Storage, change: (change: StorageChange) => StorageChange): Partial<Storage> => ({
  commit: (original) => sound.commit(change(original)),
})

const changedState = (sound: Storage, change: (state: StoredState) => StoredState): Partial<Storage> => ({
  open: async () => change(await sound.open()),
})

const moved = (zxid: bigint | undefined, by: bigint): bigint | undefined => (zxid === undefined ? zxid : zxid + by)

function shortened(checkpoint: StoredState['checkpoint']): StoredState['checkpoint'] {
  return checkpoint && { ...checkpoint, chunks: checkpoint.chunks.slice(0, -1) }
}
