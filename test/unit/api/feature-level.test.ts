import assert from 'node:assert/strict'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { zxidZero } from '../../../lib/base/zxid.ts'
import { featureLevel, oldestCompatibleLevel } from '../../../lib/core/features.ts'
import type { SessionItem, SessionState } from '../../../lib/ports/session-link.ts'
import { Jobs } from '../../../lib/recipes/jobs/jobs.ts'
import { RateLimit } from '../../../lib/recipes/rate-limits/rate-limit.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { overFrames } from '../../behaviour/modes/over-frames.ts'
import { linkedSession } from './linked-session.ts'

const stateItem = (state: SessionState): SessionItem => ({
  kind: 'state',
  state,
  reason: 'test',
  seen: zxidZero,
  loss: undefined,
})

async function turns(): Promise<void> {
  for (let count = 0; count < 5; count += 1) await nextTurn()
}

describe("a session's negotiated feature level", () => {
  for (const level of [0, featureLevel])
    it(`is the oldest compatible one before connecting, and ${level} while connected and during an outage`, async () => {
      const link = { level }
      const { session, deliver } = linkedSession(undefined, link)
      const seen = [session.level]
      deliver(stateItem('connected'))
      await turns()
      // A member reports level 0 while it restarts its core.
      link.level = 0
      seen.push(session.level)
      deliver(stateItem('suspended'))
      await turns()
      assert.deepEqual([...seen, session.level], [oldestCompatibleLevel, level, level])
    })

  for (const name of ['take', 'submit'] as const)
    it(`is assumed by an early ${name}(), which has sent its command once the session connects`, async () => {
      const link = { level: 1 }
      const { session, calls, deliver } = linkedSession(undefined, link)
      const context = session.recipeContext()
      const call =
        name === 'take'
          ? new RateLimit(context, 'mails', { limit: 1, perMs: 1000 }).take()
          : new Jobs(context, 'mails').submit(new Uint8Array())
      call.catch(() => {})
      await turns()
      link.level = featureLevel
      deliver(stateItem('connected'))
      await turns()
      assert.deepEqual(
        calls.map((sent) => sent.kind === 'write' && sent.operation.type),
        ['decide'],
      )
      deliver(stateItem('closed'))
    })

  it('is kept when an expired session is replaced during an outage, so rate limits are still enforced @slow', async () => {
    const options = { size: 3, sessionTimeoutMs: 3000 } as const
    await using ensemble = await TestEnsemble.create<3, Uint8Array>(options, { sessionFactoryFor: overFrames })
    const [cutOff, ...others] = ensemble.coords
    const mails = { limit: 3, perMs: 3_600_000 }
    for (const _ of [1, 2, 3]) await ensemble.until(others[0].rateLimit('mails', mails).take())
    const { session } = cutOff
    ensemble.partition([cutOff], others)
    await ensemble.advance(20_000)
    assert.notEqual(cutOff.session, session)
    assert.equal(cutOff.recipeContext().session.level, featureLevel)
    let granted = 0
    cutOff
      .rateLimit('mails', mails)
      .take()
      .then(
        () => (granted += 1),
        () => {},
      )
    ensemble.heal()
    await ensemble.advance(20_000)
    assert.deepEqual([cutOff.state, granted], ['connected', 0])
  })
})
