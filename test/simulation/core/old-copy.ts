/**
 * The last phase of some runs: one store is replaced with a copy from an earlier moment. The copy may lead beside the
 * ensemble until they meet, which the other invariants forbid, so this phase has its own checks.
 */
import { minEpochAt } from '../../../lib/base/zxid.ts'
import { type Batch, lastOf } from '../../../lib/core/zab/batch.ts'
import type { MemberId } from '../../../lib/core/zab/configuration.ts'
import { otherEnsemblesOf } from '../../../lib/core/zab/membership/other-ensembles.ts'
import { isSoleVoter } from '../../../lib/core/zab/quorum.ts'
import type { CoreWorld } from './core-world.ts'
import type { DiskImage } from './disk.ts'
import { healingMs } from './faults.ts'
import { Violation } from './invariants/invariant.ts'
import { isTrueQuorum } from './invariants/quorum.ts'
import type { Prng } from './prng.ts'
import type { SimMember } from './sim-member.ts'

export interface StoreCopy {
  readonly member: SimMember
  readonly id: MemberId
  readonly image: DiskImage
}

const path = '/after-the-copy'

export const copyOf = (member: SimMember): StoreCopy => ({ member, id: member.id, image: member.disk.image.copy() })

/** `earlier` has the copies that were taken while faults were injected. The ensemble must be at rest. */
export function restoreOldCopy(world: CoreWorld, earlier: readonly StoreCopy[]): void {
  const random = world.random('story', 'old copy')
  const copy = chooseCopy(world, random, earlier)
  const batch = copy && writeAndConfirm(world)
  if (copy === undefined || batch === undefined) return
  const { member: restored, id, image } = copy
  const others = world.members.filter((member) => member !== restored && !member.isRemoved)
  const witnesses = others.filter((member) => hasWrite(member, batch))
  const { active } = world.history
  const lastEpoch = Math.max(...world.members.map(({ disk }) => disk.image.epochs?.accepted ?? 0))
  world.mark('copy.restored')
  world.isChecked = false

  for (const member of random.chance(0.5) ? world.members : [restored]) member.crash()
  restored.disk.image = image
  restored.id = id
  // A copy that reuses an epoch of the ensemble is undetectable, so its clock is either late enough or very slow.
  const mayBeSlow = !world.history.leaders.has((image.epochs?.accepted ?? 0) + 1) && random.chance(0.3)
  const lagMs = Math.max(0, lastEpoch + 60 - minEpochAt(world.wallOf(restored))) * 1000
  world.jumpWall(restored, mayBeSlow ? -10 * 86_400_000 : lagMs)
  startApart(world, random, restored, others, witnesses, mayBeSlow)

  world.network.heal()
  for (const member of random.shuffled(world.members)) {
    member.start()
    world.runFor(random.real(0, 300))
  }
  world.runFor(3 * world.options.timing.syncLimitMs)
  const isKept = (member: SimMember): boolean => member.status?.serving === true && hasWrite(member, batch)
  const areQuorum = isTrueQuorum(active, (voter) => witnesses.some((member) => member.id === voter))
  const isServed = !areQuorum || world.runFor(healingMs, () => witnesses.some(isKept))
  for (const member of witnesses)
    if (!hasWrite(member, batch)) throw new Violation('OldCopy', `${member.name} has lost an acknowledged write`)
  if (!isServed) throw new Violation('OldCopy', 'the members with the acknowledged write do not serve')
  const stale = world.running.find((member) => member.status?.serving === true && !hasWrite(member, batch))
  const isReported = world.running.some(({ peer }) => peer && otherEnsemblesOf(peer.zab, peer.zab.ensembleLinks())[0])
  // With lagging members, the copy may have formed a second quorum, which only an operator can end.
  const hasFollowers = stale?.peer !== undefined && !isSoleVoter(stale.peer.zab.configurations.active, restored.id)
  if (stale !== undefined && witnesses.length > 0 && !(hasFollowers && isReported))
    throw new Violation('OldCopy', `${stale.name} serves without an acknowledged write`)
}

function chooseCopy(world: CoreWorld, random: Prng, earlier: readonly StoreCopy[]): StoreCopy | undefined {
  const { running, options } = world
  const moment = random.pick(['faults', 'one voter', 'lagging voter'] as const)
  if (moment === 'faults') return random.pick(earlier)
  if (moment === 'lagging voter') {
    const [member, lagging] = random.shuffled(running)
    // A member that keeps no log cannot tell whether a snapshot includes its entries.
    if (options.tail.entries >= 10) lagging?.crash()
    return member && copyOf(member)
  }
  const setSeats = (seats: number): void => {
    world.leader?.ask({ kind: 'change', add: [], remove: [], seats })
    world.runFor(2 * options.timing.syncLimitMs)
  }
  setSeats(1)
  const copy = world.leader && copyOf(world.leader)
  if (random.chance(0.7)) setSeats(3)
  return copy
}

/** Commits a write, and then a few batches, whose headers record the acks. Returns the write's batch. */
function writeAndConfirm(world: CoreWorld): Batch | undefined {
  world.runFor(2 * world.options.timing.syncLimitMs)
  const { leader } = world
  if (leader === undefined) return undefined
  world.isCheckpointing = false
  leader.host.openSession(4000)
  world.runFor(500)
  const operation = { type: 'create', path, data: undefined, mode: 'persistent' } as const
  leader.host.act({ at: 0, member: leader.name, do: 'write', session: 0, operation })
  world.runFor(500)
  const batch = world.history.committed.at(-1)
  for (let count = 0; count < 4; count += 1) {
    world.leader?.receive({ type: 'noop' })
    world.runFor(100)
  }
  return world.leader?.peer?.state.tree.find(path) && batch
}

/** Lets the copy run, write and restart, out of reach of the members that have the write. */
function startApart(
  world: CoreWorld,
  random: Prng,
  restored: SimMember,
  others: readonly SimMember[],
  witnesses: readonly SimMember[],
  isClockSlow: boolean,
): void {
  if (random.chance(0.2)) return
  const side = [restored, ...others.filter((member) => !witnesses.includes(member))]
  for (const one of side)
    for (const other of witnesses) {
      world.network.block(one, other)
      world.network.block(other, one)
    }
  for (let starts = isClockSlow ? 1 : random.between(1, 3); starts > 0; starts -= 1) {
    for (const member of side) {
      member.crash()
      member.start()
    }
    for (let count = random.between(0, 20); count > 0; count -= 1) {
      restored.receive({ type: 'noop' })
      world.runFor(random.real(0, 200))
    }
    if (random.chance(0.5)) for (const member of side) member.checkpoint()
    world.runFor(10)
  }
}

function hasWrite({ disk: { image } }: SimMember, batch: Batch): boolean {
  const isInSnapshot = image.snapshot?.records.some((record) => record.kind === 'node' && record.path === path)
  return isInSnapshot === true || image.batches.some((one) => lastOf(one) === lastOf(batch))
}
