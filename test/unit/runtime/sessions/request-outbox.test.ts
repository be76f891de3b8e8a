import assert from 'node:assert/strict'
import type { TreeRequest, WriteRequest } from '../../../../lib/core/tree/operation.ts'
import { sessionIdFrom } from '../../../../lib/core/tree/session-id.ts'
import { RequestOutbox } from '../../../../lib/runtime/sessions/request-outbox.ts'

const session = sessionIdFrom(1n)
const cxidsOf = (requests: readonly TreeRequest[]): number[] =>
  requests.map((request) => (request as WriteRequest).cxid)

class Bench {
  now = 0
  appliedThrough = 0
  readonly readIndexes: (() => void)[] = []
  readonly outbox = new RequestOutbox({
    syncLimitMs: 2_000,
    now: () => this.now,
    readIndex: (ready) => this.readIndexes.push(ready),
    onTurn: () => {},
    operationOf: ({ cxid, operation }) => (cxid > this.appliedThrough ? operation : undefined),
  })

  write(from: number, through: number, bytes: number): void {
    const operation = { type: 'setData', path: '/a', data: new Uint8Array(bytes), version: -1 } as const
    for (let cxid = from; cxid <= through; cxid += 1)
      this.outbox.add({ type: 'write', session, generation: 1, cxid, answeredThrough: 0, operation })
  }

  /** Answers the pending read indexes, and returns their number. */
  acknowledge(): number {
    return this.readIndexes.splice(0).map((ready) => ready()).length
  }

  /** Takes requests over a link without delay, until the outbox yields no more. */
  drain(): number[] {
    const cxids: number[] = []
    for (this.acknowledge(); this.outbox.isReady; this.acknowledge()) cxids.push(...cxidsOf(this.outbox.take()))
    return cxids
  }
}

describe('RequestOutbox', () => {
  it('keeps batches whole on a fast link, with under one read index per thousand writes', () => {
    const bench = new Bench()
    let readIndexes = 0
    for (let turn = 0; turn < 200; turn += 1) {
      bench.write(bench.appliedThrough + 1, bench.appliedThrough + 300, 1024)
      if (turn < 50) bench.drain()
      else assert.equal(bench.outbox.take().length, 300)
      readIndexes += bench.acknowledge()
      bench.appliedThrough += 300
      bench.now += 20
    }
    assert.ok(readIndexes < 45, `${readIndexes}`)
  })

  it('waits for slow stores, however fast the links are', () => {
    const bench = new Bench()
    bench.write(1, 300, 1_000_000)
    assert.deepEqual(bench.drain(), [1])
    bench.appliedThrough = 1
    const { length } = bench.drain()
    assert.ok(length > 16 && length < 40, `${length}`)
    bench.appliedThrough += length
    assert.equal(bench.drain()[0], length + 2)
  })

  it('sends only what slow stores commit within a share of the request timeout', () => {
    const bench = new Bench()
    bench.outbox.setRequestTimeout(10_000)
    bench.write(1, 300, 1_000_000)
    const counts = Array.from({ length: 5 }, () => {
      const { length } = bench.drain()
      bench.appliedThrough += length
      bench.now += 2000 * length
      return length
    })
    assert.ok(Math.max(...counts) <= 3, counts.join())
  })

  it('sends the missing writes first after a gap', () => {
    const bench = new Bench()
    bench.write(1, 300, 1_000_000)
    bench.drain()
    bench.outbox.forgetUnapplied()
    bench.write(1, 300, 1_000_000)
    assert.deepEqual(bench.drain(), [1])
    bench.appliedThrough = 1
    assert.deepEqual(bench.drain().slice(0, 2), [2, 3])
  })

  it('lets session requests pass a full window', () => {
    const bench = new Bench()
    bench.write(1, 3, 1_000_000)
    assert.deepEqual(cxidsOf(bench.outbox.take()), [1])
    const release = { type: 'releaseSession', session, generation: 1 } as const
    bench.outbox.add(release)
    assert.deepEqual(bench.outbox.take(), [release])
    assert.equal(bench.outbox.isReady, false)
  })

  it('drops waiting writes that are no longer pending', () => {
    const bench = new Bench()
    bench.write(1, 4, 1_000_000)
    bench.outbox.take()
    bench.appliedThrough = 3
    assert.deepEqual(bench.drain(), [4])
  })
})
