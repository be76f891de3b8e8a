/** Operator requests that change some limits of a job queue or group, and keep the others. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

const rate = { limit: 5, perMs: 1000 }
const oldRate = { limit: 1, perMs: 1000 }

describe('concurrent changes of different job limits', () => {
  const cases = [
    { title: 'a queue without limits', before: {}, changes: [{ rate }, { sizeMaxPerGroup: 7 }] },
    { title: 'a queue with limits', before: { rate: oldRate }, changes: [{ rate }, { sizeMaxPerGroup: 7 }] },
    { title: 'a group without limits', group: 'acme', before: {}, changes: [{ rate }, { sizeMax: 7 }] },
    { title: 'a group with limits', group: 'acme', before: { sizeMax: 1 }, changes: [{ rate }, { sizeMax: 7 }] },
    { title: 'the removal of the only limit', before: { rate }, changes: [{ rate: null }, { sizeMaxPerGroup: 7 }] },
    { title: 'a removal that comes second', before: { rate }, changes: [{ sizeMaxPerGroup: 7 }, { rate: null }] },
  ]

  for (const { title, group, before, changes } of cases)
    it(`all take effect: ${title}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
      const coords = ensemble.coords as Coord<unknown>[]
      const coord = coords[2] as Coord<unknown>
      const mails = coord.jobs('mails')
      const target = group === undefined ? mails : mails.group(group)
      await ensemble.until(mails.submit(1, { group: 'acme' }))
      await ensemble.until(target.setLimits(before))

      const requests = changes.map((change, index) =>
        new Operator(coords[index] as Coord<unknown>).limitJobs('mails', { ...change, group }),
      )
      const reports = await ensemble.until(Promise.all(requests))

      await ensemble.until(coord.sync())
      const expected = Object.entries(Object.assign({}, ...changes)).filter(([, value]) => value !== null)
      assert.deepEqual(await ensemble.until(target.limits()), Object.fromEntries(expected))
      assert.deepEqual(
        reports.map(({ changed }) => changed),
        [1, 1],
      )
    })
})
