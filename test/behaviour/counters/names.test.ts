/** Id generation when its nodes are deleted. The other tests of names and ids are in `cases/coordination.ts`. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const deletions: Readonly<Record<string, (client: Client<Uint8Array>) => Promise<unknown>>> = {
  "the id counter's node": (client) => client.delete('/app/names/.ids'),
  "an ancestor of the name service's node": (client) => client.delete('/app', { recursive: true }),
  "the id counter's backup node": (client) => client.delete('/ids', { recursive: true }),
}

describe('the id generator', () => {
  for (const [what, remove] of Object.entries(deletions)) {
    it(`never repeats an id across processes after a cleanup deletes ${what}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3 })
      const [a, b, c] = ensemble.coords
      const given: number[] = []
      const sources = [a, b].map((coord) => coord.names('/app/names').ids({ block: 2 }))
      const take = async (): Promise<void> => {
        for (const source of [...sources, c.names('/app/names').ids({ block: 5 })])
          for (let count = 0; count < 3; count += 1) given.push(await ensemble.until(source.next()))
      }
      await take()
      assert.equal(given[0], 1)
      await ensemble.until(remove(c))
      await take()
      await ensemble.until(remove(a))
      await take()
      assert.equal(new Set(given).size, 27, given.join())
    })
  }

  it('does not reuse ids that were reserved by a process running version 0.1.0', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const ids = a.names('/names').ids({ block: 1 })
    assert.equal(await ids.next(), 1)
    await a.setData('/names/.ids', new TextEncoder().encode('101'))
    assert.equal(await ids.next(), 102)
  })
})
