/** Fills the systems with the data that several rows need. */
import type { Client, Jobs } from 'embedded-coord'
import { lanes, order, range } from './load.ts'
import type { BullQueue, Etcd, Redis } from './packages.ts'
import type { Tools } from './tools.ts'

export const hourMs = 3_600_000

/** The size of a tree is a multiple of this. */
export const leavesPerParent = 100

/** Creates the nodes `ROOT/pN/nM`. */
export async function plant(client: Client<unknown>, root: string, leaves: number): Promise<void> {
  await client.create(root)
  await lanes(leaves / leavesPerParent, 8, (parent) => {
    const path = `${root}/p${parent}`
    const leafOf = (leaf: number) => ({ type: 'create', path: `${path}/n${leaf}`, data: order(leaf) }) as const
    return client.multi([{ type: 'create', path }, ...range(leavesPerParent).map(leafOf)])
  })
}

/** The number of nodes below the root of a planted tree. */
export const descendantsOf = (leaves: number): number => leaves + leaves / leavesPerParent

export function fillRedis(
  redis: Redis,
  count: number,
  keyOf: (index: number) => string,
  ...options: readonly (string | number)[]
): Promise<void> {
  return lanes(count, 500, (index) => redis.set(keyOf(index), JSON.stringify(order(index)), ...options))
}

/** Creates the keys `PREFIXN/M`. */
export function fillEtcd(etcd: Etcd, prefix: string, count: number): Promise<void> {
  return lanes(count / leavesPerParent, 4, (page) => {
    const puts = range(leavesPerParent).map((at) => etcd.put(`${prefix}${page}/${at}`).value(JSON.stringify(order(at))))
    return etcd
      .if('none', 'Version', '==', 0)
      .then(...puts)
      .commit()
  })
}

export const jobIdOf = (index: number): string => `o-${index}`

export async function ourBacklog(client: Client<unknown>, count: number, name = 'q'): Promise<Jobs<unknown, unknown>> {
  const jobs = client.jobs(name)
  await lanes(count, 1000, (at) => jobs.submit(order(at), { id: jobIdOf(at) }))
  return jobs
}

export async function bullBacklog({ bull }: Tools, count: number, name = 'q'): Promise<BullQueue> {
  const { Queue, connection } = await bull()
  const queue = new Queue(name, { connection })
  await queue.addBulk(range(count).map((at) => ({ name: 'j', data: order(at), opts: { jobId: jobIdOf(at) } })))
  return queue
}
