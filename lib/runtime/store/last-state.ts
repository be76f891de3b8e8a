/**
 * Finds the last state of a stopped member's store from which a backup can be restored. That is the end of its log,
 * unless an entry cannot be applied or has damaged the state.
 */
import { CoordError } from '../../base/errors.ts'
import { type Zxid, zxidFrom, zxidPlus, zxidZero } from '../../base/zxid.ts'
import { ReplicatedState } from '../../core/state/apply.ts'
import { describeEntry, EntryFailure } from '../../core/state/entry-failure.ts'
import { TreeRestoration } from '../../core/state/restoration.ts'
import { ConfigurationHistory } from '../../core/zab/configuration-history.ts'
import { foundedConfigurations } from '../../core/zab/membership-state.ts'
import type { StoredState } from '../../ports/storage.ts'
import { decodeBatch } from '../../wire/log.ts'
import { decodeMembershipState, decodeSnapshotHead, encodeSlice, readRecords } from '../../wire/stored.ts'
import { clusterOf } from '../member-identity.ts'
import { LogReplay, requireKnownLevel } from './log-replay.ts'
import { chunkBytesAim } from './snapshot-file.ts'

export interface LastState {
  readonly cluster: string
  readonly state: ReplicatedState
  /** Why the end of the log was not reached. */
  readonly failure: Error | undefined
  readonly leftOut: readonly LeftOutEntry[]
}

interface LeftOutEntry {
  /** The entry's zxid, operation and path. */
  readonly text: string
  /** Whether the entry precedes the one that cannot be applied, so that its writer may have seen it succeed. */
  readonly wasApplied: boolean
}

export function findLastState(stored: StoredState): LastState {
  const cluster = clusterOf(stored)
  const zxids = zxidsAfterCheckpoint(stored)
  if (cluster === undefined || (stored.checkpoint === undefined && zxids.length === 0))
    throw new CoordError('COORD_SNAPSHOT_FAILED', 'the store holds no data: its member has never joined an ensemble')
  const whole = attempt(stored, undefined)
  if (whole instanceof ReplicatedState) return { cluster, state: whole, failure: undefined, leftOut: [] }
  // An earlier entry may have damaged the state without throwing, so bisect. The first guess is that none has.
  let good = 0
  let bad = whole instanceof EntryFailure ? zxids.indexOf(whole.zxid) + 1 : zxids.length
  for (let count = bad - 1; count > good; count = (good + bad) >> 1) {
    if (attempt(stored, zxids[count]) instanceof ReplicatedState) good = count
    else bad = count
  }
  const state = attempt(stored, zxids[good])
  if (!(state instanceof ReplicatedState) || state.lastZxid === zxidZero) throw whole
  return { cluster, state, failure: whole, leftOut: entriesAfter(stored, state.lastZxid, whole) }
}

function zxidsAfterCheckpoint({ checkpoint, records }: StoredState): Zxid[] {
  return records
    .filter(({ last }) => last > (checkpoint?.zxid ?? zxidZero))
    .flatMap(({ first, last }) =>
      Array.from({ length: Number(last - first) + 1 }, (_, n) => zxidPlus(zxidFrom(first), n)),
    )
}

/** Returns the state before the entry `stop`, or the reason why it cannot be built or restored. */
function attempt(stored: StoredState, stop: Zxid | undefined): ReplicatedState | Error {
  let state: ReplicatedState
  try {
    state = replay(stored, stop)
  } catch (error) {
    if (error instanceof EntryFailure) return error
    throw error
  }
  try {
    const [frozen, copy] = [state.freeze(), new TreeRestoration()]
    while (!frozen.isDone) readRecords(encodeSlice(frozen, chunkBytesAim), copy)
    copy.finish()
    return state
  } catch (cause) {
    return new Error(`the state at the end of the log cannot be restored: ${(cause as Error).message}`, { cause })
  }
}

function replay({ values, checkpoint, records }: StoredState, stop: Zxid | undefined): ReplicatedState {
  const [head, ...chunks] = checkpoint?.chunks ?? []
  const configurations = new ConfigurationHistory(
    head === undefined
      ? foundedConfigurations(decodeMembershipState(values.get('belonging') as Uint8Array))
      : decodeSnapshotHead(head).configurations,
  )
  requireKnownLevel(configurations)
  const tree = new TreeRestoration()
  for (const chunk of chunks) readRecords(chunk, tree)
  const state = new ReplicatedState(head && tree.finish())
  const log = new LogReplay(state, configurations)
  for (const { first, last, bytes } of records) {
    if (last <= state.lastZxid) continue
    if (stop !== undefined && first >= stop) break
    const batch = decodeBatch(bytes)
    if (batch.previous !== state.lastZxid) throw new CoordError('COORD_STORE_DAMAGED', "the store's log has a gap")
    const requests = stop === undefined || last < stop ? batch.requests : batch.requests.slice(0, Number(stop - first))
    for (const _slice of log.apply({ ...batch, requests }));
  }
  return state
}

function entriesAfter({ records }: StoredState, kept: Zxid, failure: Error): LeftOutEntry[] {
  return records
    .filter(({ last }) => last > kept)
    .flatMap(({ bytes }) => {
      const { first, requests } = decodeBatch(bytes)
      return requests.flatMap((request, index) => {
        const zxid = zxidPlus(first, index)
        const wasApplied = !(failure instanceof EntryFailure) || zxid < failure.zxid
        return zxid > kept ? { text: describeEntry(zxid, request), wasApplied } : []
      })
    })
}
