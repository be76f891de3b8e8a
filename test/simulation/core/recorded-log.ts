/**
 * The simulator's record of a member's complete log since bootstrap: all batches, durable or not, and how many of them
 * are committed and delivered. Invariants compare these records.
 */

import { epochOf, formatZxid, type Zxid, zxidZero } from '../../../lib/base/zxid.ts'
import type { Peer } from '../../../lib/core/peer.ts'
import { type Batch, lastOf } from '../../../lib/core/zab/batch.ts'
import { foundingConfiguration } from './configurations.ts'
import type { CoreWorld } from './core-world.ts'
import type { DiskImage, DiskJob } from './disk.ts'
import { Violation } from './invariants/invariant.ts'
import type { SimMember } from './sim-member.ts'

export interface Logged {
  readonly name: string
  readonly peer: Peer | undefined
  log: Batch[]
  committed: number
  delivered: number
}

type World = Pick<CoreWorld, 'history' | 'check'>

/** Records the log that a process starts with. The checkpoint counts as delivered. */
export function recordStart({ history }: World, member: Logged, { snapshot, batches }: DiskImage): void {
  recordSnapshot(history, member, snapshot?.zxid ?? zxidZero)
  member.log.push(...batches)
}

function recordSnapshot(history: World['history'], member: Logged, zxid: Zxid): void {
  member.log = [...history.prefixThrough(zxid)]
  member.delivered = member.log.length
  member.committed = member.log.length
}

/** Records a log change. */
export function recordChange(
  { history }: World,
  member: Logged,
  change: Pick<DiskJob['change'], 'truncateAfter' | 'append'> & {
    readonly install?: { readonly zxid: Zxid } | undefined
  },
): void {
  const { truncateAfter, install, append } = change
  if (truncateAfter !== undefined) {
    while (member.log.length > 0 && lastOf(member.log.at(-1) as Batch) > truncateAfter) member.log.pop()
  }
  if (install !== undefined) recordSnapshot(history, member, install.zxid)
  if (append === undefined) return
  member.log.push(append)
  if (member.peer?.zab.role.name === 'leading') history.notePropose(member, append)
}

/** Records the core's current commit and delivery progress. */
export function recordProgress(world: World, logged: Logged, { zab }: Peer): void {
  // Invariants expect a `SimMember`.
  const member = logged as SimMember
  const { log } = member
  for (let batch = log[member.committed]; batch !== undefined; batch = log[member.committed]) {
    if (lastOf(batch) > zab.committed) break
    world.check('onCommitted', member, batch, member.committed)
    const epoch = ('epoch' in zab.role ? zab.role.epoch : undefined) ?? epochOf(batch.first)
    const { active } = zab.configurations
    const founded = foundingConfiguration(zab.membershipState) ?? active[0]
    world.history.noteCommitted(batch, member.committed, epoch, active, founded)
    member.committed += 1
  }
  for (let batch = log[member.delivered]; batch !== undefined; batch = log[member.delivered]) {
    if (lastOf(batch) > zab.machine.lastZxid) break
    world.check('onDelivered', member, batch, member.delivered)
    member.delivered += 1
  }
  const delivered = lastDeliveredOf(member)
  if (delivered === zab.machine.lastZxid) return
  throw new Violation(
    'TotalOrder',
    `${member.name} is at ${formatZxid(zab.machine.lastZxid)}, delivered ${formatZxid(delivered)}`,
  )
}

export function lastDeliveredOf({ log, delivered }: Pick<Logged, 'log' | 'delivered'>): Zxid {
  const batch = log[delivered - 1]
  return batch === undefined ? zxidZero : lastOf(batch)
}
