/**
 * Ensemble bootstrap (design D8). A process without an ensemble joins the ensemble of any connected member. If there is
 * no such ensemble and the process is a *founder* (its address is in its own static peer list), it creates an ensemble
 * together with all other founders. A process is *blank* if it has no ensemble data. The protocol has three steps, and
 * a crash at any point neither blocks bootstrap nor creates two ensembles:
 *
 * 1. Query: the founders exchange presence messages. All founders must be connected, be blank and have the same peer
 *    list.
 * 2. Prepare: the founder with the lowest address picks the cluster id and the members. Each founder persists this
 *    proposal and replies.
 * 3. Commit (the `found` message): once all founders have prepared, the ensemble exists, and any founder that knows
 *    this may notify the others.
 *
 * A prepared founder neither votes nor acknowledges proposals. Preparing therefore also suspends any earlier ensemble
 * that has neither a log nor a leader, so the members of such an ensemble count as blank. A rejected `prepare` aborts
 * the attempt, and each founder that learns of the abort returns to its prior state.
 *
 * When restoring from a snapshot (restoring.ts), the founder that has the snapshot (the lowest address, if there are
 * several) bootstraps alone, once all founders are connected and blank. The other founders never prepare: they join,
 * synchronize and are then promoted to voters. This ensures that every quorum has the restored data.
 */

import { assert } from '../../../base/errors.ts'
import { epochAt, epochMax, epochOf, epochOriginMs, zxidZero } from '../../../base/zxid.ts'
import { initialFeatureLevel } from '../../features.ts'
import { areSameFounders, defaultSeats, type MemberId, type MemberRecord } from '../configuration.ts'
import { ConfigurationHistory } from '../configuration-history.ts'
import { isElectable } from '../election.ts'
import { type Epochs, foundedConfigurations, type MembershipState } from '../membership-state.ts'
import type { MessageOf, Preparation } from '../message.ts'
import type { PersistPurpose } from '../output.ts'
import { becomeLooking, becomeOutside } from '../role-changes.ts'
import type { BootstrapAttempt, Outside, Role } from '../roles.ts'
import type { BootstrapSnapshot, RestoredSnapshot } from '../state-machine.ts'
import { AckWatermarks } from '../watermarks.ts'
import type { Link, Zab } from '../zab.ts'
import { hasExpectedFounders, rankEnsembles } from './other-ensembles.ts'
import { becomeBlank, isFounder, isWithoutQuorum, join, remember, resetElectionState } from './presence.ts'
import { conflictsWithRestore, isSameSnapshot, restoredOf } from './restoring.ts'

/**
 * Returns the ensemble's bootstrap time in milliseconds. This is the wall-clock time or the timestamp derived from the
 * initial epoch number, whichever is later. Because epoch numbers only increase, a replacement ensemble gets a later
 * bootstrap time than its predecessor even if the system clocks were set back.
 */
function sinceOf({ epoch, wallMs }: Preparation): number {
  return Math.max(wallMs, epochOriginMs + epoch * 1000)
}

/** Joins an existing ensemble, or advances the bootstrap of a new ensemble. */
export function progressOutside(zab: Zab, outside: Outside): void {
  if (outside.isRestoring) return
  if (joinExistingEnsemble(zab)) return
  if (outside.attempt !== undefined) concludeAttempt(zab, outside, outside.attempt)
  else if (isFounder(zab)) query(zab)
}

/**
 * Joins the ensemble of a connected member. Returns true if such an ensemble exists, in which case this process must
 * not bootstrap a new ensemble.
 */
function joinExistingEnsemble(zab: Zab): boolean {
  const { preparation } = zab.membershipState
  for (const presence of rankEnsembles(zab)) {
    // Join only the ensemble that is recorded in the bootstrap lease. A peer address read from the lease may be stale,
    // and may now belong to a member of another ensemble that uses the same secret.
    if (zab.lease !== undefined && presence.cluster !== zab.lease.joinable) continue
    const mayBeStray = presence.state === 'member' && !hasExpectedFounders(zab, presence)
    if (mayBeStray && zab.awaitsPeers === 'toJoin') return true
    if (conflictsWithRestore(zab, presence)) return true
    if (preparation?.cluster === presence.cluster) {
      // This member agreed to bootstrap an ensemble, and the peer reports that this ensemble now exists. That is
      // possible only if all founding members agreed, so complete the bootstrap here too.
      bootstrap(zab, preparation)
      return true
    }
    // A founding member does not join an ensemble that has permanently lost its quorum, because it could then no longer
    // help to bootstrap a replacement.
    if (presence.state === 'member' && !(isFounder(zab) && isWithoutQuorum(zab, presence.cluster))) {
      join(zab, presence)
      return true
    }
  }
  return false
}

