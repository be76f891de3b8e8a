/**
 * A core-level simulation of whole ensemble lifecycles. Processes start and stop at any time, with or without their
 * state, and discover only some of their peers. They bootstrap, join, get rejected and bootstrap again. Unlike the core
 * simulation, this world can contain several ensembles. Its invariants are:
 *
 * - OneAlive: a superseded ensemble never establishes a leader or commits again;
 * - Agreement: within an ensemble, all members apply the same entry at each zxid;
 * - NothingLost: an established leader has every entry that was ever applied in its ensemble.
 */

import { formatZxid, type Zxid, zxidZero } from '../../../../lib/base/zxid.ts'
import type { Peer, PeerOptions } from '../../../../lib/core/peer.ts'
import type { Applied, TreeRequest } from '../../../../lib/core/tree/operation.ts'
import { type SessionId, sessionIdFrom } from '../../../../lib/core/tree/session-id.ts'
import { isEstablished } from '../../../../lib/core/zab/roles.ts'
import { defaultOptions, defaultSlice } from '../core-world.ts'
import { Violation } from '../invariants/invariant.ts'
import { Prng } from '../prng.ts'
import type { VirtualSpec } from '../virtual-member.ts'
import { VirtualWorld } from '../virtual-world.ts'
import { LifetimesMember } from './lifetimes-member.ts'

/** All entries applied in an ensemble. */
interface Ensemble {
  readonly entries: Map<Zxid, string>
  last: Zxid
}

/** The interval at which members dial their unlinked contacts, which change over time. */
const dialMs = 60

export class LifetimesWorld extends VirtualWorld {
  readonly members: readonly LifetimesMember[]
  readonly options: Omit<PeerOptions, 'founders' | 'preferredRole'>
  readonly #ensembles = new Map<string, Ensemble>()
  /** The ensembles in order of their first activity. Only the last may be live. */
  readonly alive: string[] = []
  readonly #terms = new Set<string>()
  #sessions = 0
  /** The sessions whose creation was applied on the requesting member, each with its ensemble. */
  readonly acknowledged: { readonly cluster: string; readonly session: SessionId }[] = []
  readonly #asked = new Map<SessionId, { readonly member: LifetimesMember; readonly incarnation: number }>()

  constructor(seed: number, specs: readonly VirtualSpec[], seats: number, onTrace?: (line: string) => void) {
    const random = new Prng(seed, 'lifetimes')
    const [latencyMs, diskMs] = [random.pick([0.3, 2, 10]), random.pick([0.1, 1, 10])]
    super({ seed, latencyMs, diskMs, spikeChance: 0.01, drift: 0.001, isChoppy: true }, onTrace)
    const { timing, batchBytesMax, chunkBytesMax } = defaultOptions
    const tail = random.chance(0.3) ? { entries: random.between(0, 8), bytes: 1 << 20 } : defaultOptions.tail
    const slice = random.chance(0.5) ? { changes: 1, bytes: 1, pauseMs: 2 } : defaultSlice
    this.options = { timing, tail, batchBytesMax, chunkBytesMax, slice, seats, mark: (name) => this.mark(name) }
    this.members = specs.map((spec) => new LifetimesMember(this, spec))
    this.#dial()
  }

  #dial(): void {
    this.network.dialAll()
    this.after(dialMs, () => this.#dial())
  }

  // Invariants

  nextSession(member: LifetimesMember): TreeRequest {
    this.#sessions += 1
    const session = sessionIdFrom(BigInt(this.#sessions))
    this.#asked.set(session, { member, incarnation: member.incarnation })
    return { type: 'createSession', session, passwordHash: new Uint8Array([1]), timeoutMs: 3_600_000 }
  }

  onStepped(member: LifetimesMember, peer: Peer): void {
    const { zab } = peer
    if (!isEstablished(zab.role)) return
    const { cluster } = zab.membershipState
    // A partitioned leader keeps its role for a while but commits nothing.
    const term = `${member.id} ${zab.role.epoch}`
    if (this.#terms.has(term)) return
    this.#terms.add(term)
    this.#noteAlive(member, cluster, 'establishes a leader')
    const { last } = this.#ensemble(cluster)
    if (zab.log.last < last)
      throw new Violation(
        'NothingLost',
        `${member.name} leads ${cluster} with ${formatZxid(zab.log.last)}, ${formatZxid(last)} was applied in it`,
      )
  }

  onApplied(member: LifetimesMember, { stamp: { zxid }, request }: Applied): void {
    const { cluster } = member
    const ensemble = this.#ensemble(cluster)
    const text = JSON.stringify(request, (_key, value: unknown) => (typeof value === 'bigint' ? `${value}` : value))
    const known = ensemble.entries.get(zxid)
    if (known !== undefined && known !== text)
      throw new Violation('Agreement', `${formatZxid(zxid)} of ${cluster} is ${known} and ${text}`)
    if (known === undefined) {
      this.#noteAlive(member, cluster, 'commits')
      ensemble.entries.set(zxid, text)
      if (zxid > ensemble.last) ensemble.last = zxid
    }
    if (request.type !== 'createSession') return
    const asked = this.#asked.get(request.session)
    if (asked === undefined || asked.member !== member || asked.incarnation !== member.incarnation) return
    this.#asked.delete(request.session)
    this.acknowledged.push({ cluster, session: request.session })
  }

  #noteAlive(member: LifetimesMember, cluster: string, what: string): void {
    if (this.alive.at(-1) === cluster) return
    if (this.alive.includes(cluster))
      throw new Violation(
        'OneAlive',
        `${member.name} ${what} in ${cluster}, though ${this.alive.at(-1)} was alive since`,
      )
    this.alive.push(cluster)
  }

  #ensemble(cluster: string): Ensemble {
    let ensemble = this.#ensembles.get(cluster)
    if (ensemble === undefined) {
      ensemble = { entries: new Map(), last: zxidZero }
      this.#ensembles.set(cluster, ensemble)
    }
    return ensemble
  }

  // Reports

  describe(): string {
    const lines = this.members.map((member) => {
      const { peer, refusal, name, id } = member
      if (peer === undefined) return `${name}: down ${refusal ?? ''}`
      const { zab, status } = peer
      const { noLeader } = peer.explain()
      const voters = zab.configurations.active.map((one) => one.voters.map((voter) => voter.id).join(' '))
      return `${name} ${id}: ${zab.role.name} ${zab.membershipState.presence} ${zab.membershipState.cluster} last ${formatZxid(zab.log.last)} ${noLeader ?? 'serving'} lost ${status.majorityLost} founders [${zab.options.founders.join()}] voters [${voters.join(' | ')}] ${status.reason}`
    })
    return lines.join('\n')
  }
}
