/** Certificates are validated when they are loaded. Certificates with special dates are made with openssl. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { inspect } from 'node:util'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { metrics } from '../../../adapters/metrics/definitions.ts'
import { CertificateChain } from '../../../adapters/transport-websocket/certificate-validity.ts'
import { Certificates } from '../../../adapters/transport-websocket/certificates.ts'
import type { TlsOptions } from '../../../adapters/transport-websocket/index.ts'
import { connectZooKeeper, serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { memberTls, renewedTls, strangerTls } from '../adapters/certificates.ts'
import { runCli } from '../adapters/run-cli.ts'
import { until } from './fixture.ts'

const day = 86_400_000

describe('TLS option parsing', () => {
  const folder = folderFor('all')
  const mistakes = (pem: string): readonly (string | Buffer)[] => [
    '/etc/tls/file.pem',
    pem.replaceAll('\n', '\\n'),
    pem.replaceAll('\n', ' '),
    Buffer.from(`\uFEFF${pem}`, 'utf16le'),
    Buffer.from(pem).toString('base64'),
    new X509Certificate(memberTls.ca).raw,
  ]

  for (const part of ['ca', 'cert', 'key'] as const)
    it(`reports the option name and the cause, but not the text, if tls.${part} cannot be parsed`, async () => {
      const pem = String(memberTls[part])
      for (const value of mistakes(pem))
        await assert.rejects(
          joinEnsemble({ listen: { port: 0 }, storage: 'memory', tls: { ...memberTls, [part]: value } }),
          (error: Error) => {
            assert.match(error.message, new RegExp(`^tls\\.${part} must contain .+ in UTF-8, but Node.js reports: .`))
            assert.ok(!inspect(error).includes(pem.split('\n')[1] as string))
            return error instanceof TypeError
          },
        )
    })

  it('detects a malformed certificate anywhere in a bundle, in every API that takes a tls option', async () => {
    const ca = String(memberTls.ca).trim()
    await using coord = await joinEnsemble()
    // Node.js would silently ignore a part of each.
    const seconds = [
      ca.slice(0, 200),
      `${ca.slice(0, 200)}\n${ca}`,
      `${ca.replace(/^/gm, '  ')}\n${ca}`,
      `#\n\uFEFF${ca}`,
      `# The new CA${ca}\n${ca}`,
      `${String(memberTls.key).trim()}${ca}\n${ca}`,
      ca.slice(100),
    ]
    const withUtf16 = Buffer.concat([Buffer.from(`${ca}\n`), Buffer.from(`\uFEFF${ca}`, 'utf16le')])
    for (const bundle of [ca + ca, withUtf16, ...seconds.map((second) => `${ca}\n${second}`)]) {
      const tls = { ...memberTls, ca: bundle }
      const error = /tls\.ca must contain certificates as PEM text/
      await assert.rejects(joinEnsemble({ listen: { port: 0 }, storage: 'memory', tls: () => tls }), error)
      await assert.rejects(serveClients(coord, { port: 0, tls }), error)
      await assert.rejects(serveZooKeeper(coord, { port: 0, tls }), error)
      await assert.rejects(connectZooKeeper('127.0.0.1:1', { tls }), error)
    }
  })

  it('includes the file name in the CLI error for a file that cannot be parsed', async () => {
    for (const part of ['ca', 'cert', 'key'] as const) writeFileSync(folder.at(part), memberTls[part])
    const files = ['--ca', folder.at('key'), '--cert', folder.at('cert'), '--key', folder.at('key')]
    const { code, error } = await runCli(['status', ...files], { COORD_PEERS: 'wss://127.0.0.1:1' })
    assert.equal(code, 64)
    assert.ok(error.includes(`--ca ${folder.at('key')} must contain certificates as PEM text`), error)
  })

  it('accepts PEM files with a byte order mark, CRLF line endings or comments', async () => {
    const saved = (pem: string | Buffer): Buffer =>
      Buffer.from(`\uFEFF${String(pem)}\n# a comment\n`.replaceAll('\n', '\r\n'))
    const tls = { key: saved(memberTls.key), cert: saved(memberTls.cert), ca: saved(memberTls.ca) }
    await using coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', tls })
    assert.equal(coord.state, 'connected')
  })

  it('accepts the bundles that Node.js trusts', async () => {
    const [former, ca] = [renewedTls.ca, memberTls.ca].map((pem) => `${String(pem).trim()}\n`) as [string, string]
    await using coord = await joinEnsemble()
    const { key, cert } = memberTls
    await using server = await serveClients(coord, { port: 0, tls: { key, cert } })
    for (const bundle of [
      Buffer.from(`\uFEFF${former}\uFEFF${ca}`),
      former.replace(/^(?=.)/gm, '# ') + ca,
      `# Add a CA from its -----BEGIN CERTIFICATE----- line on.\n${former}${ca}`,
      Buffer.from(`# größer\n${former}${String(key)}\n${ca}${String(key)}`, 'latin1'),
    ]) {
      await using client = await connect(server.address, { tls: { ca: bundle } })
      assert.equal(client.state, 'connected')
    }
  })
})

describe('certificate validation', () => {
  const folder = folderFor('all')
  const openssl = (words: string) => execFileSync('openssl', words.split(' '), { cwd: folder.path, stdio: 'pipe' })
  const newKey = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
  const read = (name: string) => readFileSync(folder.at(name))
  before(() => openssl(`req -x509 ${newKey} -days 100 -subj /CN=ca -keyout ca.key -out ca.crt`))

  function issued(days: number): TlsOptions {
    openssl(`req -new ${newKey} -subj /CN=member -keyout member.key -out member.csr`)
    openssl(`x509 -req -in member.csr -CA ca.crt -CAkey ca.key -set_serial 1 -days ${days} -out member.crt`)
    return { key: read('member.key'), cert: read('member.crt'), ca: read('ca.crt') }
  }

  function loading(source: TlsOptions | (() => TlsOptions)) {
    const warnings: string[] = []
    const options = { checkMs: day, certifiedName: undefined, isRequired: true, renewed() {} }
    const certificates = new Certificates(source, { ...options, warning: (message) => warnings.push(message) })
    certificates.close()
    return { certificates, warnings }
  }

  it('keeps the previous certificate if its replacement is expired or signed by an untrusted CA', async () => {
    const good = issued(30)
    let given = good
    const { certificates, warnings } = loading(() => given)
    await certificates.latest()
    for (given of [issued(0), { ...memberTls, ca: good.ca }]) assert.deepEqual(await certificates.latest(), good)
    assert.equal(warnings.length, 2)
    assert.match(warnings[0] ?? '', /stay in use: the certificate in tls\.cert expired at/)
    assert.match(warnings[1] ?? '', /stay in use: tls\.cert is not signed by a CA in tls\.ca/)
  })

  it('warns if the certificate and its CA are replaced in one step', async () => {
    let given = memberTls
    const { certificates, warnings } = loading(() => given)
    await certificates.latest()
    given = renewedTls
    assert.deepEqual(await certificates.latest(), renewedTls)
    assert.match(warnings.join(), /first add the new CA/)
  })

  it('rejects an expired certificate at startup, and warns once about a certificate from an untrusted CA', async () => {
    await assert.rejects(
      joinEnsemble({ listen: { port: 0 }, storage: 'memory', tls: issued(0) }),
      /tls\.cert expired at/,
    )
    const { certificates, warnings } = loading(strangerTls)
    await certificates.latest()
    await certificates.latest()
    assert.equal(warnings.length, 1)
    assert.match(warnings[0] ?? '', /not signed by a CA in tls\.ca/)
  })

  it('warns 14 days before a certificate expires, or when a short-lived certificate has 25% of its lifetime left', () => {
    const expiring = (days: number, afterDays: number) =>
      new CertificateChain(issued(days)).expiring(Date.now() + afterDays * day)
    assert.deepEqual([expiring(90, 75), expiring(4, 2.9)], [undefined, undefined])
    assert.match(expiring(90, 77) ?? '', /tls\.cert expires at/)
    assert.match(expiring(4, 3.1) ?? '', /tls\.cert expires at/)
    assert.match(expiring(400, 90) ?? '', /the CA "CN=ca" in tls\.ca expires at/)
  })

  for (const thread of [false, true])
    it(`exports the expiry time as a metric${thread ? ' from a member in a thread' : ''}`, async () => {
      const tls = issued(30)
      await using coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', tls, thread })
      const metric = metrics.find(({ name }) => name.includes('certificate_expiry'))
      assert.ok(metric?.type === 'gauge')
      const seconds = await until(
        'the metric has a value',
        () => [...metric.samples(coord.measurements.read())][0]?.[1] || undefined,
      )
      assert.equal(seconds * 1000, Date.parse(new X509Certificate(tls.cert).validTo))
    })
})
