/** The invariants of replicas with a bootstrap lease. Violations are collected, because callbacks detect them. */
import { decodeRecord } from '../../../lib/core/lease/record.ts'
import type { Lock } from '../../../lib/recipes/index.ts'
import type { Replica } from '../../support/replicas.ts'

export class Invariants {
  readonly violations: string[] = []
  /** The number of times that a replica has acquired the lock. */
  acquisitions = 0
  #holders: readonly { readonly replica: Replica; readonly lock: Lock }[] = []
  #token = 0n
  /** The cluster ids of all ensembles, in the order in which they were first recorded. */
  readonly #clusters: string[] = []
  /** The position in `#clusters` of the latest ensemble that has served. */
  #serving = 0
  readonly #recordedEpochs = new Set<string>()
  #recordedEpoch = 0

  get ensembles(): number {
    return this.#clusters.length
  }

  require(condition: boolean, violation: string): void {
    if (!condition) this.violations.push(violation)
  }

  /** Checks that the lock has at most one holder, and that fencing tokens only grow. */
  onAcquired(replica: Replica, lock: Lock): void {
    if (!lock.held) return
    this.acquisitions += 1
    this.#holders = this.#holders.filter((holder) => holder.replica.machine.isUp && holder.lock.held)
    for (const other of this.#holders) this.violations.push(`${other.replica.name} and ${replica.name} hold the lock`)
    this.#holders = [...this.#holders, { replica, lock }]
    this.require(lock.token > this.#token, `${replica.name} got the token ${lock.token} after ${this.#token}`)
    this.#token = lock.token
  }

  /** Checks that the recorded epoch never decreases. */
  onWrite(text: string): void {
    const record = decodeRecord(text)
    this.require(record !== undefined, `a replica wrote the invalid record ${text}`)
    if (record === undefined || record.cluster === '') return
    const { cluster, epoch } = record
    if (!this.#clusters.includes(cluster)) this.#clusters.push(cluster)
    this.require(epoch >= this.#recordedEpoch, `the recorded epoch fell from ${this.#recordedEpoch} to ${epoch}`)
    this.#recordedEpoch = epoch
    this.#recordedEpochs.add(`${cluster} ${epoch}`)
  }

  /** Checks that a leader serves only in a recorded epoch, and never after a later ensemble has served. */
  onLeading({ name, coord }: Replica): void {
    const { clusterId, epoch } = coord.member
    this.require(this.#recordedEpochs.has(`${clusterId} ${epoch}`), `${name} serves in the unrecorded epoch ${epoch}`)
    const position = this.#clusters.indexOf(clusterId)
    this.require(position >= this.#serving, `${name} serves in a replaced ensemble`)
    this.#serving = Math.max(this.#serving, position)
  }
}

/** The time within which a service of this size must have a healthy voter set. Two replicas wait longest for a third. */
export const healingMsFor = (replicas: number): number => (replicas > 2 ? 15_000 : 65_000)

/** Returns what is wrong with the voter set, or undefined if only running replicas vote, and enough of them. */
export function describeVoterFault(running: readonly Replica[]): string | undefined {
  const leader = running.find(({ coord }) => coord.member.role === 'leader')
  if (leader === undefined) return 'there is no leader'
  const voters = leader.coord.member.members.filter(({ voter }) => voter).map(({ name }) => name)
  const sizes = [[], [1], [1, 2], [3], [3]][running.length] ?? [5]
  const isHealthy = sizes.includes(voters.length) && voters.every((voter) => running.some(({ name }) => name === voter))
  return isHealthy ? undefined : `the voters of ${running.map(({ name }) => name).join(' ')} are ${voters.join(' ')}`
}
