/** Request handlers shed load with `tryAcquire`, while a distant process waits for the same semaphore. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { leaderFirst } from '../../support/coords.ts'

const oneWayMs = 35

describe('forty callers that poll with tryAcquire @slow', () => {
  for (const deadlineMs of [undefined, 15])
    it(`do not starve a distant waiter${deadlineMs ? ' if their attempts are aborted' : ''}`, async () => {
      const networkDelayMs = { min: 0.5, max: 2 }
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1, durable: true, networkDelayMs, syncMs: 5 })
      const [leader, near, far] = leaderFirst<Coord>(ensemble.coords)
      for (const coord of [leader, near]) {
        ensemble.delay(coord, far, oneWayMs)
        ensemble.delay(far, coord, oneWayMs)
      }
      const [random, stop] = [new Random(1, 'polling'), new AbortController()]
      const poll = async (coord: Coord): Promise<void> => {
        while (!stop.signal.aborted) {
          await ensemble.sleep(10 * random.random())
          const attempt = new AbortController()
          if (deadlineMs) void ensemble.sleep(deadlineMs).then(() => attempt.abort())
          const lease = await coord
            .semaphore('/a', 3)
            .tryAcquire({ signal: attempt.signal })
            .catch((error) => assert.equal(error.name, 'AbortError'))
          if (lease) await ensemble.sleep(4 * random.random()).then(() => lease.release())
        }
      }
      const polling = Array.from({ length: 40 }, (_, at) => poll(at % 2 ? near : leader))
      const outcomes = new Set<string>()
      for (let round = 0; round < 3; round += 1) {
        await ensemble.advance(60)
        const waiting = far.semaphore('/a', 3).acquire({ timeoutMs: 20 * oneWayMs })
        outcomes.add(await ensemble.until(waiting.then((lease) => lease.release()).then(() => 'served', String)))
      }
      stop.abort()
      await ensemble.until(Promise.all(polling))
      assert.deepEqual([...outcomes], ['served'])
    })
})
