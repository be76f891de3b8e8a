/** A `set` with another TTL changes the key's node in place. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('a changed TTL', () => {
  for (const [before, after] of [
    [10_000, 30_000],
    [60_000, 30_000],
    [undefined, 30_000],
    [10_000, undefined],
  ])
    for (const restarts of [false, true])
      it(`from ${before} to ${after} ms is a change${restarts ? ', and survives a restart' : ''}`, async () => {
        await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json', durable: true })
        let [coord] = ensemble.coords
        const events: string[] = []
        await ensemble.until(coord.keyValue('logins').set('ann', 1, { ttlMs: before }))
        await ensemble.until(
          coord.addWatch('/key-value/logins', 'persistent-recursive', ({ type }) => events.push(type)),
        )
        await ensemble.until(coord.keyValue('logins').set('ann', 2, { ttlMs: after }))
        await ensemble.advance(1000)
        assert.deepEqual(events, ['changed'])
        if (restarts) {
          ensemble.crash(coord)
          coord = await ensemble.restart(coord)
        }
        const readAfter = (ms: number) =>
          ensemble.advance(ms).then(() => ensemble.until(coord.keyValue('logins').get('ann')))
        assert.deepEqual([await readAfter(20_000), await readAfter(20_000)], [2, after === undefined ? 2 : undefined])
      })
})
