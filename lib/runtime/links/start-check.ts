/**
 * Keeps a starting member from serving beside another ensemble, and from joining the wrong one. The core waits while
 * this check tries the addresses in `peers`. It applies to four kinds of member:
 *
 * - `alone`: the only member of its ensemble, which needs no peer to serve. It fails if any address leads to another
 *   ensemble.
 * - `newList`: one of several members, with a list that its ensemble has not adopted. It fails only if most addresses
 *   lead to one other ensemble, so that a single misconfigured process cannot stop a rolling restart.
 * - `soleVoter`: the only voter among several members. It gives them the chance to reveal that its store is an old copy
 *   (core/zab/outdated-store.ts).
 * - `blank`: a process without data, which then chooses among the ensembles that it has found.
 *
 * Any other member with a wrong store finds no quorum. The check never changes a store.
 */
import { otherEnsembleRemedy, otherEnsembleText } from '../../base/ensemble-text.ts'
import type { Peer } from '../../core/peer.ts'
import { contactsOf } from '../../core/zab/membership/contacts.ts'
import { otherEnsemblesOf, proposesFounders } from '../../core/zab/membership/other-ensembles.ts'
import { isSoleVoter } from '../../core/zab/quorum.ts'
import type { Link, Zab } from '../../core/zab/zab.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import type { PeerLinks } from './peer-links.ts'

interface StartCheckContext {
  readonly clock: Clock
  readonly links: Pick<PeerLinks, 'memberReachedAt' | 'failureOf'>
  /** Returns the addresses from `peers`, or undefined until discovery has completed its first lookup. */
  addresses(): readonly string[] | undefined
  passed(): void
  failed(reason: string): void
}

type Kind = 'alone' | 'newList' | 'soleVoter' | 'blank'

/** The wait of one second is counted in polls, so that a blocked event loop does not use it up. */
const polling = { intervalMs: 50, count: 20 } as const

export class StartCheck {
  readonly #zab: Zab
  readonly #context: StartCheckContext
  /** Undefined once the check has ended. */
  #kind: Kind | undefined
  #isAloneSinceStart: boolean
  #polls = 0
  #timer: Timer | undefined

  /** `isReopened` is set if this process has served before, and has only replaced its core. */
  constructor(peer: Peer, isReopened: boolean, context: StartCheckContext) {
    const { zab } = peer
    const kind = kindOf(zab)
    this.#zab = zab
    this.#context = context
    this.#isAloneSinceStart = kind === 'alone'
    const listed = context.addresses()
    const hasPeers = listed === undefined || this.#withMembers(listed).some((address) => address !== zab.self.address)
    if (kind === undefined || !hasPeers || (isReopened && kind !== 'blank')) return
    this.#kind = kind
    peer.awaitPeers(kind === 'blank' ? 'toJoin' : 'toServe')
    this.#pollLater()
  }

  /** Call this method whenever a peer has announced its ensemble or its role, or the members have changed. */
  update(): void {
    if (this.#zab.isOver) return
    this.#rejectOldCopy()
    if (this.#kind !== undefined) this.#checkPeers(this.#kind)
  }

  close(): void {
    this.#kind = undefined
    this.#timer?.cancel()
  }

  /** Adds the addresses of the other members, if this member can serve without them. */
  #withMembers(listed: readonly string[]): readonly string[] {
    const zab = this.#zab
    return isSoleVoter(zab.configurations.active, zab.id) ? [...new Set([...listed, ...contactsOf(zab)])] : listed
  }

  #pollLater(): void {
    this.#timer = this.#context.clock.setTimer(polling.intervalMs, () => {
      this.#polls += 1
      this.#pollLater()
      this.update()
    })
  }

  #checkPeers(kind: Kind): void {
    const zab = this.#zab
    const { links } = this.#context
    // A sole voter does not depend on discovery to find the other members.
    const listed = this.#context.addresses() ?? (kind === 'soleVoter' ? [] : undefined)
    if (listed === undefined) return
    const peers = this.#withMembers(listed)
      .filter((address) => address !== zab.self.address && links.memberReachedAt(address) !== 'self')
      .map((address) => ({ address, link: this.#linkAt(address) }))
    const other = otherEnsemblesOf(
      zab,
      peers.flatMap(({ address, link }) => (link !== undefined && listed.includes(address) ? link : [])),
    ).find(({ addresses }) => kind === 'alone' || addresses.length * 2 > listed.length)
    if (other !== undefined && (kind === 'alone' || kind === 'newList')) {
      const { cluster } = zab.membershipState
      this.#fail(`this member cannot start, because ${otherEnsembleText(cluster, other)}. ${otherEnsembleRemedy}`)
      return
    }
    const silent = peers.filter(({ link }) => link === undefined || !hasAnswered(zab, link))
    const areTried = silent.every(({ address, link }) => link === undefined && links.failureOf(address) !== undefined)
    const hasWaited = this.#polls >= polling.count
    // A member that can serve alone also waits for peers that are slow, or that are starting at the same time.
    const isDone = kind === 'alone' ? silent.length === 0 || (areTried && hasWaited) : areTried || hasWaited
    if (!isDone) return
    this.close()
    this.#context.passed()
  }

  /**
   * Detects a copy of a store from before its ensemble grew, even if the others no longer have a watermark for it. It
   * has the same cluster id and can lead alone, in a higher epoch.
   */
  #rejectOldCopy(): void {
    const zab = this.#zab
    this.#isAloneSinceStart &&= isAlone(zab)
    if (!this.#isAloneSinceStart) return
    const served = zab
      .ensembleLinks()
      .find(({ notification }) => notification && notification.epoch > 0 && notification.leader?.id !== zab.id)
    if (served === undefined) return
    this.#fail(
      `this member's store is from a time when it ran alone, but ${served.peer.address} serves a later state of the ensemble ${zab.membershipState.cluster}: move this member's data directory aside, and start it with the same peers as the others`,
    )
  }

  #fail(reason: string): void {
    this.#isAloneSinceStart = false
    this.close()
    this.#context.failed(reason)
  }

  #linkAt(address: string): Link | undefined {
    const id = this.#context.links.memberReachedAt(address)
    return [...this.#zab.links.values()].find(({ peer }) => peer.id === id || peer.address === address)
  }
}

function kindOf(zab: Zab): Kind | undefined {
  // A bootstrap lease names the ensemble to join.
  if (zab.lease !== undefined) return undefined
  if (zab.membershipState.presence === 'blank') return 'blank'
  if (isAlone(zab)) return 'alone'
  if (zab.options.founders.length > 0 && proposesFounders(zab)) return 'newList'
  return isSoleVoter(zab.configurations.active, zab.id) ? 'soleVoter' : undefined
}

function isAlone({ membershipState, isVoter, configurations }: Zab): boolean {
  return membershipState.presence === 'member' && isVoter && configurations.members().length === 1
}

/** A member of the same ensemble must also have announced its role, which reveals an old copy of a store. */
function hasAnswered(zab: Zab, link: Link): boolean {
  if (link.presence === undefined) return false
  return link.presence.state !== 'member' || !zab.isSameEnsemble(link) || link.notification !== undefined
}
