/** Invalid options are rejected before any resource is opened, with a message that says how to correct them. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { type Coord, type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { memberTls } from '../adapters/certificates.ts'
import { refusesMisuse } from './fixture.ts'

const longAddress = `ws://${'a'.repeat(1095)}:7400`

const join = (options: unknown): Promise<unknown> => joinEnsemble(options as JoinOptions as object)

/** Invalid options, each with a pattern that the error message must match. */
const wrong: readonly (readonly [what: string, options: unknown, text: RegExp, kind?: typeof RangeError])[] = [
  ['options that are not an object', 'ws://127.0.0.1:7400', /expects an options object/],
  ['null', null, /expects an options object/],
  ['an unknown option', { peer: ['ws://127.0.0.1:7400'] }, /unknown option 'peer'/],
  ['peers: undefined', { peers: undefined }, /environment variable.*[Ll]eave the option out/],
  ['peers: null', { peers: null }, /environment variable/],
  ['peers as one string', { listen: { port: 0 }, peers: 'ws://a:1,ws://b:1' }, /array of addresses/],
  ['an empty peers list', { listen: { port: 0 }, peers: [] }, /peers is empty.*founders/],
  [
    'an unknown discovery method',
    { listen: { port: 0 }, peers: { consul: 'orders' } },
    /\{ dns, port\? \}, \{ file \}/,
  ],
  [
    'a discovery object with extra keys',
    { listen: { port: 0 }, peers: { file: 'a', port: 1 } },
    /\{ dns, port\? \}, \{ file \}/,
  ],
  ['discovery without listen', { peers: async () => [] }, /requires the listen option/],
  [
    'an undefined DNS name',
    { listen: { port: 0 }, peers: { dns: undefined, port: 1 } },
    /dns must be a non-empty DNS name/,
  ],
  ['an undefined peers file', { listen: { port: 0 }, peers: { file: undefined } }, /file must be the path/],
  ['an invalid DNS discovery port', { listen: { port: 0 }, peers: { dns: 'a', port: 70_000 } }, /from 1 to 65535/],
  ['a peer that is not a string', { listen: { port: 0 }, peers: [7400] }, /not 7400/],
  ['a peer without a scheme', { listen: { port: 0 }, peers: ['10.0.0.5:7400'] }, /expected ws:\/\/host:port/],
  ['a peer over http', { listen: { port: 0 }, peers: ['http://a:7400'] }, /invalid address: http:\/\/a:7400/],
  ['a peer with a password', { listen: { port: 0 }, peers: ['ws://a:b@c:7400'] }, /must not contain credentials/],
  ['peers without listen', { peers: ['ws://127.0.0.1:7400'] }, /requires the listen option/],
  ['a number as listen', { listen: 7400 }, /listen must be \{ port \} or \{ server \}/],
  ['listen without a port or server', { listen: {} }, /listen must be \{ port \} or \{ server \}/],
  ['listen: null', { listen: null }, /listen must be \{ port \} or \{ server \}/],
  ['a port that is a string', { listen: { port: '7400' } }, /listen\.port must be a whole number from 0 to 65535/],
  ['a port that is too large', { listen: { port: 65_536 } }, /from 0 to 65535, not 65536/],
  ['a host that is not a string', { listen: { port: 0, host: 127 } }, /listen\.host/],
  [
    'an invalid server object',
    { listen: { server: {} }, secret: 's'.repeat(32) },
    /listen\.server must be a node:http or node:https server/,
  ],
  [
    'a path without a slash',
    { listen: { server: createServer(), path: 'coord' }, secret: 's'.repeat(32), storage: 'memory' },
    /slash/,
  ],
  ['an invalid advertise address', { listen: { port: 0 }, advertise: 'localhost:1' }, /invalid address/],
  ['listening on all interfaces without a secret', { listen: { port: 0, host: '0.0.0.0' } }, /set secret.*on loopback/],
  ['a shared server without a secret', { listen: { server: createServer() } }, /set secret/],
  ['an empty secret', { listen: { port: 0 }, secret: '' }, /secret must be a non-empty string/],
  ['a secret that is not a string', { secret: 42 }, /secret must be a non-empty string/],
  [
    'an empty array of secrets',
    { secret: [] },
    /secret must be a string or an array of 1 to 4 strings, not an array of 0/,
  ],
  ['too many secrets', { secret: ['a', 'b', 'c', 'd', 'e'] }, /1 to 4 strings, not an array of 5/],
  ['a missing secret among others', { secret: ['a', undefined] }, /secret\[1\] must be.*environment variable/],
  ['an empty secret among others', { secret: ['', 'a'] }, /secret\[0\] must be a non-empty string/],
  ['an empty name', { name: '' }, /name must be a non-empty string/],
  ['a name that is too long', { name: 'x'.repeat(300) }, /name must be at most 256 bytes/],
  [
    'an advertise address that is too long',
    { advertise: longAddress },
    /advertise is 1105 characters long, but the limit is 1024/,
  ],
  [
    'a peer address that is too long',
    { peers: ['ws://127.0.0.1:7400', longAddress], listen: { port: 7400 } },
    /an address in peers is 1105 characters long, but the limit is 1024/,
  ],
  [
    'a timeout that is a string',
    { sessionTimeoutMs: '10s' },
    /sessionTimeoutMs must be a number of milliseconds, not "10s"/,
  ],
  ['a timeout of zero', { requestTimeoutMs: 0 }, /requestTimeoutMs must be from 1 to/, RangeError],
  ['a negative timeout', { joinTimeoutMs: -1 }, /joinTimeoutMs must be from 1 to/, RangeError],
  ['a negative delay', { crashDelayMs: -1 }, /crashDelayMs must be from 0 to/, RangeError],
  ['a timeout of several months', { sessionTimeoutMs: 1e10 }, /at most|from 1 to/, RangeError],
  [
    'an infinite timeout',
    { joinTimeoutMs: Number.POSITIVE_INFINITY },
    /joinTimeoutMs must be a number of milliseconds/,
  ],
  ['a negative fraction', { crashDelayMs: -0.5 }, /milliseconds, not -0.5/, RangeError],
  [
    'a syncLimitMs that is too short',
    { timing: { syncLimitMs: 100 } },
    /at least twice timing\.pingIntervalMs/,
    RangeError,
  ],
  ['timing that is not an object', { timing: 'fast' }, /timing must be an object/],
  ['an unknown timing option', { timing: { pingMs: 3 } }, /unknown option 'timing\.pingMs'/],
  ['an unknown waitFor', { waitFor: 'leader' }, /waitFor must be 'quorum' or 'start', not leader/],
  ['an unknown encoding', { valueEncoding: 'xml' }, /valueEncoding must be/],
  ['a codec without decode', { valueEncoding: { encode: String } }, /valueEncoding must be/],
  ['a namespace without a leading slash', { namespace: 'orders' }, /must start with a slash/],
  ['a namespace with a trailing slash', { namespace: '/orders/' }, /must not end with a slash/],
  ['a relative directory as storage', { storage: './data' }, /storage must be an absolute path.* means \/.*\/data$/],
  ['an empty string as storage', { storage: '' }, /storage must be a non-empty string/],
  ['a relative directory as share', { share: 'data' }, /share must be an absolute path.* means \/.*\/data$/],
  ['storage: null', { storage: null }, /abstract-level database/],
  ['an invalid transport', { transport: {} }, /transport must be/],
  ['tls that is not an object', { listen: { port: 0 }, tls: true }, /tls must be \{ key, cert, ca \}/],
  [
    'an empty ca without a secret',
    { listen: { port: 0 }, tls: { key: 'k', cert: 'c', ca: '' } },
    /tls must be \{ key, cert, ca \}/,
  ],
  ['verifyNames without a name', { listen: { port: 0 }, tls: memberTls, verifyNames: true }, /verifyNames.*the name/],
  [
    'verifyNames without tls',
    { name: 'a', listen: { port: 0 }, verifyNames: true },
    /verifyNames requires the tls option/,
  ],
  [
    'verifyNames on a shared server',
    { name: 'a', listen: { server: createServer() }, secret: 's'.repeat(32), tls: memberTls, verifyNames: true },
    /verifyNames requires the tls option and a dedicated port/,
  ],
  ['verifyNames that is not a boolean', { verifyNames: 'yes' }, /verifyNames must be true or false/],
  ['an AbortController as signal', { signal: new AbortController() }, /signal must be an AbortSignal/],
]

