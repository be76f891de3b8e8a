import assert from 'node:assert/strict'
import { MemoryNetwork } from 'embedded-coord/adapters/transport-memory'
import { joinEnsemble } from '../../../lib/index.ts'
import type { Storage } from '../../../lib/ports/storage.ts'
import { memoryStorage } from '../../../lib/testing/index.ts'

/** Starts a founder whose peers never start, and returns its id. */
async function idOf(name: string, storage: Storage): Promise<string> {
  const transport = new MemoryNetwork().transport('a')
  await using coord = await joinEnsemble({ name, storage, transport, peers: ['a', 'b', 'c'], waitFor: 'start' })
  return coord.member.id
}

describe('a store that is opened under another name @slow', () => {
  it('gets a new id if it has never joined an ensemble', async () => {
    const storage = memoryStorage()
    const first = await idOf('orders', storage)
    assert.equal(await idOf('orders', storage), first)
    const renamed = await idOf('orders-1', storage)
    assert.notEqual(renamed, first)
    assert.equal(await idOf('orders-1', storage), renamed)
  })

  it('is rejected if the value that names its ensemble is damaged', async () => {
    const storage = memoryStorage()
    await idOf('orders', storage)
    await storage.open()
    await storage.commit({ values: new Map([['belonging', Uint8Array.of(1)]]) })
    await storage.close()
    await assert.rejects(idOf('orders-1', storage), { code: 'COORD_STORE_FOREIGN' })
  })
})
