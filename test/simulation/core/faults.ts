/**
 * Injects the faults of a schedule: crashes, restarts, link resets, one- and two-way partitions, stalls, disk faults
 * and clock jumps. A member may only lose its state while the others form a quorum, but all durable members may crash
 * at once. A fault that is not allowed or not possible at its scheduled time is skipped.
 */

import { zxidZero } from '../../../lib/base/zxid.ts'
import type { Configuration, MemberId } from '../../../lib/core/zab/configuration.ts'
import { type Credentials, compareCredentials } from '../../../lib/core/zab/credentials.ts'
import type { MembershipOutcome, MembershipRequest } from '../../../lib/core/zab/membership/membership-request.ts'
import { configurationsIn, foundingConfiguration } from './configurations.ts'
import type { CoreWorld } from './core-world.ts'
import { isTrueQuorum } from './invariants/quorum.ts'
import type { SimMember } from './sim-member.ts'

/** A member's name, or its role at the time of the fault. */
export type Target = string

export type FaultEvent = { readonly at: number } & (
  | {
      readonly type: 'crash'
      readonly member: Target
      readonly downMs: number
      /** Delays the crash by this many steps, so that it happens mid-turn. By default the crash is immediate. */
      readonly afterSteps?: number | undefined
      /** Whether the member also loses its disk. */
      readonly isWiped?: boolean | undefined
    }
  /** All durable members lose power at once; each has its own `downMs`. */
  | { readonly type: 'powerCut'; readonly downMs: readonly number[] }
  | { readonly type: 'diskError'; readonly member: Target; readonly downMs: number }
  | { readonly type: 'diskStall'; readonly member: Target; readonly forMs: number }
  | { readonly type: 'reset'; readonly between: readonly [Target, Target] }
  /** Partitions these members from the rest. With `isAbrupt`, links break immediately instead of timing out. */
  | {
      readonly type: 'partition'
      readonly members: readonly Target[]
      readonly forMs: number
      readonly isAbrupt?: boolean | undefined
    }
  | {
      readonly type: 'cut'
      readonly from: Target
      readonly to: Target
      readonly isOneWay: boolean
      readonly isAbrupt?: boolean | undefined
      readonly forMs: number
    }
  | { readonly type: 'pause'; readonly member: Target; readonly forMs: number }
  | { readonly type: 'stepDown'; readonly member: Target }
  /** An operator's membership request. */
  | { readonly type: 'ask'; readonly member: Target; readonly request: MembershipRequest }
  /** A graceful stop: the process requests permission, waits at most `graceMs`, and restarts later. */
  | {
      readonly type: 'stop'
      readonly member: Target
      readonly request: 'leave' | 'close'
      readonly graceMs: number
      readonly downMs: number
    }
  /**
   * The coordinating founder loses its disk right after bootstrap. Its next `prepare` is delayed by `heldMs`, so the
   * others may be full members when it arrives. With `isSplit`, the others are partitioned from each other just before.
   */
  | {
      readonly type: 'lateFounder'
      readonly afterMs: number
      readonly downMs: number
      readonly heldMs: number
      readonly isSplit?: boolean | undefined
    }
  /** Partitions the members that are being promoted to voter, as soon as the change is pending. */
  | { readonly type: 'halfChange'; readonly forMs: number }
  /** Stalls, partitions or disconnects a learner in the middle of a snapshot. */
  | { readonly type: 'midSnapshot'; readonly stop: 'reset' | 'cut' | 'pause'; readonly forMs: number }
  | { readonly type: 'wallJump'; readonly member: Target; readonly byMs: number }
  /** Makes the member evaluate its next write differently from the others. */
  | { readonly type: 'diverge'; readonly member: Target }
)

/** The time limit for recovery after healing. */
export const healingMs = 30_000

export class Faults {
  readonly #world: CoreWorld
  #stopped = false
  /** The number of injected faults of each type. */
  readonly counts: Map<string, number> = new Map()

