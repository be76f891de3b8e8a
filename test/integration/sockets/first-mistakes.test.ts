/**
 * Common beginner mistakes. Each error message must let users find the mistake without reading the library's source.
 */
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { rejectsWithCause } from '../../support/stalls.ts'
import { addressAt } from './fixture.ts'

const odd = (value: unknown): never => value as never

describe('the public API, given a common beginner mistake,', () => {
  let coord: Coord<unknown>
  let bytes: Coord
  let taken: number
  let free: number
  let other: number
  before(async () => {
    ;[taken, free, other] = (await freePorts(3)) as [number, number, number]
    coord = await joinEnsemble({ valueEncoding: 'json' })
    bytes = await joinEnsemble({ listen: { port: taken }, storage: 'memory' })
  })
  after(() => Promise.all([coord.close(), bytes.close()]))

  let joinTimeoutMs: number
  const join = (port: unknown, ...peers: string[]): Promise<unknown> =>
    joinEnsemble({ listen: { port: odd(port) }, joinTimeoutMs, storage: 'memory', ...(peers.length > 0 && { peers }) })
  const job = (): void => {}

  const typed: [what: string, call: () => unknown, names: () => RegExp][] = [
    ['a missing parent', () => coord.create('/orders/7', 1), () => /\/orders, the parent.*\{ parents: true \}/],
    ['a bigint token in a JSON value', () => coord.create('/who', { token: 5n }), () => /data\.token is a bigint/],
    ['null passed as data', () => bytes.create('/x', odd(null)), () => /not null.*valueEncoding/],
    [
      'options passed as data',
      () => bytes.create('/x', odd({ mode: 'ephemeral' })),
      () => /not an object\. .*valueEncoding/,
    ],
    [
      'a service port that is a string',
      () => coord.services.register('api', odd({ address: 'a', port: '80' })),
      () => /"80"/,
    ],
    ['a port that is a string', () => join('7400'), () => /not "7400": convert the string with Number/],
    ['port used instead of listen', () => joinEnsemble(odd({ port: 7400 })), () => /'port'.*did you mean 'listen'/],
    ['a trailing comma in PEERS', () => join(free, ...`${addressAt(free)},`.split(',')), () => /empty.*comma/],
    ['an empty PEERS', () => join(free, ...''.split(',')), () => /peers is empty.*environment variable/],
    [
      'a peers list that omits this process',
      () => join(free, addressAt(other)),
      () => new RegExp(`does not list this process, .*:${free}/`),
    ],
    [
      'a peers list that contains this process twice',
      () => join(free, `ws://localhost:${free}`, addressAt(free)),
      () => new RegExp(`two addresses of this process.*localhost:${free}`),
    ],
    [
      'a second join on the same port',
      () => join(taken),
      () => new RegExp(`this process is already listening on .*${taken}`),
    ],
    [
      'a proxy URL as peer, without revealing its password',
      () => join(free, 'http://orders:a-password@127.0.0.1:7400'),
      () => /^(?!.*a-password).*127\.0\.0\.1:7400.*ws:\/\//,
    ],
    ['a number as cron expression', () => coord.schedule('report', odd(60_000), job), () => /60.?000/],
    ['a schedule without a name', () => coord.schedule('0 3 * * *', odd(job), odd(undefined)), () => /name/],
    ['options before the action', () => coord.withLock('/x', odd({ timeoutMs: 5 }), odd(job)), () => /second|before/],
    [
      'the removal of an unknown member',
      () => coord.reconfigure({ remove: ['nobody'] }),
      () => /"nobody".*known members:/,
    ],
  ]
  for (const [what, call, names] of typed) {
    it(`reports a descriptive error for ${what}`, async () => {
      await rejectsWithCause({ message: names() }, async (timeoutMs) => {
        joinTimeoutMs = timeoutMs
        await call()
      })
    })
  }
})
