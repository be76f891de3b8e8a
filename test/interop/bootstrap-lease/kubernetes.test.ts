/** Tests `kubernetesLease` and the example manifest against a real API server, using the example's Role. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { kubernetesLease } from 'embedded-coord/adapters/bootstrap-kubernetes'
import type { BootstrapLease } from 'embedded-coord/ports'
import { bootstrapSuite } from 'embedded-coord/suites'
import { memberTls } from '../../integration/adapters/certificates.ts'
import { until } from '../../integration/sockets/fixture.ts'
import { ApiServer, exampleManifest, leasesPath } from './api-server.ts'
import { requireStore } from './programs.ts'

const { signal } = new AbortController()

/** Polls until a new adapter's read rejects, and resolves with the error message. */
function nextFailure(open: () => BootstrapLease): Promise<string> {
  const attempt = async (): Promise<string | undefined> => {
    await sleep(200)
    return open()
      .read(signal)
      .then(
        () => undefined,
        (error: Error) => error.message,
      )
  }
  return until('a read fails', attempt, 90_000)
}

describe('kubernetesLease, with a real API server', () => {
  let server: ApiServer
  let namespaceCount = 0

  async function deploy() {
    namespaceCount += 1
    const namespace = `test-${namespaceCount}`
    const account = await server.deployExample(namespace)
    const token = readFileSync(join(account, 'token'), 'utf8')
    return {
      namespace,
      token,
      path: `${leasesPath(namespace)}/orders`,
      open: (name = 'orders') => kubernetesLease(name, { server: server.url, account }),
      mountToken: (next: string) => writeFileSync(join(account, 'token'), next),
    }
  }

  before(async function () {
    requireStore(this, 'kubernetes')
    server = await ApiServer.create()
  })
  after(() => server?.[Symbol.asyncDispose]())

  bootstrapSuite({
    test: it,
    factory: async () => {
      const { open, path, token, mountToken } = await deploy()
      return {
        lease: open,
        remove: async () => void (await server.call('DELETE', path)),
        fail: async () => mountToken('invalid'),
        recover: async () => mountToken(token),
      }
    },
  })

  it('the example manifest passes strict field validation, and a copy with a misspelled field fails it', async () => {
    const { namespace } = await deploy()
    const deployment = exampleManifest.split('---\n').find((document) => document.includes('kind: Deployment')) ?? ''
    const misspelled = deployment.replace('minReadySeconds:', 'minReadySecond:')
    await assert.rejects(server.apply(namespace, misspelled), /unknown field.*minReadySecond/)
  })

  it('switches to the new service account token after the previous token is revoked', async () => {
    const { namespace, open, token, mountToken } = await deploy()
    const secrets = `/api/v1/namespaces/${namespace}/secrets`
    await server.call('POST', secrets, { metadata: { name: 'anchor' } })
    const boundObjectRef = { apiVersion: 'v1', kind: 'Secret', name: 'anchor' }
    mountToken(await server.issueToken(namespace, 'orders', { boundObjectRef }))
    const lease = open()
    assert.equal(await lease.replace(undefined, 'first', signal), true)
    // Deleting the object to which a token is bound revokes the token.
    await server.call('DELETE', `${secrets}/anchor`)
    assert.match(await nextFailure(() => lease), /HTTP 401.*token is invalid or has expired/)
    mountToken(token)
    assert.equal(await lease.replace('first', 'second', signal), true)
  })

  it('suggests the required RBAC rule in the error for a missing permission', async () => {
    const { namespace, open } = await deploy()
    const lease = open('billing')
    const message = await nextFailure(() => lease)
    assert.match(message, new RegExp(`HTTP 403.*system:serviceaccount:${namespace}:orders`))
    const [, rule] = /with the rule (\{.*\})$/.exec(message) ?? assert.fail(message)
    const role = `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}/roles/orders-bootstrap-lease`
    await server.call('PUT', role, `metadata: { name: orders-bootstrap-lease }\nrules: [${rule}]`)
    await until('the Role applies', () => lease.replace(undefined, 'first', signal).catch(() => false), 60_000)
    assert.equal(await lease.replace('first', 'second', signal), true)
  })

  it('updates the Lease after another client has added a label, and preserves the label', async () => {
    const { open, path } = await deploy()
    const lease = open()
    assert.equal(await lease.replace(undefined, 'first', signal), true)
    await server.call('PATCH', path, { metadata: { labels: { team: 'shop' } } })
    assert.equal(await lease.replace('first', 'second', signal), true)
    assert.deepEqual(JSON.parse(await server.call('GET', path)).metadata.labels, { team: 'shop' })
  })

  it('takes over an existing Lease that has no holder, but not a Lease that another application holds', async () => {
    const { namespace, open, path } = await deploy()
    await server.call('POST', leasesPath(namespace), {
      metadata: { name: 'orders' },
      spec: { holderIdentity: 'pod-7' },
    })
    await assert.rejects(open().replace(undefined, 'first', signal), /another leader election.*pod-7/)
    await server.call('PATCH', path, { spec: { holderIdentity: null } })
    assert.equal(await open().replace(undefined, 'first', signal), true)
  })

  it('reports throttling by API Priority and Fairness, and recovers afterwards', async () => {
    const { namespace, open, token } = await deploy()
    const flowControl = '/apis/flowcontrol.apiserver.k8s.io/v1'
    const metadata = { name: 'throttled' }
    const limited = { nominalConcurrencyShares: 0, borrowingLimitPercent: 0, limitResponse: { type: 'Reject' } }
    await server.call('POST', `${flowControl}/prioritylevelconfigurations`, {
      metadata,
      spec: { type: 'Limited', limited },
    })
    const subjects = [{ kind: 'ServiceAccount', serviceAccount: { namespace, name: 'orders' } }]
    const resourceRules = [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'], namespaces: ['*'] }]
    await server.call('POST', `${flowControl}/flowschemas`, {
      metadata,
      spec: { priorityLevelConfiguration: metadata, matchingPrecedence: 500, rules: [{ subjects, resourceRules }] },
    })
    // The priority level admits one request at a time, so an unfinished upload causes all other requests to be rejected.
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    const uploads: { destroy(): void }[] = []
    let lease = open()
    try {
      const message = await nextFailure(() => {
        const upload = request(`${server.url}${leasesPath(namespace)}`, { method: 'POST', headers, ca: memberTls.ca })
        upload.on('error', () => {}).write('{')
        uploads.push(upload)
        lease = open()
        return lease
      })
      assert.match(message, /throttling requests; the next attempt is in \d+ s/)
    } finally {
      for (const upload of uploads) upload.destroy()
    }
    await until('a write succeeds', () => lease.replace(undefined, 'first', signal).catch(() => false), 90_000)
  })
})
