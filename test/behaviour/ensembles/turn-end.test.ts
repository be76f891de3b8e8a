import assert from 'node:assert/strict'
import { Peer } from '../../../lib/core/peer.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

const writes = 20

describe('a follower', () => {
  it('schedules a flush when a disk write completes, but not when a proposal or an ack arrives', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 5, networkDelayMs: 1 })
    const coord = ensemble.coords.find(({ member }) => member.role === 'follower') ?? assert.fail()
    await ensemble.until(coord.create('/a'))
    const step = Reflect.get(Peer.prototype, 'step') as Peer['step']
    const seen = new Map<string, number>()
    const needed = new Map<string, number>()
    Peer.prototype.step = function (input, instant) {
      const outputs = step.call(this, input, instant)
      const kind = input.type === 'message' ? input.message.type : input.type
      if (this.zab.role.name !== 'following') return outputs
      seen.set(kind, (seen.get(kind) ?? 0) + 1)
      if (this.wantsFlush) needed.set(kind, (needed.get(kind) ?? 0) + 1)
      return outputs
    }
    try {
      for (let write = 0; write < writes; write += 1) await ensemble.until(coord.setData('/a', new Uint8Array(1)))
    } finally {
      Peer.prototype.step = step
    }
    for (const kind of ['propose', 'ack']) {
      assert.ok((seen.get(kind) ?? 0) >= writes, `${seen.get(kind)} of ${kind}`)
      assert.equal(needed.get(kind) ?? 0, 0, kind)
    }
    // Followers acknowledge stored writes.
    assert.ok((needed.get('persisted') ?? 0) >= writes)
  })
})
