/**
 * Keeps a learner from discarding committed entries for a leader that lacks them. Such a leader exists only if a store
 * has gone back in time without being detected (outdated-store.ts): it has formed a quorum with lagging or new members,
 * or it runs an earlier release. The learner keeps its data and leaves that leader out of its elections.
 */

import { epochOf, type Zxid, zxidBefore, zxidZero } from '../../base/zxid.ts'
import { featureLevels } from '../old-rules/levels.ts'
import type { MessageOf } from './message.ts'
import { reachedByQuorum } from './quorum.ts'
import { becomeLooking } from './role-changes.ts'
import { AckWatermarks, isEarlier, watermarksKeptMax } from './watermarks.ts'
import type { Link, Zab } from './zab.ts'

/**
 * Returns the last zxid of the log that is known to be committed. A restart forgets the commit point, but the batch
 * headers still show what a quorum has acknowledged.
 */
export function provenCommit({ committed, configurations, log, watermarks }: Zab): Zxid {
  const { pending, active } = configurations
  // A leader may revert a pending configuration change, whoever has acknowledged it. The batches before it need only a
  // quorum of the old configuration.
  const last = pending === undefined ? log.last : log.lastBatchEndUpTo(zxidBefore(pending.zxid))
  if (last === undefined || last <= committed) return committed
  const epoch = epochOf(last)
  const acknowledged = reachedByQuorum(
    active.slice(0, 1),
    (id) => {
      const watermark = watermarks.of(id)
      return watermark?.epoch === epoch ? watermark.zxid : undefined
    },
    committed,
  )
  if (acknowledged === undefined) return committed
  return acknowledged < last ? acknowledged : last
}

/**
 * Whether the snapshot is from a history without this member's committed entries. A snapshot lists no entries, but it
 * must include their effects: the latest configuration, and the acks in the header of the last committed batch.
 */
export function lacksCommitted(zab: Zab, { zxid, configurations, marks }: MessageOf<'snapshot'>): boolean {
  const committed = provenCommit(zab)
  // The entries that follow an older snapshot may still include the committed ones.
  if (committed === zxidZero || zxid < committed) return false
  const zxidOf = (logged: typeof configurations): Zxid => logged.at(-1)?.zxid ?? zxidZero
  if (zxidOf(configurations) < zxidOf(zab.configurations.at(committed))) return true
  const previous = zab.log.lastBatchEndUpTo(zxidBefore(committed))
  const [batch] = previous === undefined ? [] : zab.log.after(previous, 1)
  const configuration = batch && zab.configurations.at(batch.previous).at(-1)?.configuration
  if (batch === undefined || configuration === undefined) return false
  const recorded = new AckWatermarks()
  recorded.noteHeader(batch, configuration)
  const known = new AckWatermarks(marks)
  // Release 0.6.0 drops the watermarks of former members, and so does a full list.
  const isComplete = configuration.features >= featureLevels['0.7.0'] && marks.length < watermarksKeptMax
  const voters = configurations.findLast(({ settledAt }) => settledAt !== undefined)?.configuration.voters ?? []
  return (isComplete ? configuration.voters : voters).some(({ id }) => {
    const watermark = recorded.of(id)
    if (watermark === undefined || (!isComplete && known.of(id) === undefined)) return false
    return isEarlier(known.of(id), watermark)
  })
}

export function rejectLeader(zab: Zab, leader: Link): void {
  zab.cover('sync.leaderRejected')
  leader.isOutdated = true
  becomeLooking(zab, `${leader.peer.name} lacks committed entries`)
}
