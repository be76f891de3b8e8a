/**
 * Tests `kubernetesLease` against scripted HTTPS responses. test/interop/bootstrap-lease runs the conformance suite
 * against a real API server.
 */
import assert from 'node:assert/strict'
import { rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { text } from 'node:stream/consumers'
import { kubernetesLease } from '../../../adapters/bootstrap-kubernetes/index.ts'
import { listenOn } from '../../support/loopback.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { testWith } from '../../support/with-fixture.ts'
import { until } from '../sockets/fixture.ts'
import { memberTls, strangerTls } from './certificates.ts'

type Reply = readonly [status: number, body: object | string, headers?: Record<string, string>]

const { signal } = new AbortController()
const annotation = 'embedded-coord/bootstrap-lease'

const found = (record: string, resourceVersion = '1'): Reply => [
  200,
  { metadata: { name: 'orders', uid: 'uid-1', resourceVersion, annotations: { [annotation]: record } } },
]
const notFound = (kind: string): Reply => [404, { message: `${kind} not found`, details: { kind } }]
const conflict: Reply = [409, { message: 'the object has been modified' }]
const throttled = (seconds: string): Reply => [429, 'Too many requests', { 'retry-after': seconds }]

/** Starts a server that sends the queued replies in order. A request without a queued reply gets no response. */
async function startServer() {
  const folder = new TempFolder()
  for (const [name, content] of Object.entries({ token: 'token-1\n', 'ca.crt': memberTls.ca, namespace: 'shop' }))
    writeFileSync(folder.at(name), content)
  const replies: Reply[] = []
  const requests: { line: string; authorization: string | undefined; body: string; at: number }[] = []
  const https = createServer(memberTls, (request, response) => {
    void text(request).then((body) => {
      const { method, url, headers } = request
      requests.push({ line: `${method} ${url}`, authorization: headers.authorization, body, at: performance.now() })
      const [status, content, extra] = replies.shift() ?? []
      if (status !== undefined)
        response.writeHead(status, extra).end(typeof content === 'string' ? content : JSON.stringify(content))
    })
  })
  const port = await listenOn(https)
  const options = { server: `https://127.0.0.1:${port}`, account: folder.path }
  return {
    folder,
    port,
    options,
    replies,
    requests,
    https,
    lease: kubernetesLease('orders', options),
    async [Symbol.asyncDispose]() {
      https.close().closeAllConnections()
      folder[Symbol.dispose]()
    },
  }
}

function withEnvironment<T>(variables: NodeJS.ProcessEnv, run: () => T): T {
  const original = process.env
  process.env = variables
  try {
    return run()
  } finally {
    process.env = original
  }
}

describe('kubernetesLease', () => {
  const test = testWith(startServer)

  test('takes the API server address from the environment of a pod', async ({ folder, port, replies, requests }) => {
    const variables = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: `${port}` }
    const lease = withEnvironment(variables, () => kubernetesLease('orders', { account: folder.path }))
    replies.push(found('first'))
    assert.equal(await lease.read(signal), 'first')
    assert.equal(requests[0]?.line, 'GET /apis/coordination.k8s.io/v1/namespaces/shop/leases/orders')
    assert.equal(lease.description, 'the Kubernetes Lease shop/orders')
  })

  test('throws if it runs outside a pod or the service account is not mounted', ({ folder, options }) => {
    const outsidePod = (): unknown => withEnvironment({}, () => kubernetesLease('orders', { account: folder.path }))
    assert.throws(outsidePod, { name: 'TypeError', message: /must run in a Kubernetes pod.*omit the bootstrap option/ })
    rmSync(folder.at('namespace'))
    assert.throws(() => kubernetesLease('orders', options), /automountServiceAccountToken/)
  })

  test('rejects invalid names and options', ({ options, port }) => {
    for (const name of [undefined, '', 'Orders', 'a/b', '-a', 'a..b', 'x'.repeat(254)])
      assert.throws(() => kubernetesLease(name as string, options), { name: 'TypeError', message: /Lease name/ })
    for (const [wrong, message] of [
      [{ server: `http://127.0.0.1:${port}` }, /server option must be an https: URL/],
      [{ server: `https://me:hunter2@127.0.0.1:${port}` }, /^the server option must be(?!.*hunter2)/],
      [{ account: '' }, /account option must be/],
      [{ namespace: 'other' }, /no option namespace/],
    ] as const)
      assert.throws(() => kubernetesLease('orders', { ...options, ...wrong }), { name: 'TypeError', message })
  })

  test('rereads the token for every request', async ({ lease, folder, replies, requests }) => {
    replies.push(found('first'), found('first'))
    await lease.read(signal)
    writeFileSync(folder.at('token'), 'token-2')
    await lease.read(signal)
    assert.deepEqual(
      requests.map(({ authorization }) => authorization),
      ['Bearer token-1', 'Bearer token-2'],
    )
  })

  test('sends no token to a server with an untrusted certificate', async ({ lease, https, requests }) => {
    https.setSecureContext(strangerTls)
    await assert.rejects(lease.read(signal), /cannot reach the Kubernetes API server at https:.*certificate/)
    assert.deepEqual(requests, [])
  })

  test('verifies the API server even with NODE_TLS_REJECT_UNAUTHORIZED=0', async (server) => {
    const { lease, options, https, replies, requests } = server
    const { env } = process
    process.env = { ...env, NODE_TLS_REJECT_UNAUTHORIZED: '0' }
    try {
      replies.push(found('first'), found('forged'))
      assert.equal(await lease.read(signal), 'first')
      https.setSecureContext(strangerTls)
      await assert.rejects(kubernetesLease('orders', options).read(signal), /certificate/)
      assert.deepEqual([requests.length, process.env['NODE_TLS_REJECT_UNAUTHORIZED']], [1, '0'])
    } finally {
      process.env = env
    }
  })

  test('renews the Lease with a single PUT request that includes the uid and resourceVersion', async ({
    lease,
    replies,
    requests,
  }) => {
    replies.push(notFound('leases'), found('first', '7'), found('second', '8'))
    assert.equal(await lease.replace(undefined, 'first', signal), true)
    assert.equal(await lease.replace('first', 'second', signal), true)
    assert.deepEqual(
      requests.map(({ line }) => line.split(' ')[0]),
      ['GET', 'POST', 'PUT'],
    )
    assert.deepEqual(JSON.parse(requests[2]?.body ?? '').metadata, {
      name: 'orders',
      uid: 'uid-1',
      resourceVersion: '7',
      annotations: { [annotation]: 'second' },
    })
  })

  test('returns false from replace() if another client has changed the lease record', async ({ lease, replies }) => {
    replies.push(found('first'), conflict, found('other', '2'), found('second', '3'))
    assert.equal(await lease.replace('first', 'second', signal), false)
  })

  test('returns false from replace() if the Lease has been deleted since it was read', async ({
    lease,
    replies,
    requests,
  }) => {
    replies.push(found('first'), notFound('leases'), notFound('leases'))
    assert.equal(await lease.replace('first', 'second', signal), false)
    assert.deepEqual(
      requests.map(({ line }) => line.split(' ')[0]),
      ['GET', 'PUT', 'GET'],
    )
  })

  test('rejects replace() if unrelated updates to the Lease object keep causing HTTP 409 conflicts', async ({
    lease,
    replies,
  }) => {
    replies.push(found('first'), ...[2, 3, 4].flatMap((version) => [conflict, found('first', `${version}`)]))
    await assert.rejects(lease.replace('first', 'second', signal), /another client keeps modifying/)
  })

  test('never mistakes a failure for a missing Lease', async ({ lease, replies }) => {
    const failures: Reply[] = [
      [404, '<h1>Not Found</h1>'],
      notFound('namespaces'),
      [200, '<html>'],
      [500, {}],
      [302, ''],
    ]
    for (const reply of failures) {
      replies.push(reply)
      await assert.rejects(lease.read(signal), new RegExp(`cannot get .* HTTP ${reply[0]}`))
    }
  })

  test('retries a throttled request after the delay in Retry-After', async ({ lease, replies, requests }) => {
    replies.push(throttled('1'), found('first'))
    assert.equal(await lease.read(signal), 'first')
    const [first = 0, second = 0] = requests.map(({ at }) => at)
    assert.ok(second - first > 900, `the retry came after ${second - first} ms`)
  })

  for (const status of [429, 503])
    test(`sends no further requests after an HTTP ${status} response with a long Retry-After delay`, async ({
      lease,
      replies,
      requests,
    }) => {
      replies.push([status, '', { 'retry-after': '86400' }], found('first'))
      await assert.rejects(lease.read(signal))
      await assert.rejects(lease.read(signal), /throttling requests; the next attempt is in [1-5] s/)
      assert.equal(requests.length, 1)
    })

  test('rejects with the abort reason when a pending request is aborted', async ({ lease, requests }) => {
    const controller = new AbortController()
    const pending = lease.read(controller.signal)
    await until('the request arrives', () => requests.length === 1)
    controller.abort(new Error('timed out'))
    await assert.rejects(pending, { message: 'timed out' })
  })
})
