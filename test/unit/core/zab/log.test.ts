import assert from 'node:assert/strict'
import fc from 'fast-check'
import { type Zxid, zxidOf, zxidZero } from '../../../../lib/base/zxid.ts'
import type { Batch, EncodedBatch } from '../../../../lib/core/zab/batch.ts'
import { lastOf, PackedBatch } from '../../../../lib/core/zab/batch.ts'
import { Log, type LogTail } from '../../../../lib/core/zab/log.ts'

function batchOf(previous: Zxid, first: Zxid, count = 1): Batch {
  const requests = Array.from({ length: count }, () => ({ type: 'noop' }) as const)
  return { first, previous, timeMs: 0, clockMs: 0, settled: zxidZero, requests }
}

/** Returns a log with the batches 1.1, 1.2–1.4, 1.5 and 2.1. */
function filled(tail: LogTail = { entries: 6, bytes: 1e9 }): Log {
  const log = new Log(zxidZero, tail)
  log.append(batchOf(zxidZero, zxidOf(1, 1)))
  log.append(batchOf(zxidOf(1, 1), zxidOf(1, 2), 3))
  log.append(batchOf(zxidOf(1, 4), zxidOf(1, 5)))
  log.append(batchOf(zxidOf(1, 5), zxidOf(2, 1)))
  return log
}

const ends = (batches: readonly Batch[]): Zxid[] => batches.map(lastOf)