/**
 * Restarts the bootstrap if a founder lost its state right after the previous bootstrap and left the new ensemble
 * without a quorum. This is safe only while this member's log is still empty.
 */
export function progressFounded(zab: Zab): void {
  if (zab.membershipState.presence !== 'founded' || zab.log.last > zxidZero || !zab.isDrained || isElectable(zab))
    return
  // Do not restart the bootstrap if this process's peer list has changed since the previous bootstrap. The founding
  // members on the old list may still be running the ensemble without this process.
  if (zab.membershipState.founders.join() !== zab.options.founders.join()) return
  for (const address of zab.membershipState.founders) {
    const presence = address === zab.self.address ? undefined : linkTo(zab, address)?.presence
    if (presence === undefined || presence.cluster === zab.membershipState.cluster) continue
    query(zab)
    return
  }
}

/**
 * Bootstrap step 1: checks that all founders are connected, have no ensemble data and have the same peer list. If so,
 * the founder with the lowest address starts step 2.
 */
function query(zab: Zab): void {
  if (zab.awaitsHolders) return
  const members: MemberRecord[] = []
  const restoring: (readonly [address: string, snapshot: string])[] = []
  let areOthersBlank = true
  let epoch = Math.max(zab.epochs.accepted, epochAt(zab.wallMs))
  let features = initialFeatureLevel(zab)
  for (const address of zab.membershipState.founders) {
    const link = address === zab.self.address ? undefined : linkTo(zab, address)
    const restores = address === zab.self.address ? zab.restoration?.id : link?.presence?.restores
    if (restores !== undefined) restoring.push([address, restores])
    if (address === zab.self.address) members.push(zab.self)
    if (link?.presence === undefined || !isBlank(link.presence)) continue
    if (!isSameList(zab, link)) return
    members.push(link.peer)
    areOthersBlank &&= link.presence.state === 'blank'
    epoch = Math.max(epoch, link.presence.acceptedEpoch)
    features = Math.min(features, link.presence.features)
  }
  if (members.length < zab.membershipState.founders.length || hasNamesakes(members)) return
  const [restorer] = restoring
  if (restorer !== undefined) {
    if (isSameSnapshot(zab, restoring) && restorer[0] === zab.self.address && areOthersBlank)
      bootstrapFromSnapshot(zab, epoch, features)
  } else if (zab.membershipState.founders[0] === zab.self.address)
    prepareAll(zab, members, Math.min(epoch, epochMax - 1), features)
}

/**
 * Whether two members have the same name. Names must be unique, because a member that restarts without its state is
 * identified by name when it rejoins.
 */
function hasNamesakes(members: readonly MemberRecord[]): boolean {
  return new Set(members.map(({ name }) => name)).size < members.length
}

/**
 * Bootstraps an ensemble from a snapshot, with this member as the only voter. Called once all founding members are
 * connected and have no ensemble data. The ensemble is announced only after the snapshot is durable: if this member
 * crashed before then, a process that had already joined would wait forever for an ensemble that no longer exists.
 */
function bootstrapFromSnapshot(zab: Zab, epoch: number, features: number): void {
  const { restoration, role } = zab
  if (restoration === undefined || role.name !== 'outside' || zab.membershipState.presence !== 'blank') return
  const above = Math.min(Math.max(epoch, epochOf(restoration.zxid)), epochMax - 1)
  const preparation = preparationOf(zab, [zab.self], above, features)
  installSnapshot(zab, role, { ...preparation, cluster: [preparation.cluster, restoration.id].join('-') }, restoration)
}

/**
 * Bootstraps a new ensemble with this process as the only voter. The process must already have recorded the ensemble in
 * the bootstrap lease, the external record that identifies the current ensemble.
 */
export function bootstrapAlone(
  zab: Zab,
  cluster: string,
  epoch: number,
  snapshot: BootstrapSnapshot | undefined,
): void {
  assert(zab.configurations.isEmpty, 'a member that already has a configuration must not bootstrap another ensemble')
  becomeBlank(zab)
  const founded = { ...preparationOf(zab, [zab.self], epoch, initialFeatureLevel(zab)), cluster }
  if (snapshot === undefined) bootstrap(zab, founded)
  else installSnapshot(zab, zab.role as Outside, founded, snapshot)
}

function installSnapshot(zab: Zab, role: Outside, founded: Preparation, restoration: BootstrapSnapshot): void {
  const change = bootstrapChangeOf(zab, founded)
  const snapshot = restoredOf(zab, change.membershipState, restoration)
  role.isRestoring = true
  const install = { ...snapshot.head, state: snapshot.state.freeze() }
  zab.persist({ ...change, install }, { kind: 'restore', founded, snapshot })
}