  constructor(world: CoreWorld, events: readonly FaultEvent[]) {
    this.#world = world
    for (const event of events) {
      world.at(event.at, () => {
        if (this.#stopped || !this.#perform(event)) return
        this.counts.set(event.type, (this.counts.get(event.type) ?? 0) + 1)
      })
    }
  }

  /** Stops injecting faults, heals the network and disks, and starts all members. */
  stop(): void {
    this.#stopped = true
    this.#world.network.heal()
    for (const member of this.#world.members) this.#mend(member)
  }

  /**
   * Stops injecting faults and heals only the members in `core`. Every other member reaches at most one core member
   * until `stop` is called. With `isHard`, a former leader outside `core` either reaches the core member that would
   * lead next, or reaches all of them while its disk hangs. Some other disks hang as well.
   */
  stopFor(core: readonly SimMember[], isHard: boolean): void {
    const random = this.#world.random('network', 'core')
    const { leader } = this.#world
    this.#stopped = true
    this.#world.network.heal()
    for (const member of core) this.#mend(member)
    const hung = isHard && leader !== undefined && !core.includes(leader) && random.chance(0.5) ? leader : undefined
    for (const other of this.#world.members) {
      if (core.includes(other) || other === hung) continue
      const hasFriend = random.chance(0.6) || (isHard && other === leader)
      const anyFriend = random.pick(core)
      const friend = !hasFriend ? undefined : isHard && other === leader ? foremost(core) : anyFriend
      for (const member of this.#world.members) {
        if (member === other || member === friend) continue
        this.#world.network.block(member, other)
        this.#world.network.block(other, member)
      }
      if (friend === undefined) continue
      this.#mend(other)
      // A member with a hung disk cannot lead, however recent its log is.
      if (isHard && other !== leader && random.chance(0.3)) this.#hang(other)
    }
    if (hung === undefined) return
    this.#mend(hung)
    if (random.chance(0.5)) {
      // Force an election in which `hung` has the most recent log.
      for (const member of this.#world.members) {
        if (!member.spec.isDurable || !member.isUp) continue
        member.crash()
        member.start()
      }
    }
    this.#hang(hung)
    // A hung store is only detected when there is a write.
    hung.host.openSession(1000)
  }

  #hang(member: SimMember): void {
    member.diskStalledUntil = this.#world.now + healingMs
  }

  #mend(member: SimMember): void {
    member.resume()
    member.crashAfterSteps = undefined
    member.disk.failNext = undefined
    member.endDiskStall()
    member.start()
  }

  /** Injects a fault. Returns false if it was skipped. */
  #perform(event: FaultEvent): boolean {
    switch (event.type) {
      case 'crash':
        return this.#crash(this.#find(event.member), event)
      case 'powerCut':
        return this.#powerCut(event.downMs)
      case 'diskError': {
        const member = this.#find(event.member)
        if (member?.isUp !== true || !member.spec.isDurable) return false
        member.failNextCommit()
        this.#restartLater(member, event.downMs)
        return true
      }
      case 'diskStall': {
        const member = this.#find(event.member)
        if (member !== undefined) member.diskStalledUntil = this.#world.now + event.forMs
        return member !== undefined
      }
      case 'reset': {
        const [a, b] = event.between.map((target) => this.#find(target))
        if (a === undefined || b === undefined || a === b) return false
        this.#world.network.reset(a, b)
        return true
      }
      case 'partition': {
        const left = event.members.flatMap((target) => this.#find(target) ?? [])
        const right = this.#world.members.filter((member) => !left.includes(member))
        const pairs = left.flatMap((a) => right.flatMap((b) => [[a, b] as const, [b, a] as const]))
        return this.#cutFor(event, pairs)
      }
      case 'cut': {
        const from = this.#find(event.from)
        const to = this.#find(event.to)
        if (from === undefined || to === undefined || from === to) return false
        const there = [from, to] as const
        return this.#cutFor(event, event.isOneWay ? [there] : [there, [to, from]])
      }
      case 'pause': {
        const member = this.#find(event.member)
        member?.pause()
        if (member !== undefined) this.#unlessStopped(event.forMs, () => member.resume())
        return member !== undefined
      }
      case 'stepDown': {
        const member = this.#find(event.member)
        member?.receive({ type: 'stepDown' })
        return member !== undefined
      }
      case 'ask': {
        const member = this.#find(event.member)
        member?.ask(event.request)
        return member?.isUp === true
      }
      case 'stop':
        return this.#stopInOrder(this.#find(event.member), event)
      case 'lateFounder': {
        const member = this.#world.members.find(({ spec }) => spec.founders[0] === spec.address)
        if (member !== undefined) this.#awaitFounding(member, event, 2000)
        return member !== undefined
      }
      case 'halfChange':
        this.#awaitChange(event, 3000)
        return true
      case 'midSnapshot':
        this.#awaitSnapshot(event, 2000)
        return true
      case 'diverge':
        return this.#diverge(this.#find(event.member))
      case 'wallJump': {
        const member = this.#find(event.member)
        if (member !== undefined) this.#world.jumpWall(member, event.byMs)
        return member !== undefined
      }
    }
  }

  /**
   * Makes a member diverge, but only while all others are up and sound. Two diverged members of three would be a
   * majority, and a member that returns late and needs a snapshot cannot break a tie.
   */
  #diverge(member: SimMember | undefined): boolean {
    const { members, isCalm } = this.#world
    const isSound = (one: SimMember): boolean =>
      one.status?.serving === true && !one.isPaused && !one.isDiverged && one.isDiskSound
    if (member === undefined || isCalm || !members.every(isSound)) return false
    for (const one of members) one.stayAlike()
    member.diverge()
    return true
  }

