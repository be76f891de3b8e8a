// A stand-in for the kubelets of a few nodes. It runs the first container of each bound pod as a process on its own
// 127.x address, performs the probes, reports the status, restarts the container and honours deletion.
//
// Unlike real pods, these share a network namespace and /dev/shm. Each pod therefore gets its own port numbers, and a
// crashed pod's sessions end after about 1 s instead of after their timeout.
import { spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { mkdirSync, openSync, renameSync, writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Children } from '../../../support/children.ts'
import { freePorts } from '../../../support/free-ports.ts'

export const httpGet = ({ ip, ports }, path, timeoutMs) =>
  new Promise((resolve) => {
    get({ host: ip, port: ports.http, path, agent: false, signal: AbortSignal.timeout(timeoutMs) }, (response) => {
      const reading = response.toArray().catch(() => [])
      resolve(
        reading.then((chunks) => ({ status: response.statusCode, body: Buffer.concat(chunks).toString().trim() })),
      )
    }).on('error', (error) => resolve({ status: 0, body: error.code }))
  })

export async function startKubelet({ api, ca, port }, { directory, image }) {
  const pods = new Map()
  const subnet = `127.${randomInt(64, 250)}`
  let addresses = 0
  const containers = new Children()
  const stopping = new AbortController()
  for (const name of ['node-a', 'node-b', 'node-c']) {
    const capacity = { cpu: '64', memory: '256Gi', pods: '110' }
    const status = { capacity, allocatable: capacity, conditions: [{ type: 'Ready', status: 'True' }] }
    await api('POST', '/api/v1/nodes', {
      metadata: { name, labels: { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': name } },
      status,
    })
  }

  /** Writes a new token that is bound to the pod, and replaces the old one atomically. */
  async function issueToken({ object: { spec }, name, uid, namespace, folder }) {
    const boundObjectRef = { apiVersion: 'v1', kind: 'Pod', name, uid }
    const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${spec.serviceAccountName}/token`
    const { status } = await api('POST', path, { spec: { expirationSeconds: 3607, boundObjectRef } })
    writeFileSync(join(folder, 'token.next'), status.token)
    renameSync(join(folder, 'token.next'), join(folder, 'token'))
  }

  /** Like the kubelet, this reads secrets again at each start of the container. */
  async function environmentOf({ container, ip, ports, name, namespace, folder }) {
    const env = {
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
      KUBERNETES_SERVICE_PORT: port,
      HOSTNAME: name,
      PORT: ports.http,
      COORD_PORT: ports.coord,
    }
    Object.assign(env, {
      ACCOUNT: folder,
      TMPDIR: folder,
      IMAGE: container.image,
      JOURNAL: join(directory, namespace, 'journal'),
    })
    for (const { name: key, value, valueFrom: { fieldRef, secretKeyRef } = {} } of container.env ?? []) {
      const secret = secretKeyRef && (await api('GET', `/api/v1/namespaces/${namespace}/secrets/${secretKeyRef.name}`))
      if (secret) env[key] = Buffer.from(secret.data[secretKeyRef.key], 'base64').toString()
      else env[key] = fieldRef ? { 'status.podIP': ip, 'metadata.name': name }[fieldRef.fieldPath] : value
    }
    return env
  }

  /** Runs a probe until the container exits, and calls `decided` at each success and at the failure threshold. */
  async function probe(pod, child, spec, decided) {
    await sleep(1000 * (spec.initialDelaySeconds ?? 0) + randomInt(Math.min(2, spec.periodSeconds) * 1000))
    for (let failures = 0; pod.child === child; await sleep(1000 * spec.periodSeconds)) {
      if (pod.isFrozen) continue
      const { status } = await httpGet(pod, spec.httpGet.path, 1000 * spec.timeoutSeconds)
      failures = status >= 200 && status < 400 ? 0 : failures + 1
      if (pod.child === child && (failures === 0 || failures >= spec.failureThreshold) && decided(failures === 0))
        return
    }
  }

  function terminate(pod, graceS) {
    const { child } = pod
    if (child === undefined) return
    if (child.terminatedAt === undefined) child.kill('SIGTERM')
    child.terminatedAt ??= Date.now()
    setTimeout(() => child.kill('SIGKILL'), 1000 * graceS).unref()
  }

  async function runContainer(pod) {
    const { container, object } = pod
    const env = await environmentOf(pod)
    if (pod.isDeleted) return
    const log = openSync(join(pod.folder, 'log'), 'a')
    const child = spawn(process.execPath, container.command.slice(1), { cwd: image, env, stdio: ['ignore', log, log] })
    containers.add(child)
    Object.assign(pod, { child, hasRun: true })
    const exited = new Promise((resolve) => child.once('exit', (code, signal) => resolve(code ?? signal)))
    const restart = () => {
      terminate(pod, object.spec.terminationGracePeriodSeconds)
      return true
    }
    const started = () => {
      if (container.livenessProbe) void probe(pod, child, container.livenessProbe, (isLive) => !isLive && restart())
      if (container.readinessProbe)
        void probe(pod, child, container.readinessProbe, (isReady) => {
          pod.isReady = isReady
        })
      else pod.isReady = true
      return true
    }
    if (container.startupProbe) void probe(pod, child, container.startupProbe, (isUp) => (isUp ? started() : restart()))
    else started()
    const status = await exited
    pod.exits.push({ status, terminatingMs: child.terminatedAt && Date.now() - child.terminatedAt })
    Object.assign(pod, { child: undefined, isReady: false })
  }

  async function runPod(pod) {
    const retry = async (step) => {
      while (
        !pod.isDeleted &&
        (await step(pod).then(
          () => false,
          () => true,
        ))
      )
        await sleep(1000)
    }
    mkdirSync(pod.folder, { recursive: true })
    writeFileSync(join(pod.folder, 'ca.crt'), ca)
    writeFileSync(join(pod.folder, 'namespace'), pod.namespace)
    await retry(issueToken)
    // The first restart is immediate. Later ones back off, as in CrashLoopBackOff.
    for (let backoffS = 0; !pod.isDeleted; backoffS = Math.min(300, 2 * backoffS || 10)) {
      await retry(runContainer)
      await sleep(500 + 1000 * backoffS, undefined, { ref: false })
    }
  }

  async function report(pod) {
    const path = `/api/v1/namespaces/${pod.namespace}/pods/${pod.name}`
    if (pod.isDeleted && pod.child === undefined)
      return api('DELETE', path, { gracePeriodSeconds: 0, preconditions: { uid: pod.uid } })
    const key = `${pod.isReady} ${pod.exits.length}`
    if (!pod.hasRun || key === pod.reported) return
    const { name, image: imageName } = pod.container
    const lastTransitionTime = new Date().toISOString()
    const conditions = ['Ready', 'ContainersReady'].map((type) => ({
      type,
      status: pod.isReady ? 'True' : 'False',
      lastTransitionTime,
    }))
    const containerStatuses = [
      {
        name,
        image: imageName,
        imageID: '',
        ready: pod.isReady,
        restartCount: pod.exits.length,
        state: { running: {} },
      },
    ]
    await api('PATCH', `${path}/status`, { status: { phase: 'Running', podIP: pod.ip, conditions, containerStatuses } })
    pod.reported = key
  }

  async function synchronize() {
    const items = (await api('GET', '/api/v1/pods')).items.filter(({ spec }) => spec.nodeName)
    for (const object of items) {
      const { uid, name, namespace, deletionTimestamp, deletionGracePeriodSeconds } = object.metadata
      if (!pods.has(uid)) {
        const ip = `${subnet}.${Math.floor(addresses / 250)}.${(addresses++ % 250) + 2}`
        const folder = join(directory, namespace, name)
        const [http, coord] = await freePorts(2)
        const ports = { http, coord }
        pods.set(uid, {
          object,
          uid,
          name,
          namespace,
          ip,
          ports,
          folder,
          container: object.spec.containers[0],
          isReady: false,
          exits: [],
        })
        void runPod(pods.get(uid))
      }
      const pod = pods.get(uid)
      if (pod.isFrozen) continue
      if (deletionTimestamp && !pod.isDeleted)
        terminate(Object.assign(pod, { isDeleted: true }), deletionGracePeriodSeconds)
      await report(pod).catch(() => {})
    }
    // A pod that was deleted with --force gets the kubelet's minimum grace period.
    for (const pod of pods.values()) {
      if (pod.isGone || pod.isFrozen || items.some(({ metadata }) => metadata.uid === pod.uid)) continue
      terminate(Object.assign(pod, { isDeleted: true, isGone: true }), 2)
    }
  }

  async function watchPods() {
    while (!stopping.signal.aborted)
      await synchronize()
        .catch(() => {})
        .then(() => sleep(600))
  }
  const watching = watchPods()

  async function stop() {
    stopping.abort()
    await watching
    for (const pod of pods.values()) pod.isDeleted = true
    await containers[Symbol.asyncDispose]()
  }

  return { stop, issueToken, podsIn: (namespace) => [...pods.values()].filter((pod) => pod.namespace === namespace) }
}
