/** A quota inside another does not lift the hard limits that it omits. */
import assert from 'node:assert/strict'
import type { Client } from 'embedded-coord'
import { VirtualFleet } from '../remote-clients/fleet.ts'
import { successesOf, withTenant } from '../remote-clients/tenant.ts'

type Write = (client: Client<unknown>, id: string, value: string) => Promise<unknown>

const writes: Record<string, Write> = {
  create: (client, id, value) => client.create(`/${id}`, value),
  'keyValue.set': (client, id, value) => client.keyValue('carts').set(id, value),
  'jobs.submit': (client, id, value) => client.jobs('mails').submit(value, { id }),
}

/** Counts the writes that an inner quota with only a soft limit accepts, up to 30. */
async function acceptedCount(write: Write, outer: object): Promise<number> {
  await using fleet = await VirtualFleet.start({ members: 1 })
  const coord = fleet.machine.coord ?? assert.fail('the member has not started')
  await fleet.until(coord.create('/tenant/logs/today', undefined, { parents: true }))
  await fleet.until(coord.setQuota('/tenant/logs/today', { count: 1000 }))
  await fleet.until(coord.setQuota('/tenant/logs', { count: 1000 }))
  await fleet.until(coord.setQuota('/tenant', outer))
  const client = coord.namespace('/tenant/logs/today', { valueEncoding: 'json' })
  for (let count = 0; count < 30; count++) {
    const error = await fleet.until(
      write(client, `n${count}`, 'x'.repeat(1000)).then(
        () => undefined,
        (reason) => reason,
      ),
    )
    if (error === undefined) continue
    assert.equal(error.code, 'COORD_QUOTA_EXCEEDED')
    return count
  }
  return 30
}

describe('a nested quota', () => {
  for (const [name, write] of Object.entries(writes))
    for (const outer of [{ hardCount: 10 }, { hardBytes: 10_000 }])
      it(`has the ${Object.keys(outer).join()} of its enclosing quota for ${name}`, async () => {
        const count = await acceptedCount(write, outer)
        assert.ok(count > 0 && count < 10, `${count}`)
      })

  withTenant('has the hardCount of its enclosing quota for the quotas of a client', async ({ coord, client }) => {
    await coord.create('/shop/logs', undefined, { parents: true })
    await coord.setQuota('/shop', { hardCount: 5 })
    await coord.setQuota('/shop/logs', { count: 1000 })
    const limitAndDelete = (path: string) =>
      Promise.all([client.create(path), client.setQuota(path, { count: 1 }), client.delete(path)])
    assert.equal(await successesOf(30, (index) => limitAndDelete(`/logs/${index}`)), 4)
  })

  withTenant('lets a client lower a hard limit that it omits, but not raise it', async ({ coord, client }) => {
    await coord.create('/shop/logs', undefined, { parents: true })
    await coord.setQuota('/shop', { hardCount: 10 })
    await coord.setQuota('/shop/logs', { count: 1000 })
    const fill = (prefix: string): Promise<number> =>
      successesOf(30, (index) => client.create(`/logs/${prefix}${index}`))
    await client.setQuota('/logs', { hardCount: 3 })
    assert.equal(await fill('a'), 2)
    await client.setQuota('/logs', { hardCount: 1000 })
    assert.equal(await fill('b'), 7)
    await coord.setQuota('/shop/logs', { hardCount: 15 })
    await client.setQuota('/logs', { hardCount: 1000 })
    assert.equal(await fill('c'), 5)
  })

  it('has the hardCount of its enclosing quota for the keys of a rate limit', async () => {
    const take: Write = (client, id) => client.rateLimit('logins', { limit: 1, perMs: 60_000 }).tryTake(id)
    assert.equal(await acceptedCount(take, { hardCount: 10 }), 10)
  })
})
