/**
 * Runs express-rate-limit with `coordStore` and with its built-in store, and checks that both meet its documented store
 * contract. The packages are installed into a temporary directory.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import { coordStore } from '../../../adapters/express-rate-limit/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { listenOn } from '../../support/loopback.ts'
import { retryAfterStall } from '../../support/stalls.ts'
import { type CreateClient, lostClient, usePackages, useRedisClient } from './libraries.ts'

interface Limited {
  (request: unknown, response: unknown, next: () => void): void
  resetKey(key: string): Promise<void>
  getKey(key: string): Promise<{ readonly totalHits: number; readonly resetTime: Date } | undefined>
}
type Options = Readonly<Record<string, unknown>>
interface Packages {
  readonly rateLimit: (options: Options) => Limited
  readonly express: () => RequestListener & { use(handler: unknown): void }
  readonly RedisStore: new (options: object) => object
  readonly createClient: CreateClient
}

const windowMs = 60_000
const key = '127.0.0.1'

/** Runs a service with a rate limiter. A request's `status` sets the status of the application's response. */
async function serve(
  { express, rateLimit }: Packages,
  { first, ...options }: Options,
  run: (service: Service) => Promise<unknown>,
) {
  /** The open responses and the store's unfinished decrements. */
  const pending: unknown[] = []
  const store = options['store'] as { decrement(key: string): unknown } | undefined
  if (store !== undefined) {
    const decrement = store.decrement.bind(store)
    store.decrement = (decrementedKey) => {
      const result = decrement(decrementedKey)
      pending.push(result)
      return result
    }
  }
  const limiter = rateLimit({ windowMs, keyGenerator: () => key, standardHeaders: 'draft-7', ...options })
  const app = express()
  if (first !== undefined) app.use(first)
  app.use(limiter)
  app.use((request: { url: string }, response: { status(code: number): { end(): void } }) =>
    response.status(Number(request.url.slice(1)) || 200).end(),
  )
  const server = createServer(app).prependListener('request', (_, response) => pending.push(once(response, 'close')))
  const url = `http://127.0.0.1:${await listenOn(server)}`
  const ask = async (path = ''): Promise<Response> => {
    const response = await fetch(`${url}/${path}`)
    await response.text()
    // `skipFailedRequests` decrements the counter after the response has been sent.
    while (pending.length > 0) {
      await Promise.all(pending.splice(0))
      await setImmediate()
    }
    return response
  }
  const statuses = async (...paths: readonly string[]): Promise<number[]> => {
    const all: number[] = []
    for (const path of paths) all.push((await ask(path)).status)
    return all
  }
  try {
    return await run({ ask, statuses, limiter })
  } finally {
    server.close()
  }
}

interface Service {
  readonly ask: (path?: string) => Promise<Response>
  readonly statuses: (...paths: readonly string[]) => Promise<number[]>
  readonly limiter: Limited
}

const times = (count: number, path = ''): string[] => Array.from({ length: count }, () => path)

/** The documented behaviours that depend on the store. Each must produce the same result with both stores. */
const rows: readonly (readonly [title: string, options: Options, run: (service: Service) => Promise<unknown>])[] = [
  ['`limit` requests pass in a window', { limit: 3 }, ({ statuses }) => statuses(...times(5))],
  ['`limit` may be 0', { limit: 0 }, ({ statuses }) => statuses(...times(2))],
  [
    '`limit` may be a function of the request',
    { limit: ({ url }: { url: string }) => (url === '/201' ? 4 : 2) },
    ({ statuses }) => statuses('', '', '', '201', '201'),
  ],
  [
    '`keyGenerator` may give any text',
    { limit: 1, keyGenerator: ({ url }: { url: string }) => (url === '/201' ? url : '') },
    ({ statuses }) => statuses('', '201', '', '201'),
  ],
  [
    '`increment` counts refused requests, too',
    { limit: 2 },
    async ({ statuses, limiter }) => [await statuses(...times(5)), (await limiter.getKey(key))?.totalHits],
  ],
  [
    '`skipFailedRequests` takes back failed and refused ones',
    { limit: 3, skipFailedRequests: true },
    ({ statuses }) => statuses('500', '500', '500', '500', ...times(8)),
  ],
  [
    '`skipSuccessfulRequests` takes back the others',
    { limit: 2, skipSuccessfulRequests: true },
    ({ statuses }) => statuses(...times(4), '404', '404', '', '404'),
  ],
  [
    '`resetKey` begins again',
    { limit: 1 },
    async ({ statuses, limiter }) => {
      const before = await statuses(...times(2))
      await limiter.resetKey(key)
      return [...before, ...(await statuses(...times(2)))]
    },
  ],
  [
    'a window ends for all requests in it at once',
    { limit: 2, windowMs: 1500 },
    ({ statuses, limiter }) =>
      retryAfterStall(300, async () => {
        await limiter.resetKey(key)
        const before = await statuses(...times(3))
        await sleep(1700)
        assert.deepEqual([...before, ...(await statuses(...times(3)))], [200, 200, 429, 200, 200, 429])
      }),
  ],
  [
    'headers say when the window ends',
    { limit: 1 },
    async ({ ask }) => {
      const startedAt = performance.now()
      await ask()
      const { headers } = await ask()
      const seconds = Number(headers.get('retry-after'))
      const secondsMin = Math.floor((windowMs - (performance.now() - startedAt)) / 1000) - 1
      return [headers.get('ratelimit')?.replace(/reset=\d+/, ''), seconds >= secondsMin && seconds <= 61]
    },
  ],
]