describe('the in-memory replication log', () => {
  it('accepts only non-empty batches that directly follow the last batch', () => {
    const log = filled()
    assert.equal(log.last, zxidOf(2, 1))
    assert.throws(() => log.append(batchOf(zxidOf(1, 5), zxidOf(2, 2))), /a hole in the log/)
    assert.throws(() => log.append(batchOf(zxidOf(2, 1), zxidOf(1, 9))), /a hole in the log/)
    assert.throws(() => log.append(batchOf(zxidOf(2, 1), zxidOf(2, 2), 0)), /at least one request/)
  })

  it('finds batch boundaries', () => {
    const log = filled()
    assert.ok(log.isBatchEnd(zxidOf(1, 4)))
    assert.ok(!log.isBatchEnd(zxidOf(1, 3)))
    assert.ok(log.isBatchEnd(zxidZero))
    assert.equal(log.lastBatchEndUpTo(zxidOf(1, 3)), zxidOf(1, 1))
    assert.equal(log.lastBatchEndUpTo(zxidOf(1, 9)), zxidOf(1, 5))
    assert.equal(log.lastBatchEndUpTo(zxidOf(9, 9)), zxidOf(2, 1))
    assert.deepEqual(ends(log.after(zxidOf(1, 4))), [zxidOf(1, 5), zxidOf(2, 1)])
  })

  it('tracks the durable zxid and lowers it on truncation', () => {
    const log = filled()
    log.markDurable(zxidOf(1, 5))
    const { fence } = log
    log.truncateAfter(zxidOf(1, 4))
    assert.equal(log.durable, zxidOf(1, 4))
    assert.equal(log.last, zxidOf(1, 4))
    assert.notEqual(log.fence, fence)
    assert.throws(() => log.markDurable(zxidOf(2, 1)), /durable beyond the log/)
    assert.throws(() => log.truncateAfter(zxidOf(1, 3)), /cannot truncate/)
  })

  it('prepends the batches of an older log only if the two logs meet at a batch boundary', () => {
    const earlier = filled()
    const log = new Log(zxidOf(1, 4), { entries: 6, bytes: 1e9 })
    log.inherit(earlier)
    assert.equal(log.base, zxidZero)
    assert.deepEqual(ends(log.after(zxidZero)), [zxidOf(1, 1), zxidOf(1, 4)])
    log.append(batchOf(zxidOf(1, 4), zxidOf(3, 1)))
    assert.deepEqual(ends(log.after(zxidOf(1, 1))), [zxidOf(1, 4), zxidOf(3, 1)])
    const other = new Log(zxidOf(1, 3), { entries: 6, bytes: 1e9 })
    other.inherit(earlier)
    assert.equal(other.base, zxidOf(1, 3))
  })

  it('trims applied batches that exceed the retention limits', () => {
    assert.ok(!filled().trim(zxidOf(2, 1)))
    const log = filled({ entries: 0, bytes: 1e9 })
    assert.ok(log.trim(zxidOf(1, 4)))
    assert.equal(log.base, zxidOf(1, 4))
    assert.equal(log.lastBatchEndUpTo(zxidOf(1, 1)), undefined)
    assert.equal(log.lastBatchEndUpTo(zxidOf(1, 4)), zxidOf(1, 4))
    assert.equal(log.last, zxidOf(2, 1))
  })

  it("continues from a snapshot's zxid after a reset", () => {
    const log = filled()
    log.reset(zxidOf(3, 7))
    assert.equal(log.last, zxidOf(3, 7))
    assert.equal(log.durable, zxidOf(3, 7))
    assert.deepEqual(log.after(zxidZero), [])
    log.append(batchOf(zxidOf(3, 7), zxidOf(3, 8)))
    assert.equal(log.last, zxidOf(3, 8))
  })

  it('keeps applied batches only in encoded form and decodes their requests on demand', () => {
    const log = new Log(zxidZero, { entries: 2, bytes: 1000 })
    let reads = 0
    const batches: Batch[] = []
    const encoded = (batch: Batch): Batch => {
      const number = batches.push(batch) - 1
      const at = (bytes: Uint8Array): EncodedBatch => ({
        bytes,
        at,
        read: () => {
          reads += 1
          return batches[bytes[0] as number] as Batch
        },
      })
      return { ...batch, encoded: at(new Uint8Array(100).fill(number)) }
    }
    log.append(encoded(batchOf(zxidZero, zxidOf(1, 1), 3)))
    log.append(encoded(batchOf(zxidOf(1, 3), zxidOf(1, 4), 2)))
    log.append(encoded(batchOf(zxidOf(1, 5), zxidOf(1, 6))))
    log.append(batchOf(zxidOf(1, 6), zxidOf(1, 7)))
    log.pack(zxidOf(1, 5))
    const packed = log.after(zxidZero).map((batch) => batch instanceof PackedBatch)
    assert.deepEqual(packed, [true, true, false, false], 'not before it was applied')
    assert.deepEqual(ends(log.after(zxidZero)), [zxidOf(1, 3), zxidOf(1, 5), zxidOf(1, 6), zxidOf(1, 7)])
    assert.equal(log.entriesAfter(zxidZero), 7)
    assert.equal(reads, 0)
    assert.equal(log.after(zxidZero)[0]?.requests.length, 3)
    assert.equal(reads, 1)
    log.pack(zxidOf(1, 7))
    assert.ok(!(log.after(zxidOf(1, 6))[0] instanceof PackedBatch), 'without bytes it stays as it is')
    log.trim(zxidOf(1, 7))
    assert.equal(log.entriesAfter(zxidOf(1, 5)), 2)
  })

  it('reports the clock of its last batch after appends, truncations and resets', () => {
    const log = new Log(zxidZero, { entries: 6, bytes: 1e9 })
    for (const counter of [1, 2, 3]) log.append({ ...batchOf(log.last, zxidOf(1, counter)), clockMs: 100 * counter })
    assert.equal(log.clockMs, 300)
    log.truncateAfter(zxidOf(1, 2))
    assert.equal(log.clockMs, 200)
    const rebuilt = new Log(zxidOf(1, 1), { entries: 6, bytes: 1e9 })
    assert.equal(rebuilt.clockMs, 0)
    rebuilt.inherit(log)
    assert.equal(rebuilt.clockMs, 100)
    log.reset(zxidOf(2, 1))
    assert.equal(log.clockMs, 0)
  })

  it('copies applied batches from network frames into reusable memory blocks @slow', () => {
    const log = new Log(zxidZero, { entries: 10, bytes: 0x1_0000 })
    const frame = new Uint8Array(2000)
    const at = (bytes: Uint8Array): EncodedBatch => ({ bytes, at, read: () => assert.fail('nobody asked') })
    const places = new Set<ArrayBufferLike>()
    for (let counter = 1; counter <= 100; counter += 1) {
      frame.fill(counter)
      log.append({ ...batchOf(log.last, zxidOf(1, counter)), encoded: at(frame) })
      log.pack(zxidOf(1, counter))
      log.trim(zxidOf(1, counter))
      for (const { first, encoded } of log.after(log.base)) {
        assert.ok(encoded?.bytes.every((byte) => byte === Number(first & 0xffn)) === true)
        places.add(encoded.bytes.buffer)
      }
    }
    assert.equal(log.entriesAfter(log.base), 10)
    assert.ok(!places.has(frame.buffer))
    assert.ok(places.size < 12, `${places.size} blocks for a hundred batches, ten at a time`)
  })

  it('behaves the same with encoded and unencoded batches @slow', () => {
    const step = fc.record({
      what: fc.constantFrom('append', 'append', 'append', 'apply', 'cut', 'reset'),
      count: fc.integer({ min: 1, max: 5 }),
      back: fc.integer({ min: 0, max: 4 }),
    })
    const run = (steps: readonly { what: string; count: number; back: number }[]): void => {
      const tail = { entries: 200, bytes: 1e9 }
      const [plain, withBytes] = [new Log(zxidZero, tail), new Log(zxidZero, tail)]
      const logs = [plain, withBytes]
      const at = (bytes: Uint8Array): EncodedBatch => ({ bytes, at, read: () => assert.fail('nobody asked') })
      let applied = zxidZero
      let counter = 0
      for (const { what, count, back } of steps) {
        const cut = ends(plain.after(applied)).at(-1 - back) ?? plain.last
        const batch = batchOf(plain.last, zxidOf(1, counter + 1), count)
        if (what === 'append') {
          counter += count
          plain.append(batch)
          withBytes.append({ ...batch, encoded: at(new Uint8Array(1 + back * 50).fill(counter)) })
        } else if (what === 'apply') applied = cut
        else if (what === 'cut') for (const log of logs) log.truncateAfter(cut)
        else if (count === 5) {
          counter += 1
          applied = zxidOf(1, counter)
          for (const log of logs) log.reset(applied)
        }
        for (const log of logs) log.pack(applied)
        assert.equal(withBytes.trim(applied), plain.trim(applied))
        for (const one of withBytes.after(plain.base)) {
          assert.ok(one.encoded?.bytes.every((byte) => byte === Number(lastOf(one) & 0xffn)))
        }
        assert.deepEqual(ends(withBytes.after(plain.base)), ends(plain.after(plain.base)))
        for (const zxid of [plain.base, cut, zxidOf(1, Math.max(0, counter - back))]) {
          assert.equal(withBytes.isBatchEnd(zxid), plain.isBatchEnd(zxid))
          assert.equal(withBytes.lastBatchEndUpTo(zxid), plain.lastBatchEndUpTo(zxid))
          assert.equal(withBytes.entriesAfter(zxid), plain.entriesAfter(zxid))
        }
      }
    }
    fc.assert(fc.property(fc.array(step, { maxLength: 300, size: 'max' }), run), { numRuns: 30 })
  })
})
