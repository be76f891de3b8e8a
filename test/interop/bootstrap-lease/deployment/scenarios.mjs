// What operators do to a Deployment. Each scenario has its own namespace, and begins with the shipped manifest applied.
// A step's options say what the guide allows it to cost; see Service.step.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from './cluster.mjs'

const defaultStrategy = {
  minReadySeconds: 0,
  strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: '25%', maxUnavailable: '25%' } },
}
const restart = (service) => () => service.kubectl('rollout restart deployment/orders')
const scale = (service, count) => () => service.kubectl(`scale deployment/orders --replicas=${count}`)
const withImage = (service, tag) => service.pods().filter(({ container }) => container.image.endsWith(`:${tag}`))
const crash = (pod) => pod.child.kill('SIGKILL')
const isVoter = async (service, pod) => ['leader', 'follower'].includes((await service.view(pod)).role)
const allVote = (service) =>
  until('all pods vote', async () =>
    (await Promise.all(service.pods().map((pod) => isVoter(service, pod)))).every(Boolean),
  )

/** Deletes pods, and waits until the stand-in kubelet has noticed. */
async function remove(service, pods, flags = '') {
  await service.kubectl(`delete pod ${pods.map(({ name }) => name).join(' ')} --wait=false${flags}`)
  await until('the pods are terminating', () => pods.every((pod) => pod.isDeleted || pod.isFrozen))
}

/** Rolls out a version that crashes, and rolls back after `ms`. */
const brokenRollout = (service, tag, ms) => async () => {
  await service.setImage(tag)
  await sleep(ms)
  await service.kubectl('rollout undo deployment/orders')
}

