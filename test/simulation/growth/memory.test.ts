/** Memory is bounded by the limits and the tree's content, not by earlier writes. */
import assert from 'node:assert/strict'
import { buffersKeptBy, memoryHeld } from '../../../benchmarks/growth/memory.ts'
import { copyOf } from '../../../lib/base/bytes.ts'
import { type Zxid, zxidOf, zxidPlus, zxidZero } from '../../../lib/base/zxid.ts'
import { recentNodesMax } from '../../../lib/core/tree/node-store.ts'
import { packedDataMax } from '../../../lib/core/tree/packed-node.ts'
import { type Batch, type EncodedBatch, lastOf } from '../../../lib/core/zab/batch.ts'
import { Log } from '../../../lib/core/zab/log.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { ChangeWindow } from '../../../lib/runtime/sessions/change-window.ts'
import { create, Fixture } from '../../unit/core/tree/fixture.ts'
import { sharesBlock } from './shares-block.ts'

const MiB = 2 ** 20

function batchAfter(previous: Zxid, length: number): Batch {
  const at = (bytes: Uint8Array): EncodedBatch => ({ bytes, at, read: () => assert.fail('nobody asked') })
  const first = previous === zxidZero ? zxidOf(1, 1) : zxidPlus(previous, 1)
  const requests = [{ type: 'noop' }] as const
  const encoded = at(new Uint8Array(length))
  return { first, previous, timeMs: 0, clockMs: 0, settled: zxidZero, requests, encoded }
}

describe('memory usage', () => {
  it('the index of recent changes stays below 8 MiB, although streams keep resuming among deep paths', async () => {
    const window = new ChangeWindow({ changes: 10_000, bytes: 8 * MiB }, zxidZero)
    const before = await memoryHeld()
    for (let counter = 1; counter <= 79_000; counter += 1) {
      const path = `/${counter}${'/a'.repeat(30)}`
      window.push(zxidOf(1, counter), [
        { type: 'created', path, acl: undefined, parentAcl: undefined, data: undefined },
      ])
      if (counter % 1000 === 0) assert.ok(window.nextIn({ path, recursive: true }, window.start))
      if (counter % 10_000 !== 9000) continue
      const kept = (await memoryHeld()).heap - before.heap
      assert.ok(kept < 8, `${kept} MiB are kept after ${counter} changes`)
    }
  })

  it('the buffer of recent changes stays within its byte limit, regardless of its count limit', async () => {
    const window = new ChangeWindow({ changes: 10_000, bytes: 8 * MiB }, zxidZero)
    const data = new Uint8Array(MiB)
    const kept = await buffersKeptBy(() => {
      for (let counter = 1; counter <= 300; counter += 1) {
        window.push(zxidOf(1, counter), [{ type: 'changed', path: '/a', acl: undefined, parentAcl: undefined, data }])
      }
    })
    assert.ok(kept < 20, `${kept} MiB are kept of 300`)
    assert.notEqual(window.next(window.start), undefined)
  })

  it('the in-memory log tail stays within its byte limit, even after many small batches', async () => {
    const log = new Log(zxidZero, { entries: 10_000, bytes: 16 * MiB })
    const add = (count: number, length: number): void => {
      for (let index = 0; index < count; index += 1) {
        const batch = batchAfter(log.last, length)
        log.append(batch)
        log.pack(lastOf(batch))
        log.trim(lastOf(batch))
      }
    }
    add(20_000, 100)
    const kept = await buffersKeptBy(() => add(300, MiB + 100))
    assert.ok(kept < 40, `${kept} MiB are kept of 300`)
    assert.notEqual(log.after(log.base).length, 0)
  })

  it('a member releases memory when large nodes are deleted', async () => {
    await using coord = await joinEnsemble()
    const value = new Uint8Array(0xf_ffff)
    await coord.create('/large', value)
    const kept = await buffersKeptBy(async () => {
      for (let write = 0; write < 100; write += 1) await coord.setData('/large', value)
      await coord.delete('/large')
    })
    assert.ok(kept < 20, `${kept} MiB are kept of 100`)
  })

  it('a stored value does not retain the pooled buffer that it arrived in', () => {
    const fixture = new Fixture()
    const lengths = [100, 513, 600, 4000, 5000]
    const write = (length: number): void => {
      const data = copyOf(new Uint8Array(length))
      fixture.do(create(`/created${length}`, { data }))
      fixture.do(create(`/changed${length}`, { data: copyOf(new Uint8Array(5000)) }))
      fixture.do({ type: 'setData', path: `/changed${length}`, data, version: -1 })
    }
    for (const length of lengths) write(length)
    for (let change = 0; change < 4 * recentNodesMax; change += 1) fixture.create(`/other${change}`)
    for (const length of lengths.filter((one) => one > packedDataMax)) {
      for (const path of [`/created${length}`, `/changed${length}`]) {
        assert.equal(fixture.state.tree.find(path)?.data?.buffer.byteLength, length, path)
      }
    }
  })

  it("a session's password hash does not retain a pooled buffer", () => {
    assert.ok(!sharesBlock(copyOf(new Uint8Array(32))))
  })
})
