import assert from 'node:assert/strict'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { connectZooKeeper, serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import type { Client } from '../../../lib/coord/client.ts'
import { DataTree } from '../../../lib/core/tree/data-tree.ts'
import { ephemeralsPerSessionMax } from '../../../lib/core/tree/evaluate.ts'
import type { SessionId } from '../../../lib/core/tree/session-id.ts'
import { joinEnsemble } from '../../../lib/index.ts'

const mode = 'ephemeral'
const named = {
  code: 'COORD_QUOTA_EXCEEDED',
  path: '/more',
  message: `the write would exceed a quota or the limit of ${ephemeralsPerSessionMax} ephemeral nodes per session: /more`,
}

describe('creating more ephemeral nodes than the per-session limit', () => {
  const real = Object.getOwnPropertyDescriptor(DataTree.prototype, 'ephemeralCount') as PropertyDescriptor

  // Fake the count, because creating 100,000 nodes would take too long.
  before(() => {
    function value(this: DataTree, session: SessionId): number {
      const count = (real.value as typeof value).call(this, session)
      return count === 0 ? 0 : count + ephemeralsPerSessionMax - 2
    }
    Object.defineProperty(DataTree.prototype, 'ephemeralCount', { ...real, value })
  })
  after(() => {
    Object.defineProperty(DataTree.prototype, 'ephemeralCount', real)
  })

  async function isToldItsLimit(client: Client): Promise<void> {
    await client.create('/first', undefined, { mode })
    const both = ['/one', '/more'].map((path) => ({ type: 'create', path, mode }) as const)
    await assert.rejects(client.multi(both), { ...named, index: 1 })
    await client.create('/one', undefined, { mode })
    await assert.rejects(client.create('/more', undefined, { mode }), named)
    await client.create('/persistent')
    await client.delete('/one')
    await client.create('/more', undefined, { mode })
  }

  it('fails with an error that states the limit', async () => {
    await using coord = await joinEnsemble()
    await isToldItsLimit(coord)
  })

  it('fails with an error that states the limit on a remote client', async () => {
    await using coord = await joinEnsemble()
    await using server = await serveClients(coord, { port: 0 })
    await using client = await connect(server.address)
    await isToldItsLimit(client)
  })

  it('fails with COORD_QUOTA_EXCEEDED over the ZooKeeper protocol', async () => {
    await using coord = await joinEnsemble()
    await using gateway = await serveZooKeeper(coord, { port: 0 })
    await using client = await connectZooKeeper(`127.0.0.1:${gateway.port}`)
    for (const path of ['/first', '/one']) await client.create(path, undefined, { mode })
    await assert.rejects(client.create('/more', undefined, { mode }), { code: 'COORD_QUOTA_EXCEEDED', zkCode: -125 })
  })
})
