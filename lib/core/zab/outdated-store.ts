/**
 * Detects that this member's store has gone back in time, as after a restore from a disk image. The evidence is the ack
 * watermark that a peer sends on a new link (watermarks.ts).
 *
 * A member that needs others for a quorum receives the watermark before it can do harm, and is repaired. A sole voter
 * leads without any peer, and its new epoch would hide what the store had lost. It therefore stores how far its log went
 * at each start, so that a peer can contradict it at any later time. It then stops and keeps its store, because it may
 * have acknowledged writes of its own, and no other leader may exist to repair it.
 */

import { formatZxid } from '../../base/zxid.ts'
import type { MessageOf } from './message.ts'
import type { PersistChange } from './output.ts'
import { isSoleVoter } from './quorum.ts'
import { isBehind, type SoleStart } from './watermarks.ts'
import type { Link, Zab } from './zab.ts'

const remedy =
  "No data has been deleted. If the other members have a leader, move this member's data directory aside, and start it with the same peers as the others. If they have none although all of them run, save their data with `embedded-coord snapshot FILE` (with `--store DIR` once they have stopped), and restore that file. To keep this member's data instead, stop the others and move their directories aside"

const soleStartsMax = 64
/** Epochs count seconds (design D3). A process whose epoch lasted less than this may be part of a crash loop. */
const briefEpochs = 3600

/** Records the first epoch that this process leads as the sole voter. Returns the change to persist with that epoch. */
export function noteSoleStart(zab: Zab, epoch: number): Pick<PersistChange, 'soleStarts'> {
  if (zab.isStoreVerified || zab.hasLedAlone || !isSoleVoter(zab.configurations.active, zab.id)) return {}
  const { epochs, lastZxid } = zab.begun
  zab.hasLedAlone = true
  zab.soleStarts = [
    ...withRoom(zab.soleStarts),
    { epoch, accepted: epochs.accepted, current: epochs.current, lastZxid },
  ]
  return { soleStarts: zab.soleStarts }
}

/** Drops the oldest start of a full list. A crash loop drops its own starts instead, so that it erases no evidence. */
function withRoom(starts: readonly SoleStart[]): readonly SoleStart[] {
  const newest = starts.at(-1)
  if (newest === undefined || starts.length < soleStartsMax) return starts
  return newest.epoch - newest.current < briefEpochs ? starts.slice(0, -1) : starts.slice(1)
}

/** Ends this member's participation if the notification's watermark shows that its store lacks acknowledged entries. */
export function checkStore(zab: Zab, from: Link, { mark, epoch, leader }: MessageOf<'notification'>): void {
  if (mark === undefined) return
  const isSole = isSoleVoter(zab.configurations.active, zab.id)
  const start = isSole
    ? zab.soleStarts.find((one) => mark.epoch < one.epoch && isBehind(mark, one, one.lastZxid))
    : undefined
  const end = start ?? unverifiedEndOf(zab)
  if (end === undefined || !isBehind(mark, end, end.lastZxid)) return
  zab.isOver = true
  const reason = `the local log is missing acknowledged entries: ${from.peer.name} recorded this member's ack for ${formatZxid(mark.zxid)} in epoch ${mark.epoch}, but the log ended at ${formatZxid(end.lastZxid)} in epoch ${end.current}`
  const hasServed = zab.hasLedAlone || start !== undefined
  const hasOtherLeader = epoch > 0 && leader?.id !== zab.id
  if (isSole && (hasServed || !hasOtherLeader)) {
    zab.cover('marks.stopped')
    const text = `this member's store is an old copy, from a time when it ran alone or was the only voter: ${reason}. ${remedy}`
    zab.outputs.push({ type: 'refused', code: 'COORD_CLUSTER_DIFFERS', reason: text })
  } else {
    zab.cover('marks.forgotten')
    zab.outputs.push({ type: 'forgotten', reason })
  }
}

/**
 * Returns the end of the log that no other member has verified yet. For a sole voter that is the present end: with a
 * slow wall clock, its new epoch can be lower than epochs that the store has lost.
 */
function unverifiedEndOf(zab: Zab): Omit<SoleStart, 'epoch'> | undefined {
  if (zab.isStoreVerified) return undefined
  const { epochs, lastZxid } = zab.hasLedAlone ? { epochs: zab.epochs, lastZxid: zab.log.last } : zab.begun
  return { ...epochs, lastZxid }
}
