import assert from 'node:assert/strict'
import { type Zxid, zxidOf, zxidZero } from '../../../../lib/base/zxid.ts'
import type { ReplicatedState } from '../../../../lib/core/state/apply.ts'
import type { Batch } from '../../../../lib/core/zab/batch.ts'
import type { CoreSnapshot } from '../../../../lib/core/zab/state-machine.ts'
import type { Storage, StorageChange } from '../../../../lib/ports/storage.ts'
import { GroupCommitter } from '../../../../lib/runtime/store/group-commit.ts'
import { decodeRecords } from '../../../support/records.ts'
import { Fixture } from '../../core/tree/fixture.ts'

/** A store whose commits complete only when the test ends them. */
class SlowStore implements Storage {
  readonly durable = true
  readonly changes: StorageChange[] = []
  readonly #ends: { resolve(): void; reject(error: Error): void }[] = []

  async open(): Promise<never> {
    throw new Error('not used')
  }

  commit(change: StorageChange): Promise<void> {
    this.changes.push(change)
    return new Promise((resolve, reject) => this.#ends.push({ resolve, reject }))
  }

  async close(): Promise<void> {}

  get isBusy(): boolean {
    return this.#ends.length > 0
  }

  async end(error?: Error): Promise<void> {
    const next = this.#ends.shift()
    assert.ok(next !== undefined, 'a commit is under way')
    if (error === undefined) next.resolve()
    else next.reject(error)
    await turn()
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

function batch(counter: number, previous: Zxid, entries = 1): Batch {
  const first = zxidOf(1, counter)
  const requests = Array.from({ length: entries }, () => ({ type: 'noop' }) as const)
  return { first, previous, timeMs: 0, clockMs: 0, settled: zxidZero, requests }
}

describe('group commit', () => {
  let store: SlowStore
  let persisted: number[]
  let failure: unknown
  let urgencies: boolean[]
  let journal: GroupCommitter
  let hasRoom: boolean
  let commitBytesMax: number

  beforeEach(() => {
    store = new SlowStore()
    persisted = []
    failure = undefined
    urgencies = []
    hasRoom = true
    commitBytesMax = Number.POSITIVE_INFINITY
    journal = new GroupCommitter(store, {
      persisted: (tokens) => persisted.push(...tokens),
      failed: (error) => {
        failure = error
      },
      nextTurn: turn,
      room: { admits: () => hasRoom, commitBytesMax: () => commitBytesMax },
      pacing: {
        pause: (isUrgent) => {
          urgencies.push(isUrgent)
          return turn()
        },
        attend: (write) => write,
      },
    })
  })

  it('batches changes made in the same event-loop turn, and changes that arrive during a commit', async () => {
    journal.persist(1, { append: batch(1, zxidZero) })
    journal.persist(2, { append: batch(2, zxidOf(1, 1)) })
    await turn()
    journal.persist(3, { append: batch(3, zxidOf(1, 2)) })
    journal.persist(4, { epochs: { accepted: 2, acceptedFrom: undefined, current: 1 } })
    await turn()
    assert.deepEqual(
      store.changes.map(({ append }) => append?.length),
      [2],
    )
    assert.deepEqual(persisted, [], 'nothing is persisted before the store says so')
    await store.end()
    assert.deepEqual(persisted, [1, 2])
    await store.end()
    assert.deepEqual(persisted, [1, 2, 3, 4])
    assert.deepEqual(
      store.changes.map(({ append }) => append?.length),
      [2, 1],
    )
    assert.ok(store.changes[1]?.values?.has('epochs'), 'the epoch is in the commit of what came before it')
  })

  it('does not combine an append and a subsequent log truncation in one commit', async () => {
    journal.persist(1, { append: batch(1, zxidZero) })
    journal.persist(2, { truncateAfter: zxidZero })
    journal.persist(3, { append: batch(2, zxidZero) })
    await turn()
    await store.end()
    await store.end()
    assert.deepEqual(
      store.changes.map(({ append, truncateAfter }) => [append?.length, truncateAfter]),
      [
        [1, undefined],
        [1, 0n],
      ],
    )
    assert.deepEqual(persisted, [1, 2, 3])
  })

  function stateOf(nodes: number): ReplicatedState {
    const fixture = new Fixture()
    for (let number = 0; number < nodes; number += 1) fixture.create(`/node-${number}`)
    return fixture.state
  }

  const snapshotOf = (nodes: number): CoreSnapshot => frozen(stateOf(nodes))

  function frozen(state: ReplicatedState): CoreSnapshot {
    return { zxid: state.lastZxid, configurations: [], marks: [], state: state.freeze() }
  }

  const afterSnapshot = { ...batch(1, zxidZero), first: zxidOf(9, 1) }

  for (const isAbandoned of [false, true])
    it(`delays records without room while a checkpoint is ${isAbandoned ? 'abandoned' : 'written and activated'}`, async () => {
      const done = journal.checkpoint(snapshotOf(3000))
      hasRoom = false
      journal.persist(1, { append: afterSnapshot })
      await turn()
      await store.end()
      if (isAbandoned) journal.abandonCheckpoint()
      await endAll(done)
      assert.deepEqual(persisted, [])
      assert.equal(
        store.changes.some(({ checkpoint }) => checkpoint !== undefined),
        !isAbandoned,
      )
      hasRoom = true
      journal.resume()
      await endAll(done)
      assert.deepEqual(persisted, [1])
    })

  it('activates a checkpoint together with the waiting changes that it includes', async () => {
    hasRoom = false
    commitBytesMax = 1
    journal.persist(1, { append: batch(1, zxidZero) })
    journal.persist(2, { append: batch(2, zxidOf(1, 1), 9) })
    journal.remember('earlier', new Uint8Array(1))
    journal.persist(3, { truncateAfter: zxidOf(1, 1), append: batch(2, zxidOf(1, 1), 3) })
    journal.persist(4, { append: afterSnapshot })
    journal.remember('later', new Uint8Array(1))
    await endAll(journal.checkpoint({ ...snapshotOf(10), zxid: zxidOf(1, 3) }))
    assert.deepEqual(persisted, [1, 2, 3])
    const { checkpoint, truncateAfter, values = [], append } = store.changes.at(-1) as StorageChange
    assert.deepEqual(
      [checkpoint?.zxid, truncateAfter, [...values].map(([name]) => name), append?.map(({ last }) => last)],
      [zxidOf(1, 3), zxidOf(1, 1), ['earlier'], [zxidOf(1, 4)]],
    )
  })

  /** Completes commits until `done` resolves, and returns how many there were. */
  async function endAll(done: Promise<unknown>): Promise<number> {
    let isDone = false
    const before = store.changes.length
    void done.then(() => {
      isDone = true
    })
    for (let idle = 0; idle < 3; idle = isDone && !store.isBusy ? idle + 1 : 0) {
      if (store.isBusy) await store.end()
      else await turn()
    }
    return store.changes.length - before
  }

  async function endNext(): Promise<void> {
    while (!store.isBusy) await turn()
    await store.end()
  }

  it('writes a checkpoint incrementally without blocking later changes @slow', async () => {
    const snapshot = snapshotOf(20_000)
    const done = journal.checkpoint(snapshot)
    journal.persist(1, { append: batch(1, zxidZero) })
    await turn()
    await store.end()
    assert.deepEqual(persisted, [1])
    assert.equal(store.changes[0]?.checkpoint, undefined)
    assert.ok(!snapshot.state.isDone)
    const commits = await endAll(done)
    const [, ...slices] = store.changes.flatMap(({ stage }) => stage?.chunks ?? [])
    assert.equal(
      slices.reduce((sum, slice) => sum + decodeRecords(slice).length, 0),
      snapshot.state.total,
    )
    assert.ok(commits > 2, 'parts, and what puts them in force')
    assert.equal(await done, true)
    const { checkpoint, purgeThrough } = store.changes.at(-1) as StorageChange
    const staged = store.changes.flatMap(({ stage }) => stage?.chunks ?? []).length
    assert.deepEqual([checkpoint, purgeThrough], [{ zxid: snapshot.zxid, chunks: staged }, snapshot.zxid])
    assert.ok(store.changes.every(({ stage }) => stage === undefined || stage.zxid === snapshot.zxid))
  })

  it('activates a checkpoint only after the log entries that it includes are written', async () => {
    journal.persist(1, { append: batch(1, zxidZero) })
    await turn()
    journal.persist(2, { append: batch(2, zxidOf(1, 1)) })
    // Both entries are committed by the other members, so they are already applied here.
    await endAll(journal.checkpoint(snapshotOf(10)))
    const appended = store.changes.findLastIndex(({ append }) => append !== undefined && append.length > 0)
    assert.equal(appended, 1)
    assert.ok(store.changes.findIndex(({ checkpoint }) => checkpoint !== undefined) > appended)
  })

  it('stages the next checkpoint only after the previous checkpoint is activated', async () => {
    const first = snapshotOf(10)
    const done = journal.checkpoint(first)
    await turn()
    await store.end()
    await turn()
    // A write arrives while the last chunk is being staged. Both checkpoints take effect after it.
    journal.persist(1, { append: batch(1, zxidZero) })
    await store.end()
    await done
    const next = snapshotOf(20)
    await endAll(journal.checkpoint(next))
    const order = store.changes.flatMap(({ stage, checkpoint }) => [
      ...(stage === undefined ? [] : [['stage', stage.zxid]]),
      ...(checkpoint === undefined ? [] : [['checkpoint', checkpoint.zxid]]),
    ])
    assert.deepEqual(order, [
      ['stage', first.zxid],
      ['stage', first.zxid],
      ['checkpoint', first.zxid],
      ['stage', next.zxid],
      ['stage', next.zxid],
      ['checkpoint', next.zxid],
    ])
  })

  it('writes more checkpoint chunks per commit on a slow disk, up to a limit @slow', async () => {
    const done = journal.checkpoint(snapshotOf(40_000))
    while (!store.isBusy) await turn()
    for (let turns = 0; turns < 50; turns += 1) await turn()
    await store.end()
    while (!store.isBusy) await turn()
    const [first, second] = store.changes.map(({ stage }) => stage?.chunks.length)
    assert.deepEqual([first, second], [1, 16])
    await endAll(done)
    assert.equal(await done, true)
  })

  it('speeds up a running checkpoint when another snapshot request is waiting for it to finish @slow', async () => {
    const state = stateOf(20_000)
    const done = journal.checkpoint(frozen(state))
    while (!store.isBusy) await turn()
    assert.deepEqual([...new Set(urgencies)], [false])
    const before = urgencies.length
    assert.equal(state.tryFreeze(), undefined)
    await endAll(done)
    assert.deepEqual([...new Set(urgencies.slice(before))], [true])
    const next = state.tryFreeze()
    assert.equal(next?.isAwaited, false)
  })

  it('speeds up a checkpoint when the log grows quickly @slow', async () => {
    const state = stateOf(20_000)
    const done = journal.checkpoint(frozen(state))
    while (!store.isBusy) await turn()
    const some = Math.floor(state.tree.nodeCount / 16)
    journal.persist(1, { append: batch(1, zxidZero, some) })
    while (journal.written.entries < some) await endNext()
    for (let slices = urgencies.length; urgencies.length === slices; ) await endNext()
    assert.deepEqual([...new Set(urgencies)], [false])
    journal.persist(2, { append: batch(1 + some, zxidOf(1, some), 10) })
    while (journal.written.entries === some) await endNext()
    const before = urgencies.length
    await endAll(done)
    assert.deepEqual([...new Set(urgencies.slice(before + 1))], [true])
    assert.equal(await done, true)
  })

  it('discards an unfinished checkpoint when a snapshot is installed or the writer is drained', async () => {
    const overtaken = snapshotOf(5_000)
    const done = journal.checkpoint(overtaken)
    const install = snapshotOf(1)
    journal.persist(1, { install })
    await endAll(done)
    assert.deepEqual(persisted, [1])
    assert.deepEqual(store.changes.at(-1)?.checkpoint, { zxid: install.zxid, chunks: 2 })
    assert.ok(overtaken.state.isDone, 'it is released')
    assert.equal(await done, false)
    const atTheEnd = snapshotOf(5_000)
    const dropped = journal.checkpoint(atTheEnd)
    const before = store.changes.length
    await journal.drain()
    await dropped
    assert.ok(atTheEnd.state.isDone)
    assert.equal(store.changes.length, before)
  })

  it('releases its snapshot of the state when stopped during a checkpoint @slow', async () => {
    const snapshot = snapshotOf(20_000)
    const done = journal.checkpoint(snapshot)
    while (!store.isBusy) await turn()
    journal.stop()
    await store.end()
    await done
    assert.ok(snapshot.state.isDone)
    assert.ok(store.changes.every(({ checkpoint }) => checkpoint === undefined))
  })

  it('reports a failed commit once and does not write again', async () => {
    journal.persist(1, { append: batch(1, zxidZero) })
    await turn()
    journal.persist(2, { append: batch(2, zxidOf(1, 1)) })
    await store.end(new Error('no space'))
    journal.persist(3, { append: batch(3, zxidOf(1, 2)) })
    await turn()
    assert.match(String(failure), /no space/)
    assert.deepEqual(persisted, [])
    assert.equal(store.changes.length, 1)
  })
})
