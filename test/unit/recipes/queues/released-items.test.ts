/** A released item keeps its place in the queue, unless it keeps failing. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../behaviour/modes/mode.ts'

/** Puts the numbers 0 to 19, releases `bad` this many times, and returns the order in which the items were done. */
async function orderAfter(bad: number, releases: number): Promise<number[]> {
  await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
  const updates = ensemble.coords[0].queue<number>('/updates')
  for (const value of inOrder) await ensemble.until(updates.put(value))
  const done: number[] = []
  while (done.length < inOrder.length) {
    const item = await ensemble.until(updates.take())
    const isBad = item.value === bad && item.failures < releases
    if (!isBad) done.push(item.value)
    await ensemble.until(isBad ? item.release() : item.done())
  }
  return done
}

const inOrder = Array.from({ length: 20 }, (_, index) => index)

describe('a released queue item', () => {
  for (const releases of [1, 9])
    it(`keeps its place after ${releases} failures`, async () => {
      assert.deepEqual(await orderAfter(3, releases), inOrder)
    })

  it('lets later items pass from its tenth failure', async () => {
    assert.deepEqual(await orderAfter(0, 10), [...inOrder.slice(1), 0])
  })

  it('keeps its place if the namespace that holds it closes', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    for (const value of inOrder) await ensemble.until(coord.queue('/app/updates').put(value))
    for (let reloads = 0; reloads < 2; reloads += 1) {
      const app = coord.namespace('/app')
      assert.equal((await ensemble.until(app.queue('/updates').take())).value, 0)
      await ensemble.until(app.close({ timeoutMs: 500 }))
    }
  })
})