describe('joinEnsemble option validation', () => {
  for (const [what, options, text, kind] of wrong) {
    it(`rejects ${what}`, () => refusesMisuse(text, join(options), kind))
  }

  it('accepts an explicit undefined for options that select no data', async () => {
    const options = { name: undefined, secret: undefined, listen: undefined, restoreFrom: undefined, timing: undefined }
    await using coord = await joinEnsemble(options)
    await coord.create('/a')
  })
})

describe('call argument validation', () => {
  let coord: Coord
  before(async () => {
    coord = await joinEnsemble()
  })
  after(() => coord.close())

  it('rejects unknown options and invalid values', async () => {
    const odd = (value: unknown): never => value as never
    await refusesMisuse(/mode must be one of persistent/, coord.create('/a', undefined, { mode: odd('forever') }))
    await refusesMisuse(/version must be a whole number/, coord.setData('/a', undefined, { version: odd('1') }))
    await refusesMisuse(/version must be a whole number/, coord.delete('/a', { version: 1.5 }))
    await refusesMisuse(/consistency must be/, coord.exists('/', { consistency: odd('eventual') }))
    await refusesMisuse(/watch must be a function/, coord.exists('/', { watch: odd(true) }))
    await refusesMisuse(/zxid/, coord.awaitZxid(odd(5)))
    await refusesMisuse(/zxid/, coord.awaitZxid(-1n))
    await refusesMisuse(/array/, coord.multi(odd({})))
    await refusesMisuse(/create, setData, delete or check/, coord.multi([odd({ type: 'get', path: '/' })]))
    await refusesMisuse(/create, setData, delete or check/, coord.multi([odd(undefined)]))
    await refusesMisuse(
      /cannot create missing parents/,
      coord.multi([odd({ type: 'create', path: '/a/b', parents: true })]),
    )
    await refusesMisuse(/signal must be an AbortSignal/, coord.exists('/', { signal: odd(new AbortController()) }))
    await refusesMisuse(/options/, coord.exists('/', odd('linearizable')))
    await refusesMisuse(/ttlMs/, coord.create('/a', undefined, { mode: 'persistent-ttl', ttlMs: odd('1h') }))
    await refusesMisuse(/timeoutMs/, coord.openSession({ timeoutMs: odd('long') }))
    await refusesMisuse(/timeoutMs/, coord.openSession({ timeoutMs: 0 }), RangeError)
    assert.throws(() => coord.namespace('/a', { valueEncoding: odd('xml') }), /valueEncoding must be/)
  })

  it('leaves the coord instance usable after rejecting invalid calls', async () => {
    assert.equal(coord.state, 'connected')
    await coord.create('/alive')
    assert.notEqual(await coord.exists('/alive'), undefined)
  })
})
