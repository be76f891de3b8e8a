/** Tests certificates supplied by a function: they are renewed at runtime and kept if the function fails. */
import assert from 'node:assert/strict'
import { connect } from 'node:tls'
import {
  type TlsOptions,
  type WebSocketTransportOptions,
  webSocketTransport,
} from '../../../adapters/transport-websocket/index.ts'
import type { Listener } from '../../../lib/ports/index.ts'
import { warningsOf } from '../../support/coords.ts'
import { freePorts } from '../../support/free-ports.ts'
import { until, World } from '../sockets/fixture.ts'
import { memberTls, renewedTls, strangerTls } from './certificates.ts'
import { never, silent, transportOf } from './transports.ts'

const limits = { frameBytesMax: 1024, dialTimeoutMs: 30_000 }
/** The initial certificates, which trust both CAs during the rotation. */
const firstTls: TlsOptions = { ...memberTls, ca: renewedTls.ca }

/** Returns the name in the certificate that the listener presents. */
function shownAt(address: string): Promise<string> {
  const { port } = new URL(address)
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port: Number(port), ...renewedTls }, () => {
      resolve(String(socket.getPeerCertificate().subject.CN))
      socket.destroy()
    })
    socket.once('error', reject)
  })
}

async function listening(
  options: WebSocketTransportOptions,
  run: (address: string, warnings: readonly string[]) => Promise<void>,
): Promise<void> {
  const warnings: string[] = []
  const onWarning = (message: string): void => void warnings.push(message)
  await using transport = transportOf({ listen: { port: 0 }, tlsCheckMs: 20, onWarning, ...options })
  const { address } = (await transport.listen((connection) => connection.open(silent), limits)) as Listener
  await run(address, warnings)
}

describe('the tls option as a function', () => {
  it('renews certificates on a listening port and keeps rejecting untrusted clients', async () => {
    let given = firstTls
    await listening({ tls: () => given }, async (address, warnings) => {
      assert.equal(await shownAt(address), 'member')
      await using dialer = transportOf({ tls: async () => given })
      const before = await dialer.dial(address, limits, never)
      let ended: string | undefined
      before.open({ frame() {}, closed: (reason) => (ended = reason) })
      given = renewedTls
      await until('the renewed certificate is shown', async () => (await shownAt(address)) === 'renewed member')
      ;(await dialer.dial(address, limits, never)).open(silent)
      assert.equal(ended, undefined)
      await using stranger = transportOf({ tls: { ...strangerTls, ca: renewedTls.ca } })
      await assert.rejects(stranger.dial(address, limits, never), /rejected the certificate/)
      assert.deepEqual(warnings, [])
    })
  })

  it('keeps the previous certificates if the function fails, and emits one warning per distinct error', async () => {
    let asked = 0
    let give = (): TlsOptions => firstTls
    const tls = (): TlsOptions => {
      asked += 1
      return give()
    }
    await listening({ tls }, async (address, warnings) => {
      const failures: readonly (readonly [give: () => TlsOptions, text: RegExp])[] = [
        [() => assert.fail('no such file'), /previous certificates stay in use: no such file$/],
        [() => ({ ...renewedTls, key: memberTls.key }), /key values mismatch/],
        [() => ({ ...renewedTls, ca: '' }), /ca is missing or empty/],
        [() => ({ ...renewedTls, ca: memberTls.ca.slice(0, 300) }), /previous certificates stay in use/],
        [() => undefined as never, /key is missing or empty/],
      ]
      for (const [index, [fail, text]] of failures.entries()) {
        give = fail
        const before = asked
        await until('the function was asked again', () => asked >= before + 3)
        assert.equal(warnings.length, index + 1)
        assert.match(warnings[index] as string, text)
        assert.ok(!warnings[index]?.includes('PRIVATE KEY'))
        assert.equal(await shownAt(address), 'member')
      }
      give = () => renewedTls
      await until('the renewed certificate is shown', async () => (await shownAt(address)) === 'renewed member')
    })
  })

  it('makes listen() and dial() reject if the function throws before any certificates are loaded', async () => {
    const tls = (): never => assert.fail('no such file')
    const transport = webSocketTransport({ listen: { port: 0 }, tls })
    const text = /the tls function returned no usable certificates: no such file/
    await assert.rejects(
      transport.listen(() => {}, limits),
      text,
    )
    await assert.rejects(transport.dial('wss://127.0.0.1:1', limits, never), text)
    await transport.close()
  })

  it('rejects untrusted and non-TLS peers with a warning', async () => {
    await using world = new World()
    const [port] = (await freePorts(1)) as [number]
    const address = `wss://127.0.0.1:${port}`
    const coord = await world.join({ listen: { port }, peers: [address], tls: memberTls })
    const warnings = warningsOf(coord)
    await using stranger = transportOf({ tls: { ...strangerTls, ca: memberTls.ca } })
    for (let count = 0; count < 3; count += 1) await assert.rejects(stranger.dial(address, limits, never))
    await using plain = transportOf()
    for (let count = 0; count < 3; count += 1)
      await assert.rejects(plain.dial(address.replace('wss:', 'ws:'), limits, never))
    await until('both were reported', () => warnings.length >= 2)
    assert.equal(warnings.length, 2)
    assert.match(
      warnings[0] as string,
      /^rejected the peer at .*certificate was rejected \(DEPTH_ZERO_SELF_SIGNED_CERT\): the certificate is not signed by/,
    )
    assert.match(warnings[1] as string, /^rejected the peer at 127\.0\.0\.1: TLS failed \(ERR_SSL_/)
  })
})
