/** Random `lease` operations on a semaphore, whose leases must never exceed the caller's permits. */
import assert from 'node:assert/strict'
import { leasePathOf, tagOf } from '../../../lib/core/queues/protocol.ts'
import { bytes } from '../../unit/core/tree/fixture.ts'
import type { Writer } from './writer.ts'

export function takeLease(writer: Writer): void {
  const { random, tree } = writer
  const permits = random.pick([2, 2, 5])
  const waiting = { type: 'create', data: undefined, mode: 'ephemeral-sequential', parents: true } as const
  if (random.chance(0.2)) writer.write({ ...waiting, path: `/pool/line/${tagOf(permits)}-` })
  const id = random.pick([`${random.between(0, 1000)}`, 'same', 'a/b'])
  const answer = writer.decide('/pool', {
    of: 'lease',
    id,
    data: bytes(writer.value()),
    permits,
    containersAfter: random.pick([0, 0, 5]),
    reserved: random.pick([undefined, 0, 1]),
    waiter: random.chance(0.4) ? random.pick([...writer.childrenOf('/pool/line'), 'gone', '..']) : undefined,
  })
  const leases = writer.childrenOf('/pool/leases')
  if (answer?.of === 'lease' && answer.token !== undefined) {
    assert.equal(tree.find(leasePathOf('/pool', id))?.czxid, answer.token)
    assert.ok(leases.length <= permits)
  }
  if (leases.length > 0 && random.chance(0.4))
    writer.write({ type: 'delete', path: `/pool/leases/${random.pick(leases)}`, version: -1 })
}
