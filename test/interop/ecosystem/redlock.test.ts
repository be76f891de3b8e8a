/**
 * Verifies each claim about redlock in docs/guides/from-redis.md against a real Redis server. This library's locks are
 * tested in test/behaviour.
 */
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { retryAfterStall } from '../../support/stalls.ts'
import { usePackages, useRedis } from './libraries.ts'

interface RedisLock {
  readonly expiration: number
  release(): Promise<unknown>
}
interface Redlock {
  acquire(resources: readonly string[], durationMs: number, settings?: object): Promise<RedisLock>
  using<T>(resources: readonly string[], durationMs: number, run: (signal: AbortSignal) => Promise<T>): Promise<T>
}
interface Packages {
  readonly Redis: new (port: number) => { quit(): Promise<unknown>; set(key: string, value: string): Promise<unknown> }
  readonly Redlock: new (clients: readonly unknown[], settings?: object) => Redlock
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

describe('redlock', () => {
  const packages = usePackages<Packages>(
    ['redlock@5.0.0-beta.2', 'ioredis@5'],
    "export { default as Redlock } from 'redlock'\nexport { Redis } from 'ioredis'",
  )
  const port = useRedis()
  let redis: InstanceType<Packages['Redis']>
  let redlock: Redlock
  before(async () => {
    const { Redis, Redlock } = packages()
    redis = new Redis(port())
    redlock = new Redlock([redis])
  })
  after(() => redis?.quit())

  it('`using` runs one function at a time, and releases the lock if it throws', async () => {
    let running = 0
    const run = async (): Promise<void> => {
      running += 1
      assert.equal(running, 1)
      await pause(50)
      running -= 1
      throw new Error('of the function')
    }
    const all = [1, 2, 3].map(() => assert.rejects(redlock.using(['a'], 60_000, run), /of the function/))
    await Promise.all(all)
  })

  it('`acquire` can lock several resources', async () => {
    const lock = await redlock.acquire(['a', 'b'], 60_000)
    await assert.rejects(redlock.acquire(['b'], 60_000, { retryCount: 0 }))
    await lock.release()
  })

  it('`acquire` retries ten times in about two seconds, and then rejects', async () => {
    const lock = await redlock.acquire(['a'], 60_000)
    // The first attempt is followed by ten retries, which are 200 ms apart by default.
    await assert.rejects(
      redlock.acquire(['a'], 60_000),
      ({ attempts }: { attempts: unknown[] }) => attempts.length === 11,
    )
    await lock.release()
  })

  it('a new contender can overtake processes that are already waiting', () =>
    retryAfterStall(300, async () => {
      const resources = [randomUUID()]
      const order: string[] = []
      const lock = await redlock.acquire(resources, 60_000)
      const first = redlock.acquire(resources, 60_000, { retryDelay: 1000, retryJitter: 0 }).then((one) => {
        order.push('first')
        return one.release()
      })
      await pause(100)
      await lock.release()
      const second = await redlock.acquire(resources, 60_000, { retryCount: 0 })
      order.push('second')
      await second.release()
      await first
      assert.deepEqual(order, ['second', 'first'])
    }))

  it('a lock expires after its duration unless it is extended', async () => {
    await redlock.acquire(['a'], 200)
    await pause(300)
    await (await redlock.acquire(['a'], 60_000, { retryCount: 0 })).release()
  })

  it('the lock of a crashed process lasts until its duration has elapsed', async () => {
    await redlock.acquire(['abandoned'], 600_000)
    await assert.rejects(redlock.acquire(['abandoned'], 500, { retryCount: 0 }))
  })

  it('a late write from a former holder is not rejected', async () => {
    await redlock.acquire(['a'], 100)
    await pause(200)
    const next = await redlock.acquire(['a'], 60_000)
    assert.equal(await redis.set('ledger', 'of the late holder'), 'OK')
    await next.release()
  })

  it('`release` rejects if the lock has expired', async () => {
    const lock = await redlock.acquire(['a'], 100)
    await pause(200)
    await assert.rejects(lock.release())
  })
})
