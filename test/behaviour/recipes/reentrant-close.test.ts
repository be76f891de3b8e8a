/** An idle client closes synchronously, so its listeners run before the first `close()` has returned. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('close() in a listener of the closing client', () => {
  it('joins the call that is in progress', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
    const app = ensemble.coords[0].namespace('/app')
    const calls: Promise<void>[] = []
    let events = 0
    app.on('state', () => {
      if (++events < 10) calls.push(app.close())
    })
    await ensemble.until(app.close())
    await ensemble.until(Promise.all(calls))
    assert.equal(events, 1)
  })
})
