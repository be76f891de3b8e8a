/** Tests how one client's calls count towards the limits that all clients share. */
import assert from 'node:assert/strict'
import { SharedLimit } from '../../../../lib/base/shared-limit.ts'
import type { SessionCall } from '../../../../lib/ports/session-link.ts'
import { AdmittedCalls } from '../../../../lib/remote/server/admitted-calls.ts'
import { fullGrant } from '../../../../lib/remote/server/grant.ts'
import { defaultServedLimits } from '../../../../lib/remote/server/serving.ts'

const writeOf = (id: number): SessionCall =>
  ({
    ...{ kind: 'write', id, cxid: id, answeredThrough: 0 },
    operation: { type: 'setData', path: '/a', data: undefined, version: -1 },
  }) as SessionCall

describe('the writes of a remote client', () => {
  it('count towards the shared in-flight limit only until they are answered or the session link closes', () => {
    const allWrites = new SharedLimit(1000, () => 1)
    const served = { limits: defaultServedLimits, allWrites }
    for (let round = 1; round <= 3; round += 1) {
      const passed: SessionCall[] = []
      const link = { call: (call: SessionCall) => passed.push(call) }
      const calls = new AdmittedCalls(link as never, fullGrant, {} as never, served, () => {})
      calls.add([1, 2, 3, 4, 5].map(writeOf))
      while (calls.take(() => true, 0)) {}
      assert.deepEqual([passed.length, allWrites.count], [5, 5])
      assert.equal(calls.onAnswered(1), 1)
      assert.equal(allWrites.count, 4)
      calls.clear()
      // A late reply must not be counted twice.
      calls.onAnswered(2)
      calls.clear()
      assert.equal(allWrites.count, 0, `round ${round}`)
    }
  })

  it('keep their weight when they are cancelled, because the member holds them until it answers', () => {
    const served = { limits: defaultServedLimits, allWrites: new SharedLimit(1000, () => 1) }
    const calls = new AdmittedCalls({ call() {} } as never, fullGrant, {} as never, served, () => {})
    const operation = { type: 'setData', path: '/a', data: new Uint8Array(500_000), version: -1 }
    calls.add([{ ...writeOf(1), operation } as SessionCall, { kind: 'cancel', id: 1 }])
    while (calls.take(() => true, 0)) {}
    assert.ok(calls.weight >= 500_000, `${calls.weight}`)
    calls.onAnswered(1)
    assert.equal(calls.weight, 0)
  })
})
