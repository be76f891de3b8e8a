import assert from 'node:assert/strict'
import { progressMembership } from '../../../../lib/core/zab/membership/membership.ts'
import { isEstablished } from '../../../../lib/core/zab/roles.ts'
import { durable, serving } from '../../../simulation/core/stage.ts'

describe('a leader that is no longer a voter', () => {
  /** Returns whether such a leader starts a transfer `elapsedMs` after the last of `count` failed transfers. */
  function startsTransfer(count: number, elapsedMs: number): boolean {
    const [, { peer }, successor] = serving(durable(2))
    const { zab } = peer ?? assert.fail('the leader is down')
    const { role, configurations } = zab
    const latest = configurations.latest ?? assert.fail('the leader has no configuration')
    if (!isEstablished(role)) assert.fail('the leader is not established')
    const configuration = { ...latest.configuration, voters: [successor.record] }
    Object.defineProperty(configurations, 'latest', { value: { ...latest, configuration } })
    zab.handOvers.set(successor.id, { count, at: zab.now - elapsedMs })
    progressMembership(zab, role)
    return role.handOver?.to === successor.id
  }

  it('retries a failed transfer once at once, and then backs off', () => {
    assert.deepEqual([startsTransfer(1, 0), startsTransfer(2, 0), startsTransfer(2, 150)], [true, false, true])
    assert.deepEqual([startsTransfer(20, 1000), startsTransfer(20, 2500)], [false, true])
  })
})
