/** The `tls` and `headers` options of `connect`. */
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { connect as connectInBrowser } from '../../../../adapters/clients/browser/client.ts'
import { type ConnectOptions, connect } from '../../../../adapters/clients/client.ts'
import { type ServeClientsOptions, serveClients } from '../../../../adapters/clients/index.ts'
import { joinEnsemble } from '../../../../lib/index.ts'
import { reasonOf } from '../../../support/outcomes.ts'
import { warningsDuring } from '../../../support/uncaught.ts'
import { until } from '../../../support/until.ts'
import { memberTls, strangerTls } from '../certificates.ts'

const { ca } = memberTls
const clientTls = { ca, cert: strangerTls.cert, key: strangerTls.key }
const serverTls = { key: memberTls.key, cert: memberTls.cert }
const mutualTls = { ...serverTls, ca: strangerTls.cert, requestCert: true }

/** Serves clients, and notes the `authorization` header of each. */
async function serve(tls: ServeClientsOptions['tls']) {
  const coord = await joinEnsemble()
  const seen: (string | undefined)[] = []
  const listen = (port: number) =>
    serveClients(coord, {
      port,
      tls,
      authenticate: ({ headers }) => {
        seen.push(headers.authorization)
        return { access: 'write' }
      },
    })
  let server = await listen(0)
  const { address } = server
  return {
    address,
    seen,
    /** Disconnects the client, and waits until it has returned. */
    async restart(): Promise<void> {
      const count = seen.length
      await server.close()
      server = await listen(Number(new URL(address).port))
      await until('the client reconnects', () => seen.length > count)
    },
    [Symbol.asyncDispose]: () => coord.close(),
  }
}

/** Resolves with the reason that the client reports once it has waited for five seconds. */
async function waitingReason(address: string, options: ConnectOptions): Promise<string> {
  const stop = new AbortController()
  await assert.rejects(connect(address, { ...options, signal: stop.signal, onWaiting: (why) => stop.abort(why) }))
  return String(stop.signal.reason)
}

