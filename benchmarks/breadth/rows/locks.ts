/** Locks and semaphores. */
import { calls, check, lanes, pick, several } from '../load.ts'
import type { RedisLease } from '../packages.ts'
import { type Call, type Heading, type Row, row } from '../row.ts'

interface Lease {
  release(): Promise<unknown>
}

/** Acquires and releases a lease, and checks that at most `free` callers hold one. */
function leasing(free: number, acquire: (lane: number) => Promise<Lease>): Call {
  let holders = 0
  return async (_index, _round, lane) => {
    const lease = await acquire(lane)
    check(++holders <= free, 'the number of holders')
    // Let other callers that have a lease be counted too.
    await Promise.resolve()
    holders -= 1
    await lease.release()
  }
}

async function acquired(lease: RedisLease): Promise<RedisLease> {
  await lease.acquire()
  check(lease.isAcquired, 'the lease')
  return lease
}

/** The size is the number of permits. */
const uncontended = (heading: Omit<Heading, 'peer'>, heldShare: number, width: number): Row =>
  row({ ...heading, peer: 'redis-semaphore' }, (permits) => {
    const held = permits * heldShare
    return {
      input: `acquire and release one of ${permits} permits, with ${held} held by others, ${width} in flight`,
      ...calls(200, width, {
        async ours({ client }) {
          const others = (await client()).semaphore('/pool', permits)
          await lanes(held, 20, () => others.acquire())
          const semaphore = (await client()).semaphore('/pool', permits)
          return leasing(permits - held, () => semaphore.acquire())
        },
        async theirs({ redis, load }) {
          const [{ Semaphore }, server] = [load('redis-semaphore'), await redis()]
          const acquire = () => acquired(new Semaphore(server, 'pool', permits, { lockTimeout: 600_000 }))
          await lanes(held, 20, acquire)
          return leasing(permits - held, acquire)
        },
      }),
    }
  })

const contended = row(
  { name: 'semaphore-contended', via: 'share', peer: 'redis-semaphore, which polls', sizes: [5, 25] },
  (callers) => ({
    input: `acquire and release one of 3 permits, from four clients with ${callers} callers each`,
    ...calls(20 * callers, 4 * callers, {
      async ours({ client }) {
        const semaphores = await several(4, async () => (await client()).semaphore('/pool', 3))
        return leasing(3, (lane) => pick(semaphores, lane).acquire())
      },
      async theirs({ redis, load }) {
        const [{ Semaphore }, servers] = [load('redis-semaphore'), await several(4, redis)]
        return leasing(3, (lane) =>
          acquired(new Semaphore(pick(servers, lane), 'pool', 3, { acquireTimeout: 120_000 })),
        )
      },
    }),
  }),
)

const perKey = row({ name: 'lock-per-key', via: 'share', peer: 'redis-semaphore Mutex', sizes: [20, 1] }, (width) => ({
  input: `withLock on a new path each time, ${width} in flight`,
  ...calls(25 * width, width, {
    async ours(tools) {
      const client = await tools.client()
      return (index, round) => client.withLock(`/locks/orders/${round}-${index}`, ({ held }) => check(held, 'the lock'))
    },
    async theirs({ redis, load }) {
      const [{ Mutex }, server] = [load('redis-semaphore'), await redis()]
      return async (index, round) => (await acquired(new Mutex(server, `orders:${round}-${index}`))).release()
    },
  }),
}))

export const lockRows: readonly Row[] = [
  uncontended({ name: 'semaphore-small', via: 'member', sizes: [5, 500] }, 0, 4),
  uncontended({ name: 'semaphore-large', via: 'remote', sizes: [500, 50] }, 0.6, 10),
  contended,
  perKey,
]
