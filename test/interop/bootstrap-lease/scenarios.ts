/** The deploys and faults of the acceptance tests. Each scenario begins with an empty lease and no replicas. */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Replica, ReplicaFleet } from './fleet.ts'
import { replaceAfterMs } from './settings.ts'

type Change = () => Promise<readonly Replica[]>

/** Starts new replicas, waits until they are ready, and then stops all old replicas at once. */
const surge =
  (fleet: ReplicaFleet, count: number): Change =>
  async () => {
    const next = await fleet.start(count)
    await fleet.until('the new replicas are ready', () => next.every(({ view }) => view?.isServing))
    await fleet.stop(fleet.replicas, 'SIGTERM')
    return next
  }

const scaleUp =
  (fleet: ReplicaFleet, count: number): Change =>
  async () => [...fleet.replicas, ...(await fleet.start(count - fleet.replicas.length))]

const scaleDown =
  (fleet: ReplicaFleet, count: number, signal: 'SIGTERM' | 'SIGKILL'): Change =>
  async () => {
    await fleet.stop(fleet.replicas.slice(count), signal)
    return fleet.replicas.slice(0, count)
  }

/** Stops all replicas at once, and then starts `count` new replicas. */
const recreate =
  (fleet: ReplicaFleet, count: number, signal: 'SIGTERM' | 'SIGKILL'): Change =>
  async () => {
    // If a remote client held a lock, the last member could not mark the lease as closed.
    if (signal === 'SIGTERM') await fleet.stopClient()
    await fleet.stop(fleet.replicas, signal)
    return fleet.start(count)
  }

export async function surgeDeploys(fleet: ReplicaFleet, count: number): Promise<void> {
  await fleet.stage('three replicas start at once', ['first'], scaleUp(fleet, 3))
  for (let deploy = 1; deploy <= count; deploy += 1)
    await fleet.stage(`surge deploy ${deploy}`, ['same'], surge(fleet, 3))
}

export async function deploysAndCrashes(fleet: ReplicaFleet): Promise<void> {
  await surgeDeploys(fleet, 1)
  await fleet.stage('scale down to one', ['same'], scaleDown(fleet, 1, 'SIGTERM'))
  await fleet.stage('surge deploy of one', ['same'], surge(fleet, 1))
  await fleet.stage('scale up to five', ['same'], scaleUp(fleet, 5))
  await fleet.stage('three of five are killed', ['lost, kept'], scaleDown(fleet, 2, 'SIGKILL'))
  await fleet.stage('scale down to one again', ['same'], scaleDown(fleet, 1, 'SIGTERM'))
  await fleet.stage('scale to zero and up again', ['closed, empty'], recreate(fleet, 3, 'SIGTERM'))
  // Replicas that stop simultaneously may exit before any of them has become the last member.
  await fleet.stage('all stop at once', ['closed, empty', 'lost, empty'], recreate(fleet, 2, 'SIGTERM'))
  await fleet.stage('all are killed', ['lost, empty'], recreate(fleet, 1, 'SIGKILL'))
}

export async function outagesAndPartitions(fleet: ReplicaFleet): Promise<void> {
  await surgeDeploys(fleet, 0)
  await fleet.stage('a long outage of the store', ['same'], async () => {
    fleet.setAccess(fleet.replicas, { isCut: true })
    await sleep(1.25 * replaceAfterMs)
    fleet.setAccess(fleet.replicas, {})
    return fleet.replicas
  })
  await fleet.stage('the store is slow, and a replica has the wrong secret', ['same'], async () => {
    fleet.setAccess(fleet.replicas, { delayMs: replaceAfterMs / 15 })
    const misconfigured = await fleet.start(1, randomUUID())
    await sleep(1.75 * replaceAfterMs)
    await fleet.stop(misconfigured, 'SIGKILL')
    fleet.setAccess(fleet.replicas, {})
    return fleet.replicas
  })
  await fleet.stage('only a new replica can access the store', ['same'], async () => {
    fleet.setAccess(fleet.replicas, { isCut: true })
    await sleep(0.5 * replaceAfterMs)
    const next = await fleet.start(1)
    await sleep(1.5 * replaceAfterMs)
    fleet.setAccess(fleet.replicas, {})
    return [...fleet.replicas, ...next]
  })
  await fleet.stage('all stall, are replaced, and resume', ['lost, empty'], async () => {
    for (const { process } of fleet.replicas) process.kill('SIGSTOP')
    const next = await fleet.start(1)
    await fleet.untilSettled(next)
    for (const { process } of fleet.replicas) process.kill('SIGCONT')
    return [...fleet.replicas, ...next]
  })
  // A different secret simulates a partition: the old replicas keep running, but cannot reach the new replicas.
  await fleet.stage('all are partitioned, and are replaced', ['lost, empty'], async () => {
    fleet.setAccess(fleet.replicas, { isCut: true })
    fleet.secret = randomUUID()
    const next = await fleet.start(3)
    await fleet.untilSettled(next)
    await fleet.stop(fleet.replicas, 'SIGKILL')
    return next
  })
  await fleet.stage('all are cut off, and the lease is deleted', ['first'], async () => {
    const old = fleet.replicas
    fleet.setAccess(old, { isCut: true })
    await fleet.options.deleteLease()
    const next = await fleet.start(1)
    await fleet.untilSettled(next)
    await fleet.stop(old, 'SIGKILL')
    return next
  })
}
