/** Idle consumers pass one that has stalled, but not one that is only distant. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const test = testWith(
  () => createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json', networkDelayMs: 1 }),
  'coords',
)

const kinds = {
  queue: {
    put: (coord: Coord<unknown>) => coord.queue('/work').put(1),
    take: (coord: Coord<unknown>) =>
      coord
        .queue('/work')
        .take()
        .then((item) => item.done()),
  },
  'queue with delayed items': {
    put: (coord: Coord<unknown>) => coord.queue('/work').put(1, { delayMs: 500 }),
    take: (coord: Coord<unknown>) =>
      coord
        .queue('/work')
        .take()
        .then((item) => item.done()),
  },
  channel: {
    put: (coord: Coord<unknown>) => coord.synchronousQueue('/work').put(1),
    take: (coord: Coord<unknown>) => coord.synchronousQueue('/work').take(),
  },
}

for (const [kind, { put, take }] of Object.entries(kinds))
  describe(`the consumers of a ${kind} @slow`, () => {
    /** Lines the consumers up in this order, and returns their turns. */
    async function lineUp(ensemble: { advance(ms: number): Promise<void> }, consumers: readonly Coord<unknown>[]) {
      const turns: number[] = []
      for (const [index, coord] of consumers.entries()) {
        const consume = (): Promise<never> =>
          take(coord)
            .then(() => turns.push(index))
            .then(consume)
        consume().catch(() => {})
        await ensemble.advance(2000)
      }
      return turns
    }

    for (const count of [1, 20])
      test(`take ${count} items long before the session of a dead one ends`, async (ensemble, [a, b, c]) => {
        const dead = await ensemble.join({ role: 'observer' })
        const turns = await lineUp(ensemble, [dead, b, c])
        ensemble.crash(dead, { silently: true })
        for (let at = 0; at < count; at++) put(a).catch(() => {})
        await ensemble.advance(4000)
        assert.equal(turns.length, count)
      })

    test('keep their turns if one of them is 100 ms away', async (ensemble, [a, b, c]) => {
      const far = await ensemble.join({ role: 'observer' })
      for (const near of [a, b, c])
        for (const [from, to] of [
          [far, near],
          [near, far],
        ] as const)
          ensemble.delay(from, to, 100)
      const turns = await lineUp(ensemble, [far, b, c])
      for (let at = 0; at < 9; at++) await ensemble.until(put(a)).then(() => ensemble.advance(3000))
      assert.deepEqual(turns, [0, 1, 2, 0, 1, 2, 0, 1, 2])
    })
  })
