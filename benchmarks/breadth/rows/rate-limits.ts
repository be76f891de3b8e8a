/** Rate limits, with a varying number of calls in flight. */
import { hourMs } from '../fixtures.ts'
import { calls, check } from '../load.ts'
import { type Call, type Row, row, type Via } from '../row.ts'
import { limitedRounds } from '../tools.ts'

interface Limited {
  readonly input: string
  readonly limit: number
  readonly keyOf: (index: number, round: number) => string
  /** The number of uses that are allowed in a whole measurement. */
  readonly allowed: number
}

const limited = (name: string, via: Via, { input, limit, keyOf, allowed }: Limited): Row =>
  row({ name, via, peer: 'rate-limiter-flexible', sizes: [20, 1] }, (width) => {
    let [begun, granted] = [0, 0]
    const using =
      (use: (key: string) => Promise<boolean>): Call =>
      async (index, round) => {
        const turn = begun++
        if (await use(keyOf(index, round))) check(++granted <= allowed, 'a use above the limit')
        else check(turn + width > allowed, 'a denial below the limit')
      }
    return {
      input: `${input}, ${width} in flight`,
      ...calls(100 * width, width, {
        ...limitedRounds,
        async ours({ client }) {
          const limiter = (await client()).rateLimit('l', { limit, perMs: hourMs })
          return using(async (key) => (await limiter.use(key)).isGranted)
        },
        async theirs({ redis, load }) {
          const { RateLimiterRedis } = load('rate-limiter-flexible')
          const limiter = new RateLimiterRedis({ storeClient: await redis(), points: limit, duration: 3600 })
          // It rejects a denied use with a value that is no error.
          return using((key) =>
            limiter.consume(key).then(
              () => true,
              (denial: unknown) => (denial instanceof Error ? Promise.reject(denial) : false),
            ),
          )
        },
      }),
    }
  })

export const rateLimitRows: readonly Row[] = [
  limited('limit-one-key', 'remote', {
    input: 'use one key with a limit of 50,000',
    limit: 50_000,
    keyOf: () => 'api',
    allowed: 50_000,
  }),
  limited('limit-new-keys', 'member', {
    input: 'use a new key each time',
    limit: 5,
    keyOf: (index, round) => `10.${round}.${index}`,
    allowed: Number.POSITIVE_INFINITY,
  }),
  limited('limit-denied', 'share', {
    input: 'use ten keys that are over their limit',
    limit: 5,
    keyOf: (index) => `10.0.0.${index % 10}`,
    allowed: 50,
  }),
]
