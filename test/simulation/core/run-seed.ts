/**
 * Runs a schedule through bootstrap, fault injection and healing, and then checks that the ensemble has fully
 * recovered.
 */

import { CoreWorld, type Watching, type CoreWorld as World } from './core-world.ts'
import { allConfigurations, Faults, healingMs, isFounded } from './faults.ts'
import { Violation } from './invariants/invariant.ts'
import { isTrueQuorum } from './invariants/quorum.ts'
import { copyOf, restoreOldCopy, type StoreCopy } from './old-copy.ts'
import { type Schedule, scheduleOf } from './schedule.ts'
import type { SimMember } from './sim-member.ts'
import { assertTurnsResume } from './stops.ts'

export interface SeedResult {
  readonly seed: number
  readonly virtualMs: number
  readonly steps: number
  readonly acknowledged: number
  readonly terms: number
  /** The number of injected faults of each type. */
  readonly faults: ReadonlyMap<string, number>
  readonly traceHash: number
  readonly marks: ReadonlyMap<string, number>
}

export function runSeed(seed: number, watching: Watching = {}): SeedResult {
  return runSchedule(scheduleOf(seed), watching)
}

export function runSchedule(schedule: Schedule, watching: Watching = {}): SeedResult {
  const { options, startsAt, actions, chaosMs } = schedule
  const world = new CoreWorld(options, watching)
  for (const [index, member] of world.members.entries()) world.at(startsAt[index] ?? 0, () => member.start())
  const faults = new Faults(world, schedule.faults)
  for (const event of actions) {
    world.at(event.at, () => {
      const member = event.member === 'leader' ? world.leader : world.members.find(({ name }) => name === event.member)
      if (member?.isUp === true) member.host.act(event)
    })
  }
  const copies: StoreCopy[] = []
  if (schedule.copiedAt !== undefined) world.at(schedule.copiedAt, () => copies.push(...world.members.map(copyOf)))
  world.run(chaosMs)
  if (schedule.healsToCore) healToCore(world, faults, schedule.isHardCore === true)
  faults.stop()
  breakLink(world)
  try {
    settle(world)
    const reserves = schedule.faults.some((fault) => fault.type === 'ask' && fault.request.kind === 'reserveStop')
    if (reserves && !world.marks.has('world.brokenLink')) assertTurnsResume(world)
  } catch (error) {
    if (!(error instanceof Violation && error.invariant === 'Liveness' && needsOperator(world))) throw error
  }
  if (copies.length > 0 && !world.marks.has('world.brokenLink')) restoreOldCopy(world, copies)
  return {
    seed: options.seed,
    virtualMs: world.now,
    steps: world.steps,
    acknowledged: world.clients.acknowledgedCount,
    terms: world.history.terms,
    faults: faults.counts,
    traceHash: world.traceHash,
    marks: world.marks,
  }
}

/**
 * In one seed out of five, permanently breaks a link whose ends another voter can both reach. No member may be left
 * without a leader.
 *
 * This requires voters that form a quorum without either end. Otherwise an election can be impossible: if the required
 * end has the most recent log, it cannot reach a quorum, and no other voter may lead without its entries.
 */
function breakLink(world: World): void {
  const random = world.random('network', 'broken')
  const [one, other] = random.shuffled(world.members)
  const hasNamesakes = world.members.some(({ spec }) => spec.alias !== undefined)
  if (one === undefined || other === undefined || hasNamesakes || !random.chance(0.2)) return
  // Wait for pending membership requests, which may still shrink the voter set.
  world.runFor(healingMs, () => !world.members.some(({ isAsking }) => isAsking))
  if (!isFounded(world)) return
  const configurations = allConfigurations(world)
  const isVoter = (id: string): boolean => configurations.every(({ voters }) => voters.some((voter) => voter.id === id))
  const between = world.members.some((member) => member !== one && member !== other && isVoter(member.id))
  const isNeeded = (end: SimMember): boolean =>
    !isTrueQuorum(configurations, (id) => world.running.some((member) => member !== end && member.id === id))
  if (!between || isNeeded(one) || isNeeded(other)) return
  world.mark('world.brokenLink')
  world.network.breakLink(one, other)
}

/**
 * Whether the ensemble is in the one state of divergence that the manual leaves to an operator. Two voters disagree,
 * one of them because its checkpoint is corrupt, and the third is too far behind to break the tie by replaying the log.
 */
function needsOperator({ leader, running }: World): boolean {
  const zab = leader?.peer?.zab
  if (zab?.health !== 'doubtful' || running.some(({ status }) => status?.serving)) return false
  const voters = running.filter(({ id }) => zab.configurations.isVoter(id))
  const behind = voters.filter(({ peer }) => peer !== undefined && peer.zab.log.last < zab.log.base)
  const others = voters.filter((member) => !behind.includes(member))
  const corrupt = others.filter((member) => member.isDiverged && !member.isDiskSound)
  return behind.length > 0 && corrupt.length * 2 === others.length
}

/** Heals a single quorum, which must make progress regardless of the other members. */
function healToCore(world: World, faults: Faults, isHard: boolean): void {
  const core = coreOf(world, isHard)
  if (core === undefined) return
  world.mark('world.core')
  faults.stopFor(core, isHard)
  world.isCalm = true
  if (!isLedByQuorum(world)) throw new Violation('Liveness', stuck(world, 'led'))
  world.isCalm = false
}

/** Runs the world until a leader has committed a new write. Returns whether it did so before a hung disk recovers. */
function isLedByQuorum(world: World): boolean {
  const deadline = world.now + healingMs - 1
  while (world.now < deadline && world.run(deadline, () => isQuorumServing(world))) {
    const leader = world.leader as SimMember
    const id = leader.host.openSession(1000)
    const isCommitted = (): boolean => leader.peer?.state.sessions.list().some((session) => session.id === id) === true
    if (world.run(Math.min(deadline, world.now + 2000), isCommitted)) return true
  }
  return false
}