describe('the tls and headers options of connect', () => {
  it('trust a private CA, and send fixed headers', async () => {
    await using server = await serve(serverTls)
    await using client = await connect(server.address, { tls: { ca }, headers: { Authorization: 'Basic one' } })
    await client.create('/a')
    assert.deepEqual(server.seen, ['Basic one'])
  })

  it('call their functions for each connection, and keep the last usable certificates', async () => {
    await using server = await serve(mutualTls)
    let [calls, tls] = [0, clientTls]
    await using client = await connect(server.address, {
      tls: async () => tls,
      headers: async () => ({ authorization: `Bearer ${++calls}` }),
    })
    const lock = await client.lock('/lock')
    tls = { ...clientTls, key: memberTls.key }
    const warnings = await warningsDuring(async () => {
      await server.restart()
      await server.restart()
    })
    assert.equal(new Set(server.seen).size, 3)
    assert.equal(warnings.length, 1)
    assert.match(inspect(warnings), /keeps its certificates: .*tls\.key cannot be used with tls\.cert/)
    await client.sync()
    assert.equal(lock.held, true)
  })

  it('warn again if the tls function recovers, and then fails in the same way', async () => {
    await using server = await serve(mutualTls)
    const unusable = { ...clientTls, key: memberTls.key }
    let tls = clientTls
    await using _client = await connect(server.address, { tls: () => tls })
    const warnings = await warningsDuring(async () => {
      for (tls of [unusable, clientTls, unusable]) await server.restart()
    })
    assert.equal(inspect(warnings.map(String)).match(/keeps its certificates/g)?.length, 2)
  })

  it('connect once a failing function succeeds', async () => {
    await using server = await serve(mutualTls)
    const failingOnce = <T>(value: T): (() => T) => {
      let calls = 0
      return () => (++calls === 1 ? assert.fail('not yet') : value)
    }
    const options = { tls: failingOnce(clientTls), headers: failingOnce({ authorization: 'late' }) }
    await (await connect(server.address, options)).close()
    assert.deepEqual(server.seen, ['late'])
  })

  it('say why a connection fails, without showing a header', async () => {
    await using server = await serve(mutualTls)
    const headers = { authorization: 's3cr3t' }
    const cases: readonly (readonly [ConnectOptions, RegExp])[] = [
      [{ headers, tls: { ...clientTls, ca: strangerTls.cert } }, /does not trust .*tls\.ca/],
      [{ headers, tls: { ca } }, /requires a valid client certificate/],
      [{ headers, tls: () => ({ ca: '' }) }, /the tls function failed: tls\.ca must be a non-empty/],
      [{ tls: clientTls, headers: () => ({ a: 's3cr3t\n' }) }, /headers function failed: .*line break/],
      [{ tls: clientTls, headers: () => new Promise(() => {}) }, /headers function did not return/],
    ]
    const reasons = await Promise.all(cases.map(([options]) => waitingReason(server.address, options)))
    for (const [index, [, expected]] of cases.entries()) assert.match(reasons[index] as string, expected)
    assert.doesNotMatch(reasons.join(), /s3cr3t/)
    assert.deepEqual(server.seen, [])
  })

  it('reject unusable values at once, without showing a header', async () => {
    await using server = await serve(serverTls)
    const cases: readonly (readonly [object, RegExp])[] = [
      [{ tls: true }, /^tls must be \{ ca, cert, key \}/],
      [{ tls: Promise.resolve({ ca }) }, /an await is missing/],
      [{ tls: { rejectUnauthorized: false } }, /unknown option 'tls\.rejectUnauthorized'/],
      [{ tls: { ca: '' } }, /^tls\.ca must be a non-empty/],
      [{ tls: { ca: null } }, /^tls\.ca must be a non-empty/],
      [{ tls: { ca: 'ca.crt' } }, /^tls\.ca must contain certificates as PEM text/],
      [{ tls: { cert: memberTls.cert } }, /both tls\.cert and tls\.key/],
      [{ headers: 'authorization: s3cr3t' }, /^headers must be a plain object/],
      [{ headers: [['authorization', 's3cr3t']] }, /^headers must be a plain object/],
      [{ headers: new Headers({ authorization: 's3cr3t' }) }, /^headers must be a plain object/],
      [{ headers: { 'authorization: s3cr3t': '' } }, /^headers has a name/],
      [{ headers: { authorization: undefined } }, /authorization must be a string, not undefined/],
      [{ headers: { authorization: ['s3cr3t'] } }, /authorization must be a string/],
      [{ headers: { authorization: 's3cr3t\r\n' } }, /line break/],
      [{ headers: { Upgrade: 's3cr3t' } }, /must not contain Upgrade/],
    ]
    for (const [options, message] of cases) {
      const error = await reasonOf(connect(server.address, options))
      assert.ok(error instanceof TypeError)
      assert.match(error.message, message)
      assert.doesNotMatch(inspect(error), /s3cr3t/)
    }
    const unencrypted = [server.address, server.address.replace('wss:', 'ws:')]
    await assert.rejects(connect(unencrypted, { tls: { ca } }), { name: 'TypeError', message: /requires wss:/ })
  })

  it('are rejected by the browser client, with the reason', async () => {
    const original = Object.getOwnPropertyDescriptor(globalThis, 'WebSocket')
    Object.defineProperty(globalThis, 'WebSocket', { value: class {}, configurable: true })
    try {
      for (const options of [{ tls: { ca } }, { headers: () => ({}) }])
        await assert.rejects(connectInBrowser('wss://127.0.0.1/coord', options), {
          name: 'TypeError',
          message: new RegExp(`^${Object.keys(options).join()} is not available in browsers, which`),
        })
    } finally {
      if (original === undefined) Reflect.deleteProperty(globalThis, 'WebSocket')
      else Object.defineProperty(globalThis, 'WebSocket', original)
    }
  })
})
