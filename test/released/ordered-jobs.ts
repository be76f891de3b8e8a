/**
 * Writes and checks what release 0.14.0 added to the log and the state: order keys, limits, dead letters that were set
 * aside, inherited ACLs, and the commands of queues, semaphores and counters.
 */
import assert from 'node:assert/strict'
import { type Coord, digestId } from '../../lib/index.ts'
import { until } from '../integration/sockets/fixture.ts'
import { bytes, type Moment, tenYearsMs, text } from './later-recipes.ts'

const aclWith = (id: string) => [
  { scheme: 'digest', id: digestId('tenant', 'a password'), permissions: 'cdrwa' },
  { scheme: 'x509', id, permissions: 'r' },
]

export async function fillOrderedJobs(coord: Coord, moment: Moment): Promise<void> {
  await coord.addAuth('digest', 'tenant:a password')
  if (moment === 'early') await coord.create('/tenants')
  await coord.create(`/tenants/${moment}`, undefined, { acl: aclWith('CN=first') })
  const tenant = coord.namespace(`/tenants/${moment}`)
  const hooks = tenant.jobs<Uint8Array>('hooks')
  await hooks.group('slow').setLimits({ rate: { limit: 1, perMs: tenYearsMs } })
  const worker = await hooks.work((value) => assert.equal(text(value), 'fine'), { attempts: 1 })
  worker.on('failed', () => {})
  await (await hooks.submit(bytes('fine'), { group: 'slow' })).result()
  for (const own of [{ id: 'twice' }, { id: 'twice' }, { id: 'created', orderKey: 'order' }])
    await assert.rejects((await hooks.submit(bytes('wrong'), own)).result())
  await worker.close()
  for (const id of ['paid', 'shipped']) await hooks.submit(bytes(id), { id, orderKey: 'order' })
  await hooks.submit(bytes('throttled'), { id: 'throttled', group: 'slow' })
  await hooks.group('paused').pause()
  await hooks.submit(bytes('paused'), { id: 'paused', group: 'paused' })

  await Promise.all([1, 2, 3].map((amount) => tenant.counter('/count').add(amount)))
  for (const ttlMs of [tenYearsMs / 2, tenYearsMs]) await tenant.keyValue('codes').set('a', bytes('code'), { ttlMs })
  for (const value of ['done', 'left']) await tenant.queue('/items').put(bytes(value))
  await (await tenant.queue('/items').take()).done()
  await tenant.semaphore('/pool', 1).resize(2)
  await (await tenant.semaphore('/pool', 1).acquire()).release()
}

export async function checkOrderedJobs(coord: Coord, moment: Moment): Promise<void> {
  await coord.addAuth('digest', 'tenant:a password')
  const tenant = coord.namespace(`/tenants/${moment}`)
  const hooks = tenant.jobs<Uint8Array>('hooks')
  const failed = (await hooks.failed()).map(({ id }) => id.replace(/~.*/, '~'))
  assert.deepEqual(failed.toSorted(), ['created', 'twice', 'twice~'])
  const ran: string[] = []
  await using _ = await hooks.work((value) => void ran.push(text(value)))
  await (await hooks.submit(bytes('plain'))).result()
  await hooks.job('created').retry({ value: bytes('created') })
  await hooks.job('shipped').result()
  await hooks.group('paused').resume()
  await until('the resumed group runs', () => ran.includes('paused'))
  assert.deepEqual(ran, ['plain', 'created', 'paid', 'shipped', 'paused'])

  assert.equal(await tenant.counter('/count').add(1), 7)
  assert.equal(text(await tenant.keyValue('codes').get('a')), 'code')
  assert.equal(text((await tenant.queue('/items').take()).value), 'left')
  const leases = [1, 2, 3].map(() => tenant.semaphore('/pool', 1).tryAcquire())
  assert.equal((await Promise.all(leases)).filter(Boolean).length, 2)
  await tenant.setAcl('/', aclWith('CN=second'))
  assert.deepEqual((await tenant.getAcl('/jobs/hooks/items/throttled')).acl, aclWith('CN=second'))
}