export function onRestorationPersisted(zab: Zab, purpose: Extract<PersistPurpose, { kind: 'restore' }>): void {
  zab.cover('founding.restored')
  zab.restoration = undefined
  bootstrap(zab, purpose.founded, purpose.snapshot)
}

function linkTo(zab: Zab, address: string): Link | undefined {
  for (const link of zab.links.values()) {
    if (link.peer.address === address) return link
  }
  return undefined
}

function isBlank(presence: MessageOf<'presence'>): boolean {
  return presence.state !== 'member' && presence.state !== 'joining'
}

function isSameList(zab: Zab, link: Link): boolean {
  const theirs = link.presence?.founders ?? []
  const { founders } = zab.membershipState
  if (areSameFounders(founders, theirs)) return true
  const isChanged = !areSameFounders(founders, zab.options.founders)
  const hint = isChanged
    ? `${zab.self.address} began bootstrapping the ensemble with this peer list and was then restarted with a different list: restart it with the original list, or empty its store`
    : theirs.length === 0
      ? `${link.peer.address} has a damaged store or was started without peers: repair it as its own error says, and start this process again`
      : 'start every founder with the same peers'
  const reason = `${zab.self.address} lists [${founders.join(', ')}], ${link.peer.address} lists [${theirs.join(', ')}]: ${hint}`
  zab.outputs.push({ type: 'refused', code: 'COORD_FOUNDERS_DIFFER', reason })
  return false
}

/**
 * Bootstrap step 2, on the coordinating founder: persists the proposed ensemble and sends it to the other founders in a
 * `prepare` message.
 */
function prepareAll(zab: Zab, members: readonly MemberRecord[], epoch: number, features: number): void {
  const preparation = preparationOf(zab, members, epoch, features)
  becomeOutside(zab, { ...preparation, prepared: new Set() })
  persistPreparation(zab, preparation)
  for (const { id } of members) {
    if (id !== zab.id) zab.send(id, { type: 'prepare', ...preparation })
  }
}

function preparationOf(zab: Zab, members: readonly MemberRecord[], epoch: number, features: number): Preparation {
  // Build the cluster id with `join`, which produces a flat string. A template literal would produce a V8 rope, which
  // is slower to compare, and the id is compared in every step.
  const cluster = [zab.id.slice(0, 16), zab.wallMs.toString(36), zab.nextAttempt()].join('-')
  const seats = zab.options.seats ?? defaultSeats
  return {
    cluster,
    epoch,
    wallMs: zab.wallMs,
    members,
    seats,
    features,
  }
}

function persistPreparation(zab: Zab, preparation: Preparation): void {
  for (const link of zab.links.values()) resetElectionState(link)
  const { cluster } = preparation
  const since = sinceOf(preparation)
  zab.membershipState = { ...zab.membershipState, presence: 'prepared', cluster, since, preparation }
  zab.persist({ membershipState: zab.membershipState }, { kind: 'prepare', cluster })
}

/**
 * Handles a `prepare` request from the member that coordinates the bootstrap. Only a founding member without ensemble
 * data accepts the request. On accepting, the member abandons any election in progress, because a prospective leader
 * and the coordinator could otherwise deadlock, each waiting for the other.
 */
export function onPrepare(zab: Zab, role: Role, from: Link, message: MessageOf<'prepare'>): void {
  const { type: _, ...preparation } = message
  const { cluster, members } = preparation
  const reason = rejectionReason(zab, role, members)
  if (reason !== undefined) {
    zab.cover('founding.refused')
    zab.send(from.peer.id, { type: 'refusePrepare', cluster, reason })
    return
  }
  if (role.name !== 'outside') zab.cover('founding.frozen')
  if (role.name !== 'outside' || role.attempt !== undefined) becomeOutside(zab)
  persistPreparation(zab, preparation)
}

function rejectionReason(zab: Zab, role: Role, members: readonly MemberRecord[]): string | undefined {
  if (zab.membershipState.presence === 'member') return 'belongs to an ensemble'
  if (role.name === 'outside' && role.isRestoring) return 'is restoring a snapshot'
  if (zab.awaitsHolders) return 'is waiting for the clients of a previous ensemble'
  if (!members.some(({ id }) => id === zab.id)) return 'is not in the list of members'
  return undefined
}

