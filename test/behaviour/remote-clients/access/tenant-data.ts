/** The protected data of one tenant, in every recipe. Each value is `secret`, so that a leak is easy to find. */
import { type AclEntry, type Client, digestId, type Identity } from '../../../../lib/index.ts'

export const root = '/tenants/shop'
export const secret = 'CANARY'
export const day = 86_400_000
export const limit: { limit: number; perMs: number } = { limit: 5, perMs: day }
export const identityOf = (user: string): Identity => ({ scheme: 'digest', id: digestId(user, 'pw') })
export const acl: readonly AclEntry[] = [
  { ...identityOf('owner'), permissions: 'cdrwa' },
  { ...identityOf('auditor'), permissions: 'r' },
]

export interface TenantData {
  /** The zxid before a topic's message. */
  readonly from: bigint
  readonly holderPath: string
  readonly itemId: string
}

async function populateJobs(owner: Client<unknown>): Promise<void> {
  const jobs = owner.jobs('j')
  const worker = await jobs.work(
    async (_, run) => {
      if (run.id.startsWith('failed')) throw new Error(secret)
      if (run.id === 'steps') await run.step(secret, () => secret).then(() => run.waitFor('go'))
      return secret
    },
    { attempts: 1 },
  )
  worker.on('failed', () => {})
  await jobs.submit(secret, { id: 'steps' })
  for (const id of ['done', 'failed']) await (await jobs.submit(secret, { id, keptMs: day })).result().catch(() => {})
  await (await jobs.submit(secret, { id: 'failed in a group', group: secret })).result().catch(() => {})
  await worker.close()
  await jobs.submit(secret, { group: secret })
  await jobs.group('paused').pause({ reason: secret })
  await jobs.group('paused').setLimits({ sizeMax: 10 })
  await jobs.setLimits({ sizeMaxPerGroup: 10 })
  await jobs.submit(secret, { id: 'waiting' })
  await owner.jobs('paused').pause()
  for (const name of ['work', 'flow']) await owner.jobs(name).submit(secret)
}

export async function populate(owner: Client<unknown>): Promise<TenantData> {
  for (const path of ['/node/child', '/tree/a/b', '/leaf']) await owner.create(path, secret, { acl, parents: true })
  await owner.create(`/${secret}`, secret, { acl, mode: 'ephemeral' })
  await populateJobs(owner)
  for (const [key, value] of Object.entries({ key: secret, [secret]: 1, n: 1 }))
    await owner.keyValue('k').set(key, value)
  await owner.rateLimit('r', limit).tryTake('key')
  await owner.semaphore('/semaphore', 3).acquire()
  await owner.barrier('/barrier').set()
  await owner.counter('/counter').add(7)
  await owner.names('/names').bind('name', secret)
  await using cache = await owner.cache('/config')
  await using tree = await owner.treeCache('/settings')
  await cache.set(secret, { reason: secret })
  await tree.publish({ a: secret }, { reason: secret })
  await cache.rollOut(secret, { percent: 0 })
  await tree.rollOut({ a: secret }, { percent: 0 })
  await owner.group('/group').join(secret)
  await owner.services.register('s', { url: 'http://127.0.0.1:1', meta: { secret } })
  await owner.workers('/workers').submit(secret)
  for (let count = 0; count < 3; count += 1) await owner.queue('/queue').put(secret)
  return {
    from: (await owner.topic('/topic').publish(secret)) - 1n,
    holderPath: (await owner.lock('/lock')).path,
    itemId: await owner.queue('/queue').put(secret),
  }
}
