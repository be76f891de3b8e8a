// The example Deployment in a namespace of its own, with HTTP load and the checks that follow each step.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from './cluster.mjs'
import { httpGet } from './kubelet.mjs'

const now = () => Number(process.hrtime.bigint() / 1000n) / 1000

/** Returns the violations of mutual exclusion and of token order among the `held` events of one lock. */
export function violationsOf(events) {
  const sorted = events.toSorted((a, b) => a.at - b.at)
  return sorted.flatMap((event, index) => {
    const before = sorted[index - 1]
    const isInOrder =
      !before || BigInt(event.token) > BigInt(before.token) || (event.token === before.token && event.by === before.by)
    return isInOrder
      ? []
      : [`${event.name}: ${event.by} held the token ${event.token} after ${before.by} held ${before.token}`]
  })
}

/** Applies the manifest in a namespace of its own, and runs a scenario's steps. Resolves with their reports. */
export async function runScenario(rig, { name, steps, hasArchive = false }) {
  const service = Object.assign(new Service(rig, name), { hasArchive })
  const [lines, failures] = [[], []]
  async function step(title, act, expectations) {
    try {
      lines.push(`${title} [${await service.step(act, expectations)}]`)
    } catch (error) {
      failures.push(`${title}: ${error.message}`)
    }
  }
  try {
    await step('kubectl apply', () => service.deploy(), { maxPauseS: 120, mayLoseSessions: false })
    await steps(service, step)
  } finally {
    await service.remove()
  }
  return { lines, failures }
}

class Service {
  #requests = []
  #lostBefore = new Set()
  #isOver = false
  #countedUntil = 0

  constructor({ cluster, kubelet, directory, manifest }, namespace) {
    Object.assign(this, { cluster, kubelet, manifest, namespace, journal: join(directory, namespace, 'journal') })
    mkdirSync(join(directory, namespace), { recursive: true })
    writeFileSync(this.journal, '')
  }

