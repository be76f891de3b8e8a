/**
 * Chooses the state that a running member exports. A member applies its log only under a leader, so without one, its
 * state can lack acknowledged writes: after a restart, all since the last checkpoint. The rest of the log is then
 * applied to a copy. That includes entries whose outcome is unknown, which a new leader might have committed too.
 */

import { CoordError, messageOf } from '../../base/errors.ts'
import { zxidZero } from '../../base/zxid.ts'
import type { Peer } from '../../core/peer.ts'
import { ReplicatedState } from '../../core/state/apply.ts'
import { TreeRestoration } from '../../core/state/restoration.ts'
import type { FrozenState } from '../../core/tree/frozen-state.ts'
import { ConfigurationHistory } from '../../core/zab/configuration-history.ts'
import type { Clock } from '../../ports/clock.ts'
import { setImmediate } from '../../system/ambient.ts'
import { sleep } from '../../system/sleep.ts'
import { decodeBatch, encodeBatch } from '../../wire/log.ts'
import { encodeSlice, readRecords } from '../../wire/stored.ts'
import { LogReplay } from './log-replay.ts'
import { chunkBytesAim, freezeRetryMs, type SnapshotSource } from './snapshot-file.ts'

export interface ExportingMember {
  readonly clock: Clock
  readonly isVolatile: boolean
  peer(): Peer | undefined
  isServing(): boolean
  isStopped(): boolean
  readonly isSound: () => boolean
  /** Whether the process has room for a second tree of this size. */
  fitsCopy(state: ReplicatedState): boolean
}

const remedy = 'To save a store, stop its member and run `embedded-coord snapshot FILE --store DIR`'

/** Waits while another view of the state exists, and while the replica has diverged from the others. */
export async function backupSourceOf(
  member: ExportingMember,
  signal: AbortSignal | undefined,
): Promise<SnapshotSource> {
  const { clock, isSound } = member
  for (;;) {
    const peer = member.peer()
    if (peer === undefined || peer.zab.log.last === zxidZero || peer.zab.machine.isDropped)
      throw new CoordError('COORD_NO_QUORUM', `this member has not loaded any data yet. ${remedy}`)
    const clockMs = peer.logClockAt(clock.now())
    const source = { cluster: peer.status.cluster ?? '', wallMs: clock.wallNow(), isSound }
    const isBehind = !member.isServing() && peer.zab.log.last > peer.state.lastZxid
    // A member without a store has applied all that it knows to be committed, and has no other way to save it.
    const replays = isBehind && (!member.isVolatile || member.fitsCopy(peer.state))
    const frozen = isSound() ? peer.state.tryFreeze(replays ? 0 : clockMs) : undefined
    if (frozen !== undefined)
      return { ...source, state: replays ? (await replayed(member, peer, frozen, signal)).freeze(clockMs) : frozen }
    await sleep(clock, freezeRetryMs)
    signal?.throwIfAborted()
    if (member.isStopped()) throw new CoordError('COORD_CLOSED')
  }
}

async function replayed(
  member: ExportingMember,
  { zab, state }: Peer,
  frozen: FrozenState,
  signal: AbortSignal | undefined,
): Promise<ReplicatedState> {
  const nextTurn = async (largest: ReplicatedState): Promise<void> => {
    if (!member.isVolatile && !member.fitsCopy(largest)) throw new Error('the copy does not fit into memory')
    // Like the writes to the file, the copy must not wait for a test's virtual clock.
    await new Promise((resolve) => setImmediate(resolve))
    signal?.throwIfAborted()
  }
  try {
    // A leader may appear in any later turn, and the log then changes and recycles its bytes.
    const batches = zab.log.after(frozen.zxid).map((batch) => new Uint8Array(encodeBatch(batch)))
    const configurations = new ConfigurationHistory(zab.configurations.at(frozen.zxid))
    const tree = new TreeRestoration()
    while (!frozen.isDone) {
      readRecords(encodeSlice(frozen, chunkBytesAim), tree)
      await nextTurn(state)
    }
    const copy = new ReplicatedState(tree.finish())
    const log = new LogReplay(copy, configurations)
    for (const bytes of batches) for (const _slice of log.apply(decodeBatch(bytes))) await nextTurn(copy)
    return copy
  } catch (cause) {
    signal?.throwIfAborted()
    const reason = `this member has no leader, and cannot apply its log to a copy of its data: ${messageOf(cause)}`
    throw new CoordError('COORD_SNAPSHOT_FAILED', `${reason}. ${remedy}`, { cause })
  } finally {
    frozen.release()
  }
}
