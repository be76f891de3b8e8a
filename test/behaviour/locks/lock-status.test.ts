import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { lockStatusCases } from '../recipes/cases/lock-status.ts'
import { openVirtualStage } from '../recipes/virtual-stage.ts'

lockStatusCases(openVirtualStage)

describe('lockStatus after aborted calls of the same client', () => {
  for (const afterMs of [1, 10, 30, 100])
    it(`omits the waiters that were aborted after ${afterMs} ms`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1, networkDelayMs: 10 })
      const coord = ensemble.coords.find(({ member }) => member.role !== 'leader')
      assert.ok(coord !== undefined)
      const holder = await ensemble.until(coord.lock('/report'))
      const stop = new AbortController()
      void ensemble.sleep(afterMs).then(() => stop.abort())
      const aborted = Promise.allSettled([1, 2, 3].map(() => coord.lock('/report', { signal: stop.signal })))
      const status = aborted.then(() => holder.release()).then(() => coord.lockStatus('/report'))
      const { isHeld, waiting } = await ensemble.until(status)
      assert.deepEqual([isHeld, waiting], [false, []])
    })
})