/** Sends `prepared` to the other founders, now that the proposed ensemble is durable in this member's store. */
export function onPreparationPersisted(zab: Zab, cluster: string): void {
  const { role } = zab
  if (zab.membershipState.preparation?.cluster !== cluster || role.name !== 'outside') return
  if (role.attempt?.cluster === cluster) {
    role.attempt.prepared.add(zab.id)
    return
  }
  for (const { id } of zab.membershipState.preparation.members) {
    if (zab.links.has(id)) zab.send(id, { type: 'prepared', cluster })
  }
}

export function onPrepared(_zab: Zab, role: Role, from: Link, message: MessageOf<'prepared'>): void {
  if (role.name === 'outside' && role.attempt?.cluster === message.cluster) role.attempt.prepared.add(from.peer.id)
}

export function onRefusePrepare(zab: Zab, role: Role, _from: Link, message: MessageOf<'refusePrepare'>): void {
  if (role.name === 'outside' && role.attempt?.cluster === message.cluster) abandon(zab, role, role.attempt)
}

export function onAbandonPrepare(zab: Zab, _role: Role, _from: Link, message: MessageOf<'abandonPrepare'>): void {
  if (zab.membershipState.preparation?.cluster === message.cluster) thaw(zab)
}

/** Aborts a bootstrap attempt and notifies the other founders. */
function abandon(zab: Zab, outside: Outside, attempt: BootstrapAttempt): void {
  zab.cover('founding.abandoned')
  outside.attempt = undefined
  for (const { id } of attempt.members) {
    if (zab.links.has(id)) zab.send(id, { type: 'abandonPrepare', cluster: attempt.cluster })
  }
  thaw(zab)
}

/**
 * Rolls back this member's `prepare` step after a bootstrap attempt was aborted. The member returns to the ensemble
 * that it belonged to before the attempt, if any.
 */
function thaw(zab: Zab): void {
  const { founded } = zab.membershipState
  if (founded === undefined) {
    remember(zab, { presence: 'blank', cluster: '', since: 0, preparation: undefined, founders: zab.options.founders })
    return
  }
  remember(zab, { presence: 'founded', cluster: founded.cluster, since: sinceOf(founded), preparation: undefined })
  becomeLooking(zab, 'another bootstrap attempt was aborted')
}

/**
 * Bootstrap step 3, on the coordinator: completes the bootstrap once all founders have prepared, or aborts the attempt
 * if a founder disconnects.
 */
function concludeAttempt(zab: Zab, outside: Outside, attempt: BootstrapAttempt): void {
  const isThere = (id: MemberId): boolean => id === zab.id || zab.links.has(id)
  if (!attempt.members.every(({ id }) => isThere(id))) {
    abandon(zab, outside, attempt)
    return
  }
  if (!attempt.members.every(({ id }) => attempt.prepared.has(id))) return
  for (const { id } of attempt.members) {
    if (id !== zab.id) zab.send(id, { type: 'found', cluster: attempt.cluster })
  }
  bootstrap(zab, attempt)
}

export function onBootstrap(zab: Zab, role: Role, _from: Link, message: MessageOf<'found'>): void {
  const { preparation } = zab.membershipState
  if (role.name === 'outside' && preparation?.cluster === message.cluster) bootstrap(zab, preparation)
}

function bootstrap(zab: Zab, founded: Preparation, snapshot?: RestoredSnapshot): void {
  const { membershipState, epochs } = bootstrapChangeOf(zab, founded)
  zab.epochs = epochs
  zab.membershipState = membershipState
  zab.persist({ membershipState, epochs }, { kind: 'remember' })
  zab.configurations = new ConfigurationHistory(snapshot?.head.configurations ?? foundedConfigurations(membershipState))
  // Discard any acks recorded in an abandoned ensemble. The member ids may be the same, but those acks do not refer to
  // the new log.
  zab.watermarks = new AckWatermarks()
  if (snapshot !== undefined) {
    const { head, state } = snapshot
    state.enforce()
    zab.log.reset(head.zxid)
    zab.committed = head.zxid
  }
  becomeLooking(zab, 'the ensemble was just bootstrapped')
}

function bootstrapChangeOf(
  zab: Zab,
  { cluster, epoch, wallMs, members, seats, features }: Preparation,
): { readonly membershipState: MembershipState; readonly epochs: Epochs } {
  const founded: Preparation = { cluster, epoch, wallMs, members, seats, features }
  const since = sinceOf(founded)
  // The new ensemble's epochs must not be lower than any epoch that a founding member has accepted. The current epoch
  // is reset, because the old value belongs to an earlier ensemble.
  const accepted = Math.max(zab.epochs.accepted, epoch)
  return {
    membershipState: { ...zab.membershipState, presence: 'founded', cluster, since, preparation: undefined, founded },
    epochs: { accepted, acceptedFrom: undefined, current: 0 },
  }
}
