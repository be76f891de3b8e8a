// A Kubernetes control plane on loopback. Every program gets an empty environment and an explicit kubeconfig, so none
// of them can reach another cluster.
import { execFile, execFileSync, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { Agent, request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { Children, stop } from '../../../support/children.ts'
import { freePorts } from '../../../support/free-ports.ts'

export async function until(what, condition, timeoutMs = 120_000) {
  for (const end = Date.now() + timeoutMs; ; await sleep(500)) {
    const result = await Promise.resolve()
      .then(condition)
      .catch(() => undefined)
    if (result) return result
    if (Date.now() > end) throw new Error(`timed out after ${timeoutMs / 1000} s waiting until ${what}`)
  }
}

export async function startCluster(directory, bin) {
  mkdirSync(directory)
  const at = (name) => join(directory, name)
  const [port, etcdPort, peerPort] = await freePorts(3)
  const [server, etcd, peer] = [
    `https://127.0.0.1:${port}`,
    `http://127.0.0.1:${etcdPort}`,
    `http://127.0.0.1:${peerPort}`,
  ]
  const certificate = '-x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=test -addext subjectAltName=IP:127.0.0.1'
  execFileSync('openssl', ['req', ...certificate.split(' '), '-keyout', at('tls.key'), '-out', at('tls.crt')], {
    stdio: 'ignore',
  })
  const ca = readFileSync(at('tls.crt'), 'utf8')
  const token = randomUUID()
  writeFileSync(at('tokens.csv'), `${token},admin,admin,system:masters\n`)
  const kubeconfig = at('kubeconfig')
  writeFileSync(
    kubeconfig,
    JSON.stringify({
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': 'rig',
      clusters: [{ name: 'rig', cluster: { server, 'certificate-authority': at('tls.crt') } }],
      users: [{ name: 'admin', user: { token } }],
      contexts: [{ name: 'rig', context: { cluster: 'rig', user: 'admin' } }],
    }),
  )

  const children = new Map()
  const processes = new Children()
  function run(program, flags) {
    const log = openSync(at(`${program}.log`), 'a')
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
    children.set(
      program,
      processes.add(spawn(join(bin, program), args, { cwd: directory, env: {}, stdio: ['ignore', log, log] })),
    )
  }

  const agent = new Agent({ keepAlive: true, ca })
  async function api(method, path, body) {
    const type = method === 'PATCH' ? 'application/strategic-merge-patch+json' : 'application/json'
    const payload = body === undefined ? '' : JSON.stringify(body)
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': type,
      'content-length': Buffer.byteLength(payload),
    }
    const options = { method, headers, agent, signal: AbortSignal.timeout(10_000) }
    const response = await new Promise((resolve, reject) =>
      request(server + path, options, resolve)
        .on('error', reject)
        .end(payload),
    )
    const content = await text(response)
    if (response.statusCode >= 300)
      throw Object.assign(new Error(`${method} ${path}: ${content}`), { status: response.statusCode })
    return content.startsWith('{') ? JSON.parse(content) : content
  }

  const kubectl = (args, input = '') =>
    new Promise((resolve, reject) => {
      const done = (error, stdout, stderr) =>
        error ? reject(new Error(`kubectl ${args.join(' ')}: ${stderr}`)) : resolve(stdout)
      const { stdin } = execFile(
        join(bin, 'kubectl'),
        [`--kubeconfig=${kubeconfig}`, ...args],
        { env: { HOME: directory } },
        done,
      )
      stdin.on('error', () => {}).end(input)
    })

  async function startApiServer() {
    run('kube-apiserver', {
      'etcd-servers': etcd,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'secure-port': port,
      'endpoint-reconciler-type': 'none',
      'tls-cert-file': 'tls.crt',
      'tls-private-key-file': 'tls.key',
      'token-auth-file': 'tokens.csv',
      'authorization-mode': 'RBAC',
      'service-cluster-ip-range': '10.96.0.0/24',
      'service-account-issuer': server,
      'service-account-key-file': 'tls.key',
      'service-account-signing-key-file': 'tls.key',
      'disable-admission-plugins': 'TaintNodesByCondition',
      // With etcd 3.4, the watch cache lags after a restart until the API server's startup checks time out.
      'watch-cache': false,
    })
    await until('the API server is ready', () => api('GET', '/readyz'), 180_000)
  }

  const killApiServer = () => stop(children.get('kube-apiserver'))

  run('etcd', {
    'data-dir': 'etcd',
    'unsafe-no-fsync': true,
    'listen-client-urls': etcd,
    'advertise-client-urls': etcd,
    'listen-peer-urls': peer,
    'initial-advertise-peer-urls': peer,
    'initial-cluster': `default=${peer}`,
  })
  await startApiServer()
  const common = { kubeconfig, 'leader-elect': false, 'secure-port': 0 }
  const controllers = 'deployment,replicaset,disruption,serviceaccount,garbagecollector,namespace'
  run('kube-controller-manager', { ...common, controllers })
  run('kube-scheduler', common)
  return {
    stop: () => processes[Symbol.asyncDispose](),
    port,
    ca,
    api,
    kubectl,
    startApiServer,
    killApiServer,
    signalApiServer: (name) => children.get('kube-apiserver').kill(name),
  }
}
