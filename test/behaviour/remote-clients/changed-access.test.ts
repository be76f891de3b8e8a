/** Clients whose permissions or quotas change while they are connected. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { codeOf } from '../../support/outcomes.ts'
import { withTenant } from './tenant.ts'

describe('a client that authenticates again', () => {
  for (const change of [{ access: 'read' }, { root: '/other' }] as const)
    withTenant(
      `with ${JSON.stringify(change)} loses its lock, term and job before they pass on`,
      async (tenant) => {
        const { fleet, coord, client } = tenant
        const signals = [(await client.lock('/stock')).signal]
        const hold = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
          signals.push(signal)
          await once(signal, 'abort')
        }
        client.singleton('one', hold).on('failed', () => {})
        await client.jobs('mails').work((_, run) => hold(run))
        await client.jobs('mails').submit(1)
        while (signals.length < 3) await fleet.sleep(100)
        const shop = coord.namespace('/shop')
        const successors = [
          shop.lock('/stock'),
          new Promise<void>((started) => shop.singleton('one', () => started())),
          new Promise((started, failed) => void shop.jobs('mails').work(started).catch(failed)),
        ].map((started) => started.then(() => signals.every(({ aborted }) => aborted)))
        fleet.authenticate = (grant) => ({ ...grant, ...change })
        fleet.cut(tenant)
        assert.deepEqual(await Promise.all(successors), [true, true, true])
        if ('access' in change) assert.ok(await client.exists('/'))
      },
      3,
    )

  for (const change of [{ access: 'read' }, { root: '/other' }, { root: '/shop/kept' }, { root: '/sho' }] as const)
    withTenant(
      `with ${JSON.stringify(change)} loses an ephemeral node that it may no longer delete`,
      async (tenant) => {
        const { fleet, coord, client } = tenant
        for (const path of ['/kept/first', '/online', '/kept/last'])
          await client.create(path, undefined, { mode: 'ephemeral', parents: true })
        assert.ok(await coord.exists('/shop/online'))
        fleet.authenticate = (grant) => ({ ...grant, ...change })
        fleet.cut(tenant)
        await fleet.sleep(30_000)
        assert.equal(await coord.exists('/shop/online'), undefined)
      },
    )

  withTenant('keeps a session without ephemeral nodes, or with write access', async (tenant) => {
    const { fleet, client } = tenant
    const lock = await client.lock('/stock')
    const { id } = client.session
    fleet.authenticate = (grant) => ({ ...grant, identities: [{ scheme: 'x509', id: 'ann' }] })
    fleet.cut(tenant)
    await lock.release()
    fleet.authenticate = (grant) => ({ ...grant, access: 'read' })
    fleet.cut(tenant)
    assert.equal(await codeOf(client.create('/a')), 'COORD_NO_AUTH')
    assert.equal(client.session.id, id)
  })
})

describe('a client whose root a quota has prevented', () => {
  withTenant('works once the quota is removed', async ({ coord, client }) => {
    await coord.create('/shop')
    await coord.setQuota('/shop', { hardCount: 0 })
    await coord.delete('/shop')
    await assert.rejects(client.create('/a'), { code: 'COORD_NO_AUTH', message: /check the quotas/ })
    await coord.deleteQuota('/shop')
    assert.equal(await client.create('/a'), '/a')
  })
})