  #find(target: Target): SimMember | undefined {
    const { leader, members } = this.#world
    if (target === 'leader') return leader
    if (target === 'follower') return members.find((member) => member !== leader && member.status?.serving === true)
    if (target === 'looking') return members.find(({ status }) => status?.role === 'looking')
    return members.find(({ name }) => name === target)
  }

  #unlessStopped(delay: number, action: () => void): void {
    this.#world.after(delay, () => {
      if (!this.#stopped) action()
    })
  }

  #restartLater(member: SimMember, downMs: number): void {
    this.#unlessStopped(downMs, () => member.start())
  }

  #crash(member: SimMember | undefined, event: FaultEvent & { type: 'crash' }): boolean {
    if (member?.isUp !== true) return false
    const forgets = event.isWiped === true || !member.spec.isDurable
    if (forgets && !mayForget(this.#world, [member])) return false
    if (member.spec.isDurable && event.afterSteps !== undefined) member.crashAfterSteps = event.afterSteps
    else member.crash()
    if (event.isWiped === true && member.spec.isDurable && !member.isUp) {
      this.#world.mark('fault.wiped')
      member.wipe()
    }
    this.#restartLater(member, event.downMs)
    return true
  }

  #awaitFounding(member: SimMember, event: FaultEvent & { type: 'lateFounder' }, tries: number): void {
    const { presence } = member.peer?.zab.membershipState ?? {}
    if (presence !== 'founded') {
      if (tries > 0) this.#unlessStopped(1, () => this.#awaitFounding(member, event, tries - 1))
      return
    }
    this.#unlessStopped(event.afterMs, () => {
      if (!this.#crash(member, { at: 0, type: 'crash', member: member.name, downMs: event.downMs, isWiped: true }))
        return
      const { network } = this.#world
      const others = this.#world.members.filter((other) => other !== member)
      for (const other of others) {
        network.hold(member, other, 'prepare')
        // Stall the others' disks, so that the founder is back before they elect a leader.
        other.diskStalledUntil = this.#world.now + event.heldMs / 2
      }
      const release = (): void => {
        for (const other of others) network.release(member, other)
      }
      if (event.isSplit === true) {
        const pairs = others.flatMap((a) => others.flatMap((b) => (a === b ? [] : [[a, b] as const])))
        this.#unlessStopped(event.heldMs - 40, () => this.#cutFor({ forMs: event.heldMs, isAbrupt: true }, pairs))
      }
      this.#unlessStopped(event.heldMs, release)
    })
  }

  #awaitChange(event: FaultEvent & { type: 'halfChange' }, tries: number): void {
    const { leader, members } = this.#world
    const { active = [], pending } = leader?.peer?.zab.configurations ?? {}
    const before = active[0]?.voters.map(({ id }) => id) ?? []
    const voters = pending?.configuration.voters ?? []
    const fresh = members.filter(({ id }) => !before.includes(id) && voters.some((voter) => voter.id === id))
    if (fresh.length === 0) {
      if (tries > 0) this.#unlessStopped(1, () => this.#awaitChange(event, tries - 1))
      return
    }
    const others = members.filter((member) => !fresh.includes(member))
    const pairs = fresh.flatMap((a) => others.flatMap((b) => [[a, b] as const, [b, a] as const]))
    this.#cutFor({ forMs: event.forMs, isAbrupt: true }, pairs)
  }

  #awaitSnapshot(event: FaultEvent & { type: 'midSnapshot' }, tries: number): void {
    const { leader, network } = this.#world
    const readers = [...(leader?.peer?.zab.stream?.readers ?? [])]
    const [id] = readers.find(([, { acked }]) => acked > 0) ?? []
    const learner = this.#world.members.find((member) => member.id === id)
    if (leader === undefined || learner === undefined) {
      if (tries > 0) this.#unlessStopped(1, () => this.#awaitSnapshot(event, tries - 1))
      return
    }
    if (learner.peer?.zab.machine.isDropped) leader.receive({ type: 'stepDown' })
    if (event.stop === 'reset') network.reset(leader, learner)
    else if (event.stop === 'cut') {
      const pairs = [[leader, learner] as const, [learner, leader] as const]
      this.#cutFor({ forMs: event.forMs, isAbrupt: true }, pairs)
    } else {
      learner.pause()
      this.#unlessStopped(event.forMs, () => learner.resume())
    }
  }

  #stopInOrder(member: SimMember | undefined, event: FaultEvent & { type: 'stop' }): boolean {
    if (member?.isUp !== true) return false
    const { incarnation } = member
    const isSame = (): boolean => member.isUp && member.incarnation === incarnation && !this.#stopped
    let isStopping = false
    const goOn = (outcome?: MembershipOutcome): void => {
      if (isStopping || !isSame()) return
      isStopping = true
      this.#world.mark(outcome !== undefined && outcome.code === undefined ? 'stopped.inOrder' : 'stopped.late')
      member.receive({ type: 'stepDown' })
      this.#unlessStopped(20, () => {
        // If the stop was denied, the member may have the only copy of an entry.
        if (isSame() && (member.spec.isDurable || mayForget(this.#world, [member]))) member.crash()
        this.#restartLater(member, event.downMs)
      })
    }
    member.ask({ kind: event.request }, goOn)
    this.#unlessStopped(event.graceMs, () => goOn())
    return true
  }

  #powerCut(downMs: readonly number[]): boolean {
    for (const [index, member] of this.#world.members.entries()) {
      if (!member.spec.isDurable || !member.isUp) continue
      member.crash()
      this.#restartLater(member, downMs[index % downMs.length] ?? 0)
    }
    return true
  }

  #cutFor(
    { forMs, isAbrupt }: { readonly forMs: number; readonly isAbrupt?: boolean | undefined },
    directions: readonly (readonly [SimMember, SimMember])[],
  ): boolean {
    const { network } = this.#world
    for (const [from, to] of directions) {
      this.#world.trace(from, `is cut off from ${to.name}`)
      network.block(from, to)
      if (isAbrupt === true) network.reset(from, to)
    }
    this.#unlessStopped(forMs, () => {
      for (const [from, to] of directions) network.unblock(from, to)
    })
    return directions.length > 0
  }
}

