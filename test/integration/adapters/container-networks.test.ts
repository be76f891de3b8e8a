/** The addresses and certificates that container platforms present. The certificates are made with openssl. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import tls from 'node:tls'
import { kubernetesLease } from '../../../adapters/bootstrap-kubernetes/index.ts'
import { dialAddressOf } from '../../../adapters/transport-websocket/address.ts'
import { connectZooKeeper, serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { portOf } from '../../support/loopback.ts'
import { folderFor } from '../../support/temp-folder.ts'

/** Replaces functions of a built-in module until the result is disposed. */
function replaceIn<T extends object>(module: T, functions: Partial<Record<keyof T, unknown>>): Disposable {
  const original = Object.fromEntries(Object.keys(functions).map((name) => [name, module[name as keyof T]]))
  const assign = (values: object): void => {
    Object.assign(module, values)
    syncBuiltinESMExports()
  }
  assign(functions)
  return { [Symbol.dispose]: () => assign(original) }
}

describe('the advertised address of a wildcard listener', () => {
  function advertisedWith(...addresses: string[]): string {
    const eth0 = addresses.map((address) => ({ address, family: 'IPv4', internal: address === '127.0.0.1' }))
    using _ = replaceIn(os, { networkInterfaces: () => ({ eth0 }), hostname: () => 'task-1' })
    return dialAddressOf('ws', '0.0.0.0', 7400, '/coord')
  }

  it('is never a link-local address', () => {
    assert.equal(advertisedWith('127.0.0.1', '169.254.172.2', '10.0.3.7'), 'ws://10.0.3.7:7400/coord')
    assert.equal(advertisedWith('127.0.0.1', '169.254.172.2'), 'ws://task-1:7400/coord')
  })
})

describe('server certificates', () => {
  const folder = folderFor('all')
  const read = (name: string): string => readFileSync(folder.at(name), 'utf8')
  const tlsOf = (name: string) => ({ key: read(`${name}.key`), cert: read(`${name}.crt`), ca: read('root.crt') })

  function issue(name: string, issuer: string | undefined, address?: string): void {
    const signer = issuer === undefined ? '' : `-CA ${issuer}.crt -CAkey ${issuer}.key`
    const use = address === undefined ? 'CA:TRUE' : `CA:FALSE -addext subjectAltName=IP:${address}`
    const command = `req -x509 ${signer} -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=${name}
      -keyout ${name}.key -out ${name}.crt -addext basicConstraints=critical,${use}`
    execFileSync('openssl', command.split(/\s+/), { cwd: folder.path, stdio: 'pipe' })
  }

  /** Reads a missing Lease from an API server that presents `certificate`, while the pod trusts `ca`. */
  async function readLease(host: string, certificate: string, ca: string): Promise<string | undefined> {
    const body = JSON.stringify({ details: { kind: 'leases' } })
    const https = createServer(tlsOf(certificate), (_request, response) => response.writeHead(404).end(body))
    await once(https.listen(0, host), 'listening')
    copyFileSync(folder.at(`${ca}.crt`), folder.at('ca.crt'))
    const server = `https://${host.includes(':') ? `[${host}]` : host}:${portOf(https)}`
    try {
      return await kubernetesLease('orders', { server, account: folder.path }).read(new AbortController().signal)
    } finally {
      https.close().closeAllConnections()
    }
  }

  before(() => {
    issue('root', undefined)
    issue('cluster', 'root')
    issue('sibling', 'root')
    issue('below-cluster', 'cluster', '127.0.0.1')
    issue('ipv6', 'root', '::1')
    issue('other-ipv6', 'root', '::2')
    for (const name of ['token', 'namespace']) writeFileSync(folder.at(name), name)
  })

  it('kubernetesLease trusts an intermediate CA in ca.crt, but no other CA below the same root', async () => {
    assert.equal(await readLease('127.0.0.1', 'below-cluster', 'cluster'), undefined)
    await assert.rejects(readLease('127.0.0.1', 'below-cluster', 'sibling'), /certificate/)
  })

  describe('on a release of Node.js that does not match IPv6 addresses', () => {
    let bug: Disposable | undefined

    before(function () {
      const addresses = Object.values(os.networkInterfaces()).flat()
      if (!addresses.some((entry) => entry?.address === '::1')) this.skip()
      bug = replaceIn(tls, { checkServerIdentity: () => new Error('Cert does not contain a DNS name') })
    })
    after(() => bug?.[Symbol.dispose]())

    it('kubernetesLease accepts a certificate for the address of the API server, and no other', async () => {
      assert.equal(await readLease('::1', 'ipv6', 'root'), undefined)
      await assert.rejects(readLease('::1', 'other-ipv6', 'root'), /Cert does not contain/)
    })

    it('members connect to each other', async () => {
      const options = { listen: { port: 0, host: '::1' }, storage: 'memory', tls: tlsOf('ipv6') }
      await using first = await joinEnsemble(options)
      await using second = await joinEnsemble({ ...options, peers: [first.member.address] })
      assert.equal(second.member.clusterId, first.member.clusterId)
    })

    it('connectZooKeeper connects', async () => {
      await using coord = await joinEnsemble()
      await using gateway = await serveZooKeeper(coord, { port: 0, host: '::1', tls: tlsOf('ipv6') })
      await using client = await connectZooKeeper(`[::1]:${gateway.port}`, { tls: tlsOf('ipv6') })
      assert.ok(await client.exists('/'))
    })
  })
})
