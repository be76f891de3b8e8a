import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { CoordError } from 'embedded-coord'
import { createTestEnsemble } from 'embedded-coord/testing'

describe('a CoordError', () => {
  it('omits unset fields when it is printed', () => {
    const bare = inspect(new CoordError('COORD_NO_NODE', undefined, { path: '/x' }))
    assert.match(bare, /^CoordError: no such node: \/x\n/)
    assert.match(bare, /\{\s+code: 'COORD_NO_NODE',\s+path: '\/x'\s+\}$/)
    const cause = new Error('the cause')
    const full = new CoordError('COORD_NO_NODE', 'a text', { index: 1, results: [], cause })
    assert.deepEqual([full.path, full.index, full.results, full.cause], [undefined, 1, [], cause])
  })

  it('explains why a call timed out', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, requestTimeoutMs: 4000 })
    const [a, b, c] = ensemble.coords
    ensemble.partition([a], [b, c])
    await ensemble.advance(3000)
    const message = /no answer within 4000 ms: \w+/
    await assert.rejects(ensemble.until(a.create('/x')), { code: 'COORD_NO_QUORUM', message })
  })
})

describe('CoordError.notApplied', () => {
  it('is false only if the outcome is unknown', () => {
    const flags = (['COORD_NODE_EXISTS', 'COORD_NO_QUORUM', 'COORD_CONNECTION_LOSS'] as const)
      .map((code) => new CoordError(code))
      .map(({ notApplied }) => notApplied)
    assert.deepEqual(flags, [true, true, false])
  })
})