export const scenarios = [
  {
    name: 'rollouts',
    async steps(service, step) {
      await step('rollout restart', restart(service))
      await step('rollout undo half-way', async () => {
        await service.setImage('2')
        await until('two new pods are ready', () => withImage(service, '2').filter((pod) => pod.isReady).length === 2)
        await service.kubectl('rollout undo deployment/orders')
      })
      await step(
        'a version that crashes after 8 s, and its rollback',
        brokenRollout(service, 'crashes-after-8', 45_000),
      )
    },
  },
  {
    name: 'deletions',
    async steps(service, step) {
      await step('delete the leader', async () => remove(service, [await service.leader()]))
      await step('delete the leader with --force', async () =>
        remove(service, [await service.leader()], ' --force --grace-period=0'),
      )
      await allVote(service)
      await step("the leader's container crashes and restarts at the same address", async () => {
        crash(await service.leader())
        await sleep(3000)
      })
      await allVote(service)
      await step(
        'a node freezes, and thaws after its pod was replaced',
        async () => {
          const pod = await service.leader()
          Object.assign(pod, { isFrozen: true }).child.kill('SIGSTOP')
          await remove(service, [pod], ' --force --grace-period=0')
          await sleep(20_000)
          Object.assign(pod, { isFrozen: false }).child.kill('SIGCONT')
          await until('the pod has exited', () => pod.child === undefined)
        },
        { mayLoseSessions: true },
      )
      await step('delete the Lease', async () => {
        await service.kubectl('delete lease orders')
        await sleep(8000)
      })
      await step('delete all pods', () => remove(service, service.pods()), { mayLoseData: true })
      await step('delete all pods with --force', () => remove(service, service.pods(), ' --force --grace-period=0'), {
        mayLoseData: true,
        maxPauseS: 60,
      })
    },
  },
  {
    name: 'scaling',
    async steps(service, step) {
      await service.patch(defaultStrategy)
      await step('rollout restart of 3 with the default strategy', restart(service))
      await step('scale to 10', scale(service, 10))
      await step('rollout restart of 10 with the default strategy', restart(service))
      await step('scale to 1', scale(service, 1))
      await step('rollout restart of 1', restart(service))
      await step('scale to 2', scale(service, 2))
      await step('rollout restart of 2', restart(service))
      await step('scale to 3', scale(service, 3))
      await service.patch({ strategy: { rollingUpdate: { maxSurge: '100%', maxUnavailable: 0 } } })
      await step('rollout restart with a surge of 100%', restart(service))
      await service.patch({ strategy: { type: 'Recreate', rollingUpdate: null } })
      await step('rollout restart with Recreate', restart(service), { mayLoseData: true })
    },
  },
  {
    name: 'evictions',
    async steps(service, step) {
      await step('evict all pods as fast as the disruption budget allows', async () => {
        let refusals = 0
        await Promise.all(
          service.pods().map(({ name, namespace }) =>
            until(`${name} is evicted`, () =>
              service.cluster
                .api('POST', `/api/v1/namespaces/${namespace}/pods/${name}/eviction`, {
                  apiVersion: 'policy/v1',
                  kind: 'Eviction',
                  metadata: { name },
                })
                .catch((error) => {
                  if (error.status === 429) refusals += 1
                }),
            ),
          ),
        )
        assert.ok(refusals > 0, 'the disruption budget refused no eviction')
      })
      await step('the kubelet rotates the tokens', async () => {
        for (const pod of service.pods()) await service.kubelet.issueToken(pod)
        await sleep(6000)
      })
      await step('a rollout with a new secret stalls, and is undone', async () => {
        await service.setSecret(randomUUID())
        await restart(service)()
        await sleep(45_000)
        assert.equal(service.pods().filter((pod) => pod.isReady).length, 3)
        await service.setSecret(service.secret)
        await service.kubectl('rollout undo deployment/orders')
      })
      await service.patch(defaultStrategy)
      const next = randomUUID()
      for (const [title, secret] of [
        ['both secrets', `${service.secret},${next}`],
        ['the new secret', next],
      ])
        await step(`a rollout with ${title}`, async () => {
          await service.setSecret(secret)
          await restart(service)()
        })
    },
  },
  {
    name: 'broken-versions',
    async steps(service, step) {
      await service.patch({ strategy: { rollingUpdate: { maxSurge: '100%' } } })
      await step(
        'a version that crashes, with a surge of 100%, and its rollback',
        brokenRollout(service, 'crashes-after-8', 25_000),
      )
      await step('one of the three pods crashes after that rollback', async () => {
        crash(service.pods()[0])
        await sleep(3000)
      })
      await service.patch(defaultStrategy)
      // The guide warns that this can lose data without minReadySeconds.
      await step(
        'a version that crashes, with the default strategy, and its rollback',
        brokenRollout(service, 'crashes-after-8', 40_000),
        { mayLoseData: true, maxPauseS: 90 },
      )
    },
  },
  {
    name: 'no-close',
    async steps(service, step) {
      await service.patch(defaultStrategy)
      await step('deploy a version that does not close on SIGTERM', () => service.setImage('ignores-sigterm'))
      await step('replace that version with the default strategy', () => service.setImage('2'))
    },
  },
  {
    name: 'archive-stops',
    hasArchive: true,
    async steps(service, step) {
      await service.patch({ minReadySeconds: 0, strategy: { type: 'Recreate', rollingUpdate: null } })
      await step('rollout restart with Recreate', restart(service), { mustReplace: true })
      await step(
        'scale to zero and back',
        async () => {
          const pods = service.pods()
          await scale(service, 0)()
          await until('all pods have exited', () => pods.every((pod) => pod.child === undefined))
          await scale(service, 3)()
        },
        { mustReplace: true },
      )
    },
  },
  {
    name: 'archive-crashes',
    hasArchive: true,
    async steps(service, step) {
      await service.patch(defaultStrategy)
      await step(
        'kill all pods',
        async () => {
          const pods = service.pods()
          for (const pod of pods) crash(pod)
          await remove(service, pods, ' --force --grace-period=0')
        },
        { mustReplace: true, mayLoseData: true, maxPauseS: 60 },
      )
      await step(
        'a version that crashes, with the default strategy, and its rollback',
        brokenRollout(service, 'crashes-after-8', 40_000),
        { mayLoseData: true, maxPauseS: 90 },
      )
      await service.patch({ strategy: { type: 'Recreate', rollingUpdate: null } })
      await step(
        'a version that crashes in all pods, and its rollback',
        async () => {
          await service.setImage('crashes-after-8')
          const countCrashed = () =>
            withImage(service, 'crashes-after-8').filter(({ exits }) => exits.length > 0).length
          await until('all pods have crashed', () => countCrashed() === 3)
          await service.kubectl('rollout undo deployment/orders')
        },
        { mustReplace: true, mayLoseData: true, maxPauseS: 90 },
      )
    },
  },
  {
    name: 'api-server',
    isExclusive: true,
    async steps(service, step) {
      const { cluster } = service
      const outage = (ms) => async () => {
        await cluster.killApiServer()
        await sleep(ms)
        await cluster.startApiServer()
      }
      await step('the API server hangs for 8 s', async () => {
        cluster.signalApiServer('SIGSTOP')
        await sleep(8000)
        cluster.signalApiServer('SIGCONT')
      })
      await step('the API server restarts', outage(0), { maxPauseS: 40 })
      await step('the API server is down for 40 s', outage(40_000), { maxPauseS: 80 })
      await service.patch(defaultStrategy)
      await step(
        'the API server restarts while the leader is terminating',
        async () => {
          await remove(service, [await service.leader()])
          await outage(10_000)()
        },
        { maxPauseS: 60 },
      )
    },
  },
]
