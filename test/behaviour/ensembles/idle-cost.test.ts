import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { leaderFirst } from '../../support/coords.ts'

/** Returns how many numbers the members decode while they idle and serve reads after one batch of `writes` writes. */
async function countDecodedAfter(writes: number): Promise<number> {
  await using ensemble = await createTestEnsemble({ size: 3, durable: true, seed: 1 })
  const [leader] = leaderFirst(ensemble.coords)
  await ensemble.until(leader.create('/expiring', undefined, { mode: 'persistent-ttl', ttlMs: 3_600_000 }))
  await ensemble.advance(3000)
  await ensemble.until(Promise.all(Array.from({ length: writes }, (_, index) => leader.create(`/n${index}`))))
  await ensemble.advance(1000)
  const decode = mock.method(Reader.prototype, 'natural')
  try {
    await ensemble.advance(2000)
    for (let read = 0; read < 5; read += 1) await ensemble.until(leader.getData('/n0', { consistency: 'linearizable' }))
    return decode.mock.callCount()
  } finally {
    decode.mock.restore()
  }
}

describe('an ensemble without writes', () => {
  it('decodes no more data after a large batch than after a single write', async () => {
    const [small, large] = [await countDecodedAfter(1), await countDecodedAfter(100)]
    assert.ok(small > 0 && large <= 1.1 * small, `${small} numbers after 1 write, ${large} after 100`)
  })
})