/** Returns the member that would win an election. */
function foremost(members: readonly SimMember[]): SimMember | undefined {
  const credentials = ({ id, peer }: SimMember): Credentials => {
    const { epochs, log } = peer?.zab ?? {}
    return { currentEpoch: epochs?.current ?? 0, lastZxid: log?.last ?? zxidZero, id }
  }
  return [...members].sort((a, b) => compareCredentials(credentials(b), credentials(a)))[0]
}

/** Whether the members that keep their state, excluding `lost`, still form a quorum of every known configuration. */
export function mayForget(world: CoreWorld, lost: readonly SimMember[]): boolean {
  const rememberers = new Set<MemberId>()
  for (const member of world.members) {
    if (!lost.includes(member) && (member.isUp || member.spec.isDurable)) rememberers.add(member.id)
  }
  // Before bootstrap there is no state to lose.
  if (!isFounded(world)) return true
  return allConfigurations(world).every((configuration) => isTrueQuorum([configuration], (id) => rememberers.has(id)))
}

/** Whether an ensemble may already be in use. */
export function isFounded({ members }: CoreWorld): boolean {
  return members.some(({ peer, disk, spec, isUp }) => {
    if (peer?.zab.membershipState.presence === 'member') return true
    if (spec.isDurable && disk.image.membershipState?.presence === 'member') return true
    const role = isUp ? peer?.zab.role : undefined
    return role?.name === 'leading' && role.phase !== 'discovery'
  })
}

/** Returns every configuration that is active on any member. */
export function allConfigurations({ members }: CoreWorld): readonly Configuration[] {
  return [...new Set(members.flatMap(knownConfigurations))]
}

function knownConfigurations(member: SimMember): readonly Configuration[] {
  if (member.peer !== undefined) return member.peer.zab.configurations.active
  const { snapshot, batches, membershipState } = member.disk.image
  const logged = snapshot?.configurations.map(({ configuration }) => configuration) ?? []
  const appended = configurationsIn(batches, logged.at(-1) ?? foundingConfiguration(membershipState))
  return [...logged, ...appended].slice(-2)
}
