import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { levelStorage } from '../../../../adapters/storage-level/index.ts'
import { CheckpointPolicy } from '../../../../lib/runtime/store/checkpoint-policy.ts'
import { World } from '../../../../lib/testing/world.ts'

const limits = {
  checkpointEntries: 100,
  checkpointBytes: 10_000,
  checkpointShare: 0.5,
  checkpointSpread: 0,
  checkpointQuietShare: 0.2,
}

/** Applies entries that each add one record and `bytes` of log. Returns the record count at each checkpoint. */
function fill(records: number, bytes: number): number[] {
  const policy = new CheckpointPolicy(limits, 'a')
  const made: number[] = []
  for (let record = 1; record <= records; record += 1) {
    policy.noteApplied()
    policy.noteAppended(bytes)
    if (!policy.isDue(record, (made.at(-1) ?? 0) * bytes)) continue
    made.push(record)
    policy.begin()
  }
  return made
}

describe('checkpoints', () => {
  describe('CheckpointPolicy', () => {
    it('triggers a checkpoint at the minimum entry count, and then each time the tree doubles in size', () => {
      assert.deepEqual(fill(3000, 1), [100, 200, 400, 800, 1600])
      const written = fill(100_000, 1).reduce((sum, one) => sum + one, 0)
      assert.ok(written <= 300_000, `${written} records`)
    })

    it('triggers a checkpoint at a log size proportional to the size of the last checkpoint', () => {
      assert.deepEqual(fill(200, 1000), [10, 20, 30, 45, 68, 102, 153])
    })

    it('triggers a checkpoint every 500 log entries while the tree stays at 1,000 nodes', () => {
      const policy = new CheckpointPolicy(limits, 'a')
      let made = 0
      for (let entry = 1; entry <= 5000; entry += 1) {
        policy.noteApplied()
        policy.noteAppended(1)
        if (!policy.isDue(1000, 1000)) continue
        made += 1
        policy.begin()
      }
      assert.equal(made, 10)
    })

    it('triggers a checkpoint at a lower threshold while the ensemble is idle', () => {
      const policy = new CheckpointPolicy(limits, 'a')
      for (let entry = 0; entry < 100; entry += 1) policy.noteApplied()
      assert.deepEqual(
        [policy.isDue(1000, 0), policy.isDue(1000, 0, true), policy.isDue(1001, 0, true)],
        [false, true, false],
      )
    })

    it('staggers checkpoints across members without exceeding the maximum number of entries between checkpoints', () => {
      const spread = { ...limits, checkpointSpread: 0.5 }
      const due = ['a', 'b', 'c', 'd', 'e'].map((member) => {
        const policy = new CheckpointPolicy(spread, member)
        const entries: number[] = []
        for (let entry = 1; entries.length < 3; entry += 1) {
          policy.noteApplied()
          if (!policy.isDue(1000, 0)) continue
          entries.push(entry)
          policy.begin()
          entry = 0
        }
        return entries
      })
      const all = due.flat()
      assert.ok(
        all.every((entry) => entry >= 250 && entry <= 500),
        all.join(),
      )
      assert.ok(new Set(all).size > 12, all.join())
    })

    it('triggers a checkpoint on demand, or when the log reaches its size limit including bytes written before a restart', () => {
      const policy = new CheckpointPolicy(limits, 'a', 9_999)
      assert.equal(policy.isDue(1, 0), false)
      policy.noteAppended(1)
      assert.equal(policy.isDue(1, 0), true)
      assert.equal(policy.isDue(1, 20_001), false)
      policy.demand()
      assert.equal(policy.isDue(1_000_000, 1_000_000), true)
      policy.begin()
      assert.equal(policy.isDue(1, 0), false)
    })
  })

  it('a growing tree needs only a few checkpoints to keep the log short @slow', async () => {
    const checkpoints: string[] = []
    const note = (message: unknown): void => void checkpoints.push((message as { readonly type: string }).type)
    const world = new World({
      seed: 5,
      network: { delayMs: { min: 1, max: 1 } },
      syncMs: 1,
      clockDrift: 0,
      join: { valueEncoding: 'utf8' },
      inner: { limits: { checkpointEntries: 20 } },
    })
    subscribe('embedded-coord:storage', note)
    try {
      const machine = world.addMachine('a', true)
      const coord = await world.until(world.start(machine, []), 'the start', 10_000)
      for (let index = 0; index < 400; index += 1) await world.until(coord.create(`/n-${index}`, ''), 'a write', 10_000)
      const made = checkpoints.filter((type) => type === 'checkpoint').length
      assert.ok(made >= 4 && made <= 9, `${made} checkpoints`)
      assert.equal(checkpoints.filter((type) => type === 'checkpointed').length, made)
      const log = async (): Promise<number> => {
        const opening = levelStorage(machine.disk.level(machine.process)).open()
        const { checkpoint, records } = await world.until(opening, 'what the store holds', 10_000)
        assert.ok(checkpoint !== undefined)
        return records.length
      }
      assert.ok((await log()) <= 250, `${await log()} records`)
      world.crash(machine)
      const back = await world.until(world.start(machine, []), 'the restart', 10_000)
      assert.equal((await world.until(back.getChildren('/'), 'a read', 10_000)).children.length, 401)
      await world.until(new Promise<void>((resolve) => machine.process.clock.setTimer(6000, resolve)), 'quiet', 10_000)
      assert.ok((await log()) <= 40, `${await log()} records`)
    } finally {
      unsubscribe('embedded-coord:storage', note)
      await world.end()
    }
  })
})
