/** The application's quotas bind a client, whatever the client does with quotas and pauses. */
import assert from 'node:assert/strict'
import { CREATOR_ALL_ACL } from '../../../lib/index.ts'
import { forbiddenPath } from '../../../lib/remote/server/grant.ts'
import { codeOf } from '../../support/outcomes.ts'
import { shopGrant, successesOf, withTenant } from './tenant.ts'

describe("a client under the application's quota", () => {
  withTenant(
    'can tighten it, but can neither loosen nor remove it',
    async ({ fleet, coord, client }) => {
      await coord.create('/shop/uploads', undefined, { parents: true })
      await coord.setQuota('/shop/uploads', { hardCount: 10 })
      for (const [requested, limits] of [
        [
          { hardCount: 5, hardBytes: 9 },
          { hardCount: 5, hardBytes: 9 },
        ],
        [{ hardCount: 7 }, { hardCount: 7 }],
        [{ hardCount: 50 }, { hardCount: 10 }],
        [{ count: 3 }, { count: 3, hardCount: 10 }],
      ] as const) {
        await client.setQuota('/uploads', requested)
        await fleet.sleep(1000)
        for (const machine of fleet.machines)
          assert.deepEqual(await machine.coord?.getQuota('/shop/uploads'), { ...limits, used: { count: 1, bytes: 0 } })
      }
      assert.equal(await codeOf(client.deleteQuota('/uploads')), 'COORD_NO_AUTH')
      await client.delete('/uploads', { recursive: true })
      await client.create('/uploads')
      assert.equal(await successesOf(20, (index) => client.create(`/uploads/${index}`)), 9)
      await coord.deleteQuota('/shop/uploads')
      await client.create('/uploads/more')
    },
    3,
  )

  withTenant('cannot leave it through a node that is named like a quota node', async ({ coord, client }) => {
    await client.create('/a/zookeeper_limits', undefined, { parents: true })
    await coord.setQuota('/shop', { hardCount: 5 })
    assert.equal(await codeOf(client.setQuota('/a/zookeeper_limits', { count: 1 })), 'COORD_NO_AUTH')
    assert.equal(await successesOf(10, (index) => client.create(`/a/${index}`)), 2)
  })

  withTenant('has at most one quota per permitted node, even with pipelined calls', async ({ coord, client }) => {
    await successesOf(20, async (index) => {
      await coord.create(`/shop/own-${index}`, undefined, { parents: true })
      await coord.setQuota(`/shop/own-${index}`, { hardCount: 1 })
    })
    await coord.setQuota('/shop', { hardCount: 10 })
    const limitAndDelete = (index: number) =>
      Promise.all([client.create(`/${index}`), client.setQuota(`/${index}`, { count: 1 }), client.delete(`/${index}`)])
    assert.equal(await successesOf(50, limitAndDelete), 9)
    assert.equal(await codeOf(limitAndDelete(50)), 'COORD_QUOTA_EXCEEDED')
    await client.deleteQuota('/0')
    await limitAndDelete(51)
  })

  withTenant('can pause every queue with jobs, but only some empty queues', async ({ coord, client }) => {
    await client.jobs('busy').submit(1)
    await coord.setQuota('/shop', { hardBytes: 1000 })
    const reason = 'r'.repeat(400)
    assert.equal(await successesOf(20, (index) => client.jobs(`empty-${index}`).pause({ reason })), 4)
    assert.equal(await codeOf(client.jobs('another').pause({ reason })), 'COORD_QUOTA_EXCEEDED')
    await client.jobs('busy').pause({ reason })
  })

  withTenant("cannot remove a protected node's quota with its ancestor's folder", async ({ fleet, coord }) => {
    await coord.addAuth('digest', 'payroll:password')
    await coord.create('/teams')
    await coord.create('/teams/payroll', undefined, { acl: CREATOR_ALL_ACL })
    await coord.setQuota('/teams/payroll', { hardCount: 5 })
    const { client } = fleet.connect()
    assert.equal(await codeOf(client.delete('/zookeeper/quota/teams', { recursive: true })), 'COORD_NO_AUTH')
    await coord.delete('/zookeeper/quota/teams', { recursive: true })
  })

  it('can neither store data in the quota tree nor delete it recursively', () => {
    const [folder, version] = ['/zookeeper/quota/shop/a', -1]
    for (const operation of [
      { type: 'delete', path: folder, version, recursive: true },
      { type: 'setData', path: folder, version, data: new Uint8Array(1) },
      { type: 'setData', path: `${folder}/zookeeper_stats`, version, data: new Uint8Array(1) },
      { type: 'setData', path: `${folder}/zookeeper_limits`, version, data: new Uint8Array(1000) },
    ] as const)
      assert.equal(forbiddenPath({ kind: 'write', id: 1, operation }, shopGrant), operation.path)
  })
})