/** Whether a leader serves with a quorum. The quorum may include members outside the core. */
function isQuorumServing({ leader, running }: World): boolean {
  if (leader?.status?.serving !== true) return false
  const led = new Set(
    running.filter(({ status }) => status?.serving && status.leader?.id === leader.id).map(({ id }) => id),
  )
  return isTrueQuorum(leader.peer?.zab.configurations.active ?? [], (id) => led.has(id))
}

/** Returns the first members that have their state and form a quorum of every known configuration. */
function coreOf(world: World, isHard: boolean): readonly SimMember[] | undefined {
  const configurations = allConfigurations(world)
  if (!isFounded(world) || configurations.length === 0) return undefined
  const core: SimMember[] = []
  const order = world.random('network', 'core').shuffled(world.members)
  const { leader } = world
  if (isHard) order.sort((a, b) => Number(a === leader) - Number(b === leader))
  for (const member of order) {
    if (!member.isUp && !member.spec.isDurable) continue
    if (member.peer === undefined || member.peer.zab.membershipState.presence !== 'member') continue
    if (!configurations.every(({ voters }) => voters.some(({ id }) => id === member.id))) continue
    core.push(member)
    if (isTrueQuorum(configurations, (id) => core.some((one) => one.id === id))) return core
  }
  return undefined
}

/**
 * Asserts that a healed world converges: there is one leader, all members serve, all requests are answered and all
 * states are equal.
 */
export function settle(world: World, limitMs: number = healingMs): void {
  world.isCalm = true
  for (const member of world.members) member.stayAlike()
  world.runFor(2000)
  stopNamesakes(world, limitMs)
  if (!world.runFor(limitMs, () => world.isServing())) throw new Violation('Liveness', stuck(world, 'serving'))
  // A member that rejoined late may serve a diverged state until a ping round has compared it.
  world.runFor(4 * world.options.timing.pingIntervalMs)
  const isAnswered = (): boolean => world.running.every(({ host }) => !host.isWaiting)
  const isAtRest = (): boolean =>
    world.isServing() && isAnswered() && isEqual(world) && isSeated(world) && isSwept(world)
  if (!world.runFor(limitMs, isAtRest)) throw new Violation('Liveness', stuck(world, 'quiet'))
  world.check('onEnd')
}

/** Whether the sessions of all silent clients have expired. */
function isSwept({ running }: World): boolean {
  const kept = new Set(running.flatMap(({ host }) => host.kept.map(({ id }) => id)))
  return running.every(({ peer }) => peer?.state.sessions.list().every(({ id }) => kept.has(id)) === true)
}

/** Stops all but one of the running members that share a name, because only one of them can be served. */
function stopNamesakes(world: World, limitMs: number): void {
  if (world.members.every(({ spec }) => spec.alias === undefined)) return
  const votersNow = (): readonly { id: string }[] | undefined => {
    const history = world.leader?.peer?.zab.configurations
    return history?.pending === undefined ? history?.latest?.configuration.voters : undefined
  }
  if (!world.runFor(limitMs, () => votersNow() !== undefined)) throw new Violation('Liveness', stuck(world, 'led'))
  const isVoter = (member: SimMember): boolean => votersNow()?.some(({ id }) => id === member.id) === true
  for (const member of world.members) {
    const namesakes = world.members.filter((other) => other.record.name === member.record.name && other.isUp)
    const heir = namesakes.find(isVoter)
    if (heir !== undefined) awaitRefusal(world, namesakes, heir, limitMs)
    if (namesakes.length > 1) for (const other of namesakes) if (other !== (heir ?? namesakes[0])) other.crash()
  }
}

/** Waits until the members that duplicate a healthy voter's name have been rejected. */
function awaitRefusal(world: World, namesakes: readonly SimMember[], heir: SimMember, limitMs: number): void {
  const isTold = (one: SimMember): boolean => one === heir || !one.isUp || one.refusals.length > 0
  if (world.runFor(limitMs, () => !heir.isUp || namesakes.every(isTold))) return
  throw new Violation('Liveness', stuck(world, `told that ${heir.record.name} is in use`))
}

function isEqual({ running }: World): boolean {
  const zxid = running[0]?.peer?.zab.log.last
  return running.every(({ peer }) => peer?.state.lastZxid === zxid && peer?.zab.log.last === zxid)
}

/** Whether every running member that has a voter's name also has that voter's seat. */
function isSeated({ running }: World): boolean {
  return running.every(({ peer, record }) => {
    const voters = peer?.zab.configurations.latest?.configuration.voters ?? []
    const seat = voters.find(({ name }) => name === record.name)
    return seat === undefined || seat.id === record.id
  })
}

function stuck({ members }: World, what: string): string {
  const lines = members.map(({ name, id, peer, host }) => {
    const zab = peer?.zab
    const role = zab?.role
    const phase = role !== undefined && 'phase' in role ? `${role.phase} ${role.epoch}` : ''
    const voters = zab?.configurations.active.map(({ voters }) => voters.map((voter) => voter.id).join(' '))
    return (
      `${name} ${id}: ${role?.name} ${phase} ${zab?.membershipState.presence} ${zab?.membershipState.cluster} ` +
      `last ${zab?.log.last} durable ${zab?.log.durable} committed ${zab?.committed} ` +
      `current ${zab?.epochs.current} accepted ${zab?.epochs.accepted} drained ${zab?.isDrained} ` +
      `waiting ${host.isWaiting} voters [${voters?.join(' | ')}] ${peer?.status.reason}`
    )
  })
  return `not ${what} in time\n${lines.join('\n')}`
}
