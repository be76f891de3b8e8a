/** Over ZooKeeper's protocol, the client gives a recipe's nodes the ACL that they would inherit. */
import assert from 'node:assert/strict'
import { connectZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import { WireConnection } from '../../../../adapters/zookeeper/wire-connection.ts'
import { type AclEntry, CREATOR_ALL_ACL, digestId, OPEN_ACL } from '../../../../lib/index.ts'
import { codeOf } from '../../../support/outcomes.ts'
import { replaced } from '../../../support/system-faults.ts'
import { served } from './served.ts'

const entry = (user: string, permissions = 'cdrwa'): AclEntry => ({
  scheme: 'digest',
  id: digestId(user, 'pw'),
  permissions,
})

async function protectedTree(acl: readonly AclEntry[]) {
  const gateway = await served()
  const { coord, port } = gateway
  await coord.addAuth('digest', 'owner:pw')
  await coord.create('/p', undefined, { acl })
  const client = await connectZooKeeper(`127.0.0.1:${port}`, { valueEncoding: 'json', sessionTimeoutMs: 40_000 })
  /** Resolves with the distinct ACLs of the nodes below `path`. */
  const aclsBelow = async (path: string): Promise<unknown[]> => {
    const [paths, found] = [[path], new Set<string>()]
    for (const at of paths) {
      if (at !== path) found.add(JSON.stringify((await coord.getAcl(at)).acl))
      for (const name of (await coord.getChildren(at)).children) paths.push(`${at}/${name}`)
    }
    return [...found].map((text) => JSON.parse(text))
  }
  const close = (): Promise<void> => client.close().then(() => gateway[Symbol.asyncDispose]())
  return { coord, client, aclsBelow, [Symbol.asyncDispose]: close }
}

describe("a recipe below a protected node, over ZooKeeper's protocol", () => {
  for (const [who, acl] of Object.entries({
    'a user': [entry('owner'), entry('shop', 'cr')],
    'an address': [entry('owner'), entry('shop', 'cr'), { scheme: 'ip', id: '127.0.0.1', permissions: 'cdrwa' }],
  }))
    it(`inherits its ACL for ${who}`, async () => {
      await using tree = await protectedTree(acl)
      if (who === 'a user') await tree.client.addAuth('digest', 'owner:pw')
      const app = tree.client.namespace('/p')
      await app.queue('/queue').put(1)
      await app.queue('/queue').take()
      await app.lock('/locks/a')
      await app.counter('/counters/a').add()
      await app.jobs('mails').submit(1)
      await (await app.treeCache('/settings')).publish({ 'a/b': 1 })
      assert.deepEqual(await tree.aclsBelow('/p'), [acl.with(1, entry('shop', 'cdrw'))])
    })

  it('sees a change of the ACL that precedes the call, whoever has made it', async () => {
    await using tree = await protectedTree([entry('owner')])
    const { coord, client } = tree
    await client.addAuth('digest', 'owner:pw')
    const put = (): Promise<unknown> => client.queue('/p/q').put(1)
    await put()
    await coord.setAcl('/p/q/items', [entry('owner'), entry('ann')])
    await Promise.all([put(), client.setAcl('/p/q/items', [entry('owner'), entry('bob')]), put()])
    const acls = [[entry('owner')], [entry('owner'), entry('ann')], [entry('owner'), entry('bob')]]
    assert.deepEqual(await tree.aclsBelow('/p/q/items'), acls)
  })

  it('shares a lookup between concurrent calls, and without an identity between later ones too', async () => {
    await using tree = await protectedTree(OPEN_ACL)
    const queue = tree.client.queue('/p/q')
    await queue.put(0)
    let lookups = 0
    using _ = replaced(
      WireConnection.prototype,
      'send',
      (original) =>
        function (this: unknown, ...args) {
          if (args[0] === 'getACL') lookups += 1
          return Reflect.apply(original, this, args)
        },
    )
    for (let count = 0; count < 100; count += 1) await queue.put(count)
    await tree.client.addAuth('digest', 'owner:pw')
    await Promise.all(Array.from({ length: 300 }, (_, count) => queue.put(count)))
    assert.ok(lookups >= 2 && lookups <= 20, `${lookups} lookups`)
  })

  it('asks for the acl option if the session cannot see the ACL, and creates no open node', async () => {
    for (const [permissions, code] of [
      ['cdrw', 'COORD_INVALID_ACL'],
      ['c', 'COORD_NO_AUTH'],
    ]) {
      await using tree = await protectedTree([entry('owner'), entry('shop', permissions)])
      assert.equal(await codeOf(tree.client.queue('/p/q').put(1)), 'COORD_NO_AUTH')
      await tree.client.addAuth('digest', 'shop:pw')
      await assert.rejects(tree.client.queue('/p/q').put(1), { code, message: /pass the acl option/ })
      assert.deepEqual(await tree.aclsBelow('/p'), [])
      await tree.client.queue('/p/q', { acl: CREATOR_ALL_ACL }).put(1)
    }
  })
})