  kubectl = (command, input) => this.cluster.kubectl([`--namespace=${this.namespace}`, ...command.split(' ')], input)
  patch = (spec) => this.cluster.api('PATCH', `/apis/apps/v1/namespaces/${this.namespace}/deployments/orders`, { spec })
  setImage = (tag) => this.kubectl(`set image deployment/orders orders=registry.example/orders:${tag}`)
  pods = () => this.kubelet.podsIn(this.namespace).filter((pod) => !pod.isDeleted && !pod.isFrozen)
  view = async (pod) => JSON.parse((await httpGet(pod, '/view', 5000)).body)
  events = () =>
    readFileSync(this.journal, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line))

  async leader() {
    const { leader } = await this.view(this.pods().find((pod) => pod.isReady))
    return this.pods().find(({ ip }) => leader.address.includes(`//${ip}:`))
  }

  async setSecret(value) {
    await this.kubectl(
      'apply -f -',
      await this.kubectl(`create secret generic orders-coord --from-literal=secret=${value} --dry-run=client -o yaml`),
    )
  }

  /** Follows the guide: creates the secret and applies the manifest. */
  async deploy() {
    await this.kubectl(`create namespace ${this.namespace}`)
    this.secret = randomUUID()
    await this.setSecret(this.secret)
    await this.kubectl('apply -f -', this.manifest)
    void this.#load()
  }

  /** Does the work of the Service: sends requests to the pods that are ready and not terminating. */
  async #load() {
    for (let turn = 0; !this.#isOver; turn += 1, await sleep(200)) {
      const ready = this.pods().filter((pod) => pod.isReady)
      if (ready.length > 0)
        this.#requests.push({ ...(await httpGet(ready[turn % ready.length], '/', 15_000)), at: now() })
    }
  }

  /** Waits until the rollout is complete, the old pods have exited, and all pods serve in one ensemble. */
  settled = (timeoutMs = 600_000) =>
    until(
      'the Deployment has settled',
      async () => {
        const { metadata, spec, status } = await this.cluster.api(
          'GET',
          `/apis/apps/v1/namespaces/${this.namespace}/deployments/orders`,
        )
        const running = this.kubelet.podsIn(this.namespace).filter((pod) => pod.child && !pod.isFrozen)
        const counts = [
          status.replicas,
          status.updatedReplicas,
          status.readyReplicas,
          running.length,
          this.pods().length,
        ]
        if (status.observedGeneration !== metadata.generation || counts.some((count = 0) => count !== spec.replicas))
          return false
        const views = await Promise.all(this.pods().map(this.view))
        return views.every(({ role, clusterId }) => role !== 'looking' && clusterId === views[0].clusterId)
      },
      timeoutMs,
    )

  /**
   * Runs one step and checks the outcome. No step may break mutual exclusion or token order. By default, a step must
   * also keep the ensemble, all acknowledged writes and all sessions, and must not pause writes for more than 5 s. No
   * step may lose a workflow that `durably` has confirmed.
   */
  async step(
    act,
    {
      mayLoseData = false,
      mustReplace = false,
      mayReplace = mayLoseData || mustReplace,
      maxPauseS = mayReplace ? 50 : 5,
      mayLoseSessions = maxPauseS > 5,
    } = {},
  ) {
    const start = now()
    await act()
    await this.settled()
    const settledAt = now()
    const isHeld = (lock) =>
      this.events().some(({ type, name, at }) => type === 'held' && name === lock && at > settledAt)
    await sleep(3000)
    await until('the lock and the singleton have holders', () => isHeld('lock') && isHeld('singleton'), 30_000)
    const [end, events] = [now(), this.events()]
    const recent = events.filter(({ at }) => at >= start)
    const read = async () => JSON.parse((await httpGet(this.pods()[0], '/writes', 15_000)).body)
    const stored = new Set(await until('the writes can be read', read))
    const missing = events.filter(
      ({ type, name }) => type === 'written' && !stored.has(name) && !this.#lostBefore.has(name),
    )
    for (const { name } of missing) this.#lostBefore.add(name)
    const times = [
      start,
      ...recent
        .filter(({ type }) => type === 'written')
        .map(({ at }) => at)
        .sort((a, b) => a - b),
      end,
    ]
    const pauseS = Math.max(...times.slice(1).map((at, index) => at - times[index])) / 1000
    // A service with three or more pods must not keep a dead voter.
    const isHealed = ({ members }) =>
      members.every(({ voter, address }) => !voter || this.pods().some(({ ip }) => address.includes(`//${ip}:`)))
    if (this.pods().length >= 3)
      await until('only running pods vote', async () => isHealed(await this.view(this.pods()[0])), 30_000)
    const { clusterId, members } = await this.view(this.pods()[0])
    const isReplaced = this.clusterId !== undefined && clusterId !== this.clusterId
    this.clusterId = clusterId
    const requests = this.#requests.filter(({ at }) => at >= start)
    const failed = requests.filter(({ status }) => status !== 200)
    const visits = requests.filter(({ status }) => status === 200).map(({ body }) => body)
    const lost = recent.filter(({ type }) => type === 'lost').length
    const frozen = this.kubelet.podsIn(this.namespace).filter((pod) => 'isFrozen' in pod)
    const stalls = recent
      .filter(({ by }) => !frozen.some(({ name }) => by.startsWith(name)))
      .flatMap(({ message = '' }) => /event loop was blocked for (\S+) s/.exec(message)?.[1] ?? [])
    const voters = members.filter(({ voter }) => voter)
    const workflows = await this.#finishWorkflows(end)
    const summary = [
      `${((end - start) / 1000).toFixed(0)} s`,
      `pause ${pauseS.toFixed(1)} s`,
      `${times.length - 2} writes, ${missing.length} lost`,
      `${failed.length} of ${requests.length} requests failed${failed.length ? ` (${[...new Set(failed.map(({ body }) => body))].join()})` : ''}`,
      ...(this.hasArchive
        ? [`${workflows.confirmed} workflows, ${workflows.resumed} resumed in a new ensemble, ${workflows.lost} lost`]
        : []),
      `${lost} sessions lost`,
      `${voters.filter(({ role }) => role !== 'unreachable').length} of ${voters.length} voters up`,
      isReplaced ? 'NEW ensemble' : 'same ensemble',
      ...(stalls.length > 0 ? [`TIMING NOT JUDGED: the machine stalled a pod for ${Math.max(...stalls)} s`] : []),
    ].join('; ')
    const check = (condition, problem) => assert.ok(condition, `${problem} [${summary}]`)
    for (const name of ['lock', 'singleton']) {
      const [violation] = violationsOf(events.filter((event) => event.type === 'held' && event.name === name))
      check(violation === undefined, violation)
    }
    check(mayLoseData || missing.length === 0, 'acknowledged writes are missing')
    check(mayLoseData || new Set(visits).size === visits.length, 'the counter repeated a value')
    check(mayReplace || !isReplaced, 'the ensemble was replaced')
    check(!mustReplace || isReplaced, 'the ensemble was not replaced')
    check(!mustReplace || workflows.resumed > 0, 'no workflow was in progress')
    check(workflows.lost === 0, 'confirmed workflows are lost')
    check(workflows.rekeyed === 0, 'a workflow ran with two keys')
    // An overloaded machine causes pauses and lost sessions by itself.
    if (stalls.length > 0) return summary
    check(mayLoseSessions || lost === 0, 'sessions were lost')
    check(pauseS <= maxPauseS, 'the pause was too long')
    return summary
  }

  /** Waits for the workflows that were confirmed in a step, and counts their outcomes. */
  async #finishWorkflows(end) {
    const count = () => {
      const events = this.events()
      const confirmed = events.filter(({ type, at }) => type === 'confirmed' && at >= this.#countedUntil && at < end)
      const steps = confirmed.map(({ name }) => events.filter((event) => event.type === 'step' && event.name === name))
      const countVarying = (field) => steps.filter((own) => new Set(own.map((event) => event[field])).size > 1).length
      const lost = steps.filter((own) => !own.some(({ step }) => step === 'ship')).length
      return { confirmed: confirmed.length, lost, resumed: countVarying('cluster'), rekeyed: countVarying('key') }
    }
    await until('the workflows have ended', () => count().lost === 0, 120_000).catch(() => {})
    const counts = count()
    this.#countedUntil = end
    return counts
  }

  async remove() {
    this.#isOver = true
    await this.kubectl('delete deployment orders --wait=false')
    for (const pod of this.kubelet.podsIn(this.namespace))
      Object.assign(pod, { isDeleted: true }).child?.kill('SIGKILL')
  }
}
