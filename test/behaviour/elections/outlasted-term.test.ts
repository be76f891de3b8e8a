/** A function that keeps running long after its leadership term has ended causes a warning. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { warningsDuring } from '../../support/uncaught.ts'

describe('a singleton whose term has ended @slow', () => {
  for (const [lingerMs, count] of [
    [29_000, 0],
    [31_000, 1],
    [1e9, 1],
  ] as const)
    it(`warns ${count} times if its function needs another ${lingerMs} ms`, async () => {
      const warnings = await warningsDuring(async () => {
        await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
        const [coord] = ensemble.coords
        coord.singleton('mailer', async ({ signal }) => {
          await new Promise((resolve) => signal.addEventListener('abort', resolve))
          await ensemble.sleep(lingerMs)
        })
        await ensemble.advance(60_000)
        ensemble.expireSession(coord)
        await ensemble.advance(200_000)
        ensemble.crash(coord)
      })
      const own = warnings.filter(({ message }) => message.includes('is still running'))
      assert.equal(own.length, count)
      for (const { message } of own) assert.match(message, /\/singleton\/mailer .* its term ended 30 s ago/)
    })
})
