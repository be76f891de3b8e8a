/** The parents that a lock's own write creates equal those that a separate transaction creates. */
import assert from 'node:assert/strict'
import { contextOf } from '../../../lib/recipes/common/target.ts'
import { lock } from '../../../lib/recipes/index.ts'
import { belowRoot } from '../../../lib/runtime/sessions/client-root.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { lastRelease, releasedTesting } from '../../released/build.ts'

const anyone = (permissions: string) => [{ scheme: 'world', id: 'anyone', permissions }]

for (const release of [undefined, lastRelease])
  describe(`a lock on a new path, on a member of ${release ?? 'this release'}`, () => {
    const start = async () =>
      (release ? await releasedTesting(release) : { createTestEnsemble }).createTestEnsemble({ size: 1 })

    it('has its parents deleted after the release, except for its namespace and a parent with a value @slow', async () => {
      await using ensemble = await start()
      const app = ensemble.coords[0].namespace('/app')
      for (const depth of [1, 2, 8, 9]) await app.withLock(`/${depth}`.repeat(depth), () => {})
      await ensemble.advance(600_000)
      assert.deepEqual((await app.getChildren('/')).children, [])
      await app.withLock('/kept', () => app.setData('/kept', Uint8Array.of(1)))
      await ensemble.advance(600_000)
      assert.deepEqual((await app.getChildren('/')).children, ['kept'])
    })

    it('protects its own path, and shares the ancestors', async () => {
      await using ensemble = await start()
      const [coord] = ensemble.coords
      const other = await coord.openSession()
      await coord.addAuth('digest', 'owner:secret')
      const acl = [{ scheme: 'auth', id: '', permissions: 'cdrwa' }]
      for (const path of ['/orders/1', '/orders/2']) {
        await coord.lock(path, { acl })
        await assert.rejects(other.create(`${path}/child`), { code: 'COORD_NO_AUTH' })
      }
      assert.ok((await lock(other, '/orders/3')).held)
    })

    it('creates nothing if a quota or an ACL rejects it', async () => {
      await using ensemble = await start()
      const [coord] = ensemble.coords
      await coord.create('/full')
      await coord.setQuota('/full', { hardCount: 2 })
      await assert.rejects(coord.lock('/full/1'), { code: 'COORD_QUOTA_EXCEEDED' })
      assert.equal(await coord.exists('/full/1'), undefined)
      await coord.create('/closed', undefined, { acl: anyone('r') })
      await assert.rejects(coord.lock('/closed/1'), { code: 'COORD_NO_AUTH', path: '/closed/1' })
    })
  })

describe('a create with containersAfter', () => {
  const mode = 'ephemeral-sequential'

  it("creates neither a confined client's root, nor system nodes, nor the parents of a persistent node", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const { session } = contextOf(ensemble.coords[0])
    const create = { type: 'create', path: '/tenant/a/n', data: undefined, mode, containersAfter: 0 } as const
    const { containersAfter } = belowRoot('/tenant', create, { find: () => undefined }) as typeof create
    const noNode = { code: 'COORD_NO_NODE' }
    await assert.rejects(session.createWithContainers(create.path, undefined, { mode }, containersAfter), noNode)
    await assert.rejects(session.createWithContainers('/zookeeper/quota/a/n', undefined, { mode }, 0), noNode)
    await assert.rejects(session.createWithContainers('/a/n', undefined, {}, 0), noNode)
  })
})
