/** Since ZooKeeper 3.8.4, and on the gateway, `exists` fails with NoAuth for a node that the session may not read. */
import assert from 'node:assert/strict'
import { connectZooKeeper, serveZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import { joinEnsemble } from '../../../../lib/index.ts'
import { codeOf } from '../../../support/outcomes.ts'

const anyone = (permissions: string) => [{ scheme: 'world', id: 'anyone', permissions }]

describe('connectZooKeeper does not take an unreadable node for a missing one', () => {
  it('when it creates parents', async () => {
    await using coord = await joinEnsemble()
    await using gateway = await serveZooKeeper(coord, { port: 0 })
    await using client = await connectZooKeeper(`127.0.0.1:${gateway.port}`)
    await coord.create('/shop')
    await coord.create('/shop/inbox', undefined, { acl: anyone('c') })
    await coord.setAcl('/shop', anyone('r'))
    assert.equal(await client.create('/shop/inbox/2027/a', undefined, { parents: true }), '/shop/inbox/2027/a')
  })

  it('when it fences a write', async () => {
    await using coord = await joinEnsemble()
    await using gateway = await serveZooKeeper(coord, { port: 0 })
    await using client = await connectZooKeeper(`127.0.0.1:${gateway.port}`)
    const { path, stat } = await coord.createWithStat('/holder', undefined, { mode: 'ephemeral', acl: anyone('a') })
    const ifHeld = { path, token: stat.czxid }
    assert.equal(await codeOf(client.multi([{ type: 'create', path: '/fenced' }], { ifHeld })), 'COORD_NO_AUTH')
  })
})
