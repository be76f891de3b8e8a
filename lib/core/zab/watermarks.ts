/**
 * Ack watermarks detect a store that has lost acknowledged entries (design D5). A voter's watermark is the highest zxid
 * that the voter has acknowledged, as recorded by the other members. The voter cannot detect the loss itself, because
 * lost entries look the same as a torn final write. Every batch header therefore carries the voters' watermarks, and on
 * a new link each member sends the peer's watermark to the peer.
 *
 * Epoch promises need no watermarks. A prospective leader counts promises per link, and a voter that lost its store
 * reconnects on a new link, so its old promise no longer counts. By the time the leader is established, a quorum has
 * acknowledged NEWLEADER, and those acks set watermarks.
 *
 * A member whose log ends below its watermark must not vote under its old identity (outdated-store.ts). It cannot detect
 * the loss while no member that recorded the watermark is reachable.
 */

import { epochOf, type Zxid, zxidZero } from '../../base/zxid.ts'
import type { Batch } from './batch.ts'
import type { Configuration, MemberId } from './configuration.ts'

/** The highest zxid that a voter has acknowledged to the leader of `epoch`. */
export interface AckWatermark {
  readonly epoch: number
  readonly zxid: Zxid
}

export interface MemberWatermark extends AckWatermark {
  readonly id: MemberId
}

/** A store's epochs and last zxid when a process opened it, and the first `epoch` that the process then led alone. */
export interface SoleStart {
  readonly epoch: number
  readonly accepted: number
  readonly current: number
  readonly lastZxid: Zxid
}

/** Checkpoints and snapshots keep the watermarks of former members, up to this total, in case their old stores return. */
export const watermarksKeptMax = 256

export class AckWatermarks {
  readonly #byId = new Map<MemberId, AckWatermark>()

  constructor(watermarks: readonly MemberWatermark[] = []) {
    for (const { id, epoch, zxid } of watermarks) this.note(id, { epoch, zxid })
  }

  of(id: MemberId): AckWatermark | undefined {
    return this.#byId.get(id)
  }

  note(id: MemberId, watermark: AckWatermark): void {
    if (isEarlier(this.#byId.get(id), watermark)) this.#byId.set(id, watermark)
  }

  /** Records the watermarks in a batch header. `configuration` must be the configuration that precedes the batch. */
  noteHeader(batch: Batch, configuration: Configuration | undefined): void {
    const epoch = epochOf(batch.first)
    batch.acknowledged?.forEach((zxid, index) => {
      const voter = configuration?.voters[index]
      if (voter !== undefined && zxid !== zxidZero) this.note(voter.id, { epoch, zxid })
    })
  }

  /** Returns each voter's watermark in `epoch`, in voter order, for the next batch header. */
  header(configuration: Configuration | undefined, epoch: number): readonly Zxid[] {
    return (configuration?.voters ?? []).map(({ id }) => {
      const watermark = this.#byId.get(id)
      return watermark?.epoch === epoch ? watermark.zxid : zxidZero
    })
  }

  /** Returns the watermarks of the current members, and of the most recent former members. */
  list(isMember: (id: MemberId) => boolean): readonly MemberWatermark[] {
    const all = Array.from(this.#byId, ([id, watermark]) => ({ id, ...watermark }))
    const current = all.filter(({ id }) => isMember(id))
    const former = all
      .filter(({ id }) => !isMember(id))
      .sort((a, b) => Number(isEarlier(a, b)) - Number(isEarlier(b, a)))
    return current.concat(former.slice(0, Math.max(0, watermarksKeptMax - current.length)))
  }
}

/** Whether the first watermark is missing, or precedes the second. */
export function isEarlier(first: AckWatermark | undefined, second: AckWatermark): boolean {
  return first === undefined || first.epoch < second.epoch || (first.epoch === second.epoch && first.zxid < second.zxid)
}

/**
 * Whether this member's log, which ends at `lastZxid`, has lost entries that the member acknowledged (`watermark`).
 *
 * A shorter log does not count as a loss if the member has since accepted a later epoch, because that epoch's leader
 * may have truncated the log. This exception cannot hide a real loss: a faulty store loses its newest writes first, so
 * it would also have lost the later epoch.
 */
export function isBehind(
  watermark: AckWatermark,
  epochs: { readonly accepted: number; readonly current: number },
  lastZxid: Zxid,
): boolean {
  if (epochs.current !== watermark.epoch) return epochs.current < watermark.epoch
  return epochs.accepted <= watermark.epoch && lastZxid < watermark.zxid
}
