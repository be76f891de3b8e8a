/** Which deliveries of a queue item count as failures. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('the failures of a queue item', () => {
  it('count releases and crashes, but not shutdowns @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 7, valueEncoding: 'json', seed: 1 })
    const [a, crashing, closing, draining] = ensemble.coords
    await ensemble.until(a.queue('/mails').put('ann'))
    const seen: unknown[] = []
    const take = async (coord: typeof a) => {
      const item = await ensemble.until(coord.queue('/mails').take())
      seen.push([item.value, item.attempt, item.failures])
      return item
    }
    await ensemble.until((await take(a)).release())
    await take(crashing)
    ensemble.crash(crashing)
    await take(closing)
    await ensemble.until(closing.close())
    const item = await take(draining)
    const closed = draining.close({ timeoutMs: 20_000 })
    await ensemble.until(item.release())
    await ensemble.until(closed)
    await take(a)
    assert.deepEqual(seen, [
      ['ann', 1, 0],
      ['ann', 2, 1],
      ['ann', 3, 2],
      ['ann', 4, 2],
      ['ann', 5, 2],
    ])
  })

  it('do not keep a closing consumer without write permission from returning the item', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const id: string = await ensemble.until(coord.queue('/app/mails').put('ann'))
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'rcd' }] as const
    await ensemble.until(coord.setAcl(`/app/mails/items/${id.split('@')[0]}`, acl))
    // The namespace shares the coord's session, so only an explicit release frees the item.
    const app = coord.namespace('/app')
    await ensemble.until(app.queue('/mails').take())
    await ensemble.until(app.close())
    assert.equal((await ensemble.until(coord.queue('/app/mails').tryTake()))?.attempt, 2)
  })
})
