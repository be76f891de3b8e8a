/** A function can get its lock while the client is closing. The lock must then last until the function has settled. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { lock, withLock } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('a function that begins under a lock while its client closes', () => {
  for (const owner of ['client', 'session'])
    it(`keeps the lock, however soon after the last other function it begins: ${owner}`, async () => {
      const outcomes = new Set<string>()
      for (let microtasks = 0; microtasks < 60; microtasks++) {
        await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
        const [coord] = ensemble.coords
        const client = owner === 'client' ? coord : await ensemble.until(coord.openSession())
        const late = await ensemble.until(lock(client, '/late'))
        const first = withLock(client, '/first', async () => {
          await ensemble.sleep(200)
          void (async () => {
            for (let count = 0; count < microtasks; count++) await undefined
            // This is what `withLock` does once its lock is confirmed.
            if (!late.held) outcomes.add('did not begin')
            else await late.whileWorking(() => ensemble.sleep(100).then(() => outcomes.add(`held: ${late.held}`)))
          })()
        })
        await ensemble.advance(100)
        await ensemble.until(Promise.all([client.close(), first]))
        await ensemble.advance(200)
      }
      assert.deepEqual([...outcomes], ['held: true', 'did not begin'])
    })

  it('is told to stop, and keeps the lock until it has, if other work has used up the time to finish', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1 })
    const [closing, other] = ensemble.coords
    const events: string[] = []
    const slow = closing.withLock('/slow', ({ signal }) => once(signal, 'abort'))
    await ensemble.advance(100)
    const closed = closing.close({ timeoutMs: 20_000 })
    await ensemble.advance(1000)
    const late = closing.withLock('/late', async ({ signal }) => {
      await once(signal, 'abort')
      await ensemble.sleep(1000)
      events.push('stopped')
    })
    await ensemble.advance(1000)
    const next = other.withLock('/late', () => events.push('next holder'))
    await ensemble.until(Promise.all([slow, closed, late, next]))
    assert.deepEqual(events, ['stopped', 'next holder'])
  })
})
