/** The request timeout applies in every deployment mode. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../modes/mode.ts'

describe('a call without a quorum', () => {
  it('fails after the request timeout, even if the session is lost in the meantime', async () => {
    const requestTimeoutMs = 1000
    await using ensemble = await createTestEnsemble({ size: 3, requestTimeoutMs })
    const [a, b, c] = ensemble.coords
    ensemble.partition([a], [b, c])
    await ensemble.advance(30_000)
    assert.notEqual(a.state, 'connected')
    for (const call of [() => a.create('/a'), () => a.getData('/a'), () => a.sync()]) {
      const since = ensemble.now
      await ensemble.until(assert.rejects(call(), { code: 'COORD_NO_QUORUM' }))
      assert.ok(ensemble.now - since <= 1.5 * requestTimeoutMs, `${String(call)} took ${ensemble.now - since} ms`)
    }
  })
})