describe('express-rate-limit', () => {
  const packages = usePackages<Packages>(
    ['express@5', 'express-rate-limit@8', 'rate-limit-redis@6', 'redis@6'],
    `export { default as express } from 'express'
    export { rateLimit } from 'express-rate-limit'
    export { RedisStore } from 'rate-limit-redis'
    export { createClient } from 'redis'`,
  )
  let coord: Coord<Uint8Array>
  const complaints: unknown[] = []
  const { error: consoleError, warn: consoleWarn } = console
  before(async () => {
    coord = await joinEnsemble()
    // express-rate-limit logs its store validation errors to the console.
    console.error = (...words) => complaints.push(words)
    console.warn = () => {}
  })
  after(async () => {
    Object.assign(console, { error: consoleError, warn: consoleWarn })
    await coord?.close()
  })

  for (const [title, options, run] of rows)
    it(title, async () => {
      const own = await serve(packages(), options, run)
      assert.deepEqual(await serve(packages(), { ...options, store: coordStore(coord, title) }, run), own)
      assert.deepEqual(complaints, [])
    })

  it('two limiters count a request separately', async () => {
    const [one, other] = ['one', 'other'].map((name) => {
      const store = coordStore(coord, name)
      return packages().rateLimit({ windowMs, limit: 2, keyGenerator: () => key, store })
    }) as [Limited, Limited]
    const both = (request: unknown, response: unknown, next: () => void): void =>
      one(request, response, () => other(request, response, next))
    const options = { limit: 9, store: coordStore(coord, 'third'), first: both }
    assert.deepEqual(await serve(packages(), options, ({ statuses }) => statuses(...times(3))), [200, 200, 429])
    assert.deepEqual([(await one.getKey(key))?.totalHits, (await other.getKey(key))?.totalHits], [3, 2])
    assert.deepEqual(complaints, [])
  })

  it('`passOnStoreError` lets requests pass that the store cannot count', async () => {
    const closed = await joinEnsemble()
    await closed.close()
    for (const [passOnStoreError, status] of [
      [true, 200],
      [false, 500],
    ])
      await serve(packages(), { passOnStoreError, store: coordStore(closed, 'api') }, async ({ statuses }) =>
        assert.deepEqual(await statuses(''), [status]),
      )
    complaints.length = 0
  })

  // The claims of docs/guides/from-redis.md and rate-limits.md.
  describe('compared with rate-limit-redis', () => {
    const client = useRedisClient(() => packages().createClient)
    const redisStore = (prefix: string, to = client()): object =>
      new (packages().RedisStore)({ prefix, sendCommand: (...words: string[]) => to.sendCommand(words) })

    it('requests are counted as in the built-in store of express-rate-limit', async () => {
      for (const [title, options, run] of rows) {
        const theirs = await serve(packages(), { ...options, store: redisStore(title) }, run)
        assert.deepEqual(
          await serve(packages(), { ...options, store: coordStore(coord, `beside ${title}`) }, run),
          theirs,
        )
      }
    })

    it('`prefix` separates the limiters of a service', async () => {
      for (const storeOf of [redisStore, (name: string) => coordStore(coord, name)])
        for (const name of ['logins', 'searches'])
          await serve(packages(), { limit: 1, store: storeOf(name) }, async ({ statuses }) =>
            assert.deepEqual(await statuses(...times(2)), [200, 429]),
          )
    })

    it('requests wait while Redis is unavailable', async () => {
      const lost = await lostClient(packages().createClient)
      const asked = serve(packages(), { store: redisStore('lost', lost) }, ({ statuses }) => statuses(''))
      const first = await Promise.race([asked, new Promise((resolve) => setTimeout(resolve, 2000, 'waits'))])
      assert.equal(first, 'waits')
      lost.destroy()
      await asked
    })
  })
})
