/** Uploads a snapshot of a member's state in parts, while the member keeps serving. */

import type { Zxid } from '../../base/zxid.ts'
import type { Peer } from '../../core/peer.ts'
import type { FrozenState } from '../../core/tree/frozen-state.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Entropy } from '../../ports/entropy.ts'
import { sleep } from '../../system/sleep.ts'
import { freezeRetryMs, writeSnapshot } from '../store/snapshot-file.ts'
import { encodeHead, formatName, type Head, objectBytes } from './layout.ts'

interface SnapshotUpload extends Pick<Head, 'keys' | 'origin'> {
  readonly peer: Peer
  readonly directory: string
  readonly clock: Clock
  readonly entropy: Entropy
  readonly put: (name: string, bytes: Uint8Array) => Promise<void>
  /** Whether the state may be uploaded as it is now. */
  readonly mayBegin: () => boolean
  /** Called with the snapshot's zxid before any later entry is applied. */
  readonly onBegun?: ((zxid: Zxid) => void) | undefined
}

/** Resolves with the snapshot's zxid and the name of its head, or with undefined if it may not begin. */
export async function uploadSnapshot(
  { peer, directory, keys, origin, clock, entropy, put, mayBegin, onBegun }: SnapshotUpload,
  signal: AbortSignal,
): Promise<{ readonly zxid: Zxid; readonly name: string } | undefined> {
  let frozen = peer.state.tryFreeze()
  for (; frozen === undefined; frozen = peer.state.tryFreeze()) {
    await sleep(clock, freezeRetryMs, signal)
    signal.throwIfAborted()
  }
  const state: FrozenState = frozen
  const { zxid } = state
  const wallMs = clock.wallNow()
  const head = encodeHead(zxid, { configurations: peer.zab.configurations.at(zxid), keys, origin, takenAt: wallMs })
  const object = { directory, zxid, reference: Buffer.from(entropy.bytes(8)).readBigUInt64BE() }
  const parts = { begun: 0, stored: 0, hasFailed: false, uploads: Promise.resolve() }
  let [chunks, size] = [[] as Buffer[], 0]
  const endPart = (): void => {
    const [name, bytes] = [formatName({ ...object, kind: 'part', number: parts.begun }), Buffer.concat(chunks)]
    ;[chunks, size] = [[], 0]
    parts.begun += 1
    parts.uploads = parts.uploads.then(() => put(name, bytes))
    parts.uploads.then(
      () => (parts.stored += 1),
      () => (parts.hasFailed = true),
    )
  }
  const write = async (chunk: Buffer): Promise<void> => {
    if (size >= objectBytes) endPart()
    chunks.push(chunk)
    size += chunk.length
    await new Promise<void>((resolve) => clock.defer(resolve))
    // Wait for a slow store, unless a joining member needs the state. The rest is then buffered to release it sooner.
    while (parts.begun - parts.stored > 1 && !state.isAwaited && !parts.hasFailed) await sleep(clock, freezeRetryMs)
    if (parts.hasFailed) await parts.uploads
  }
  try {
    if (!mayBegin()) return undefined
    onBegun?.(zxid)
    const isSound = (): boolean => peer.zab.health === 'sound'
    await writeSnapshot(write, { cluster: peer.status.cluster, wallMs, state, isSound }, signal)
  } finally {
    state.release()
  }
  endPart()
  await parts.uploads
  const name = formatName({ ...object, kind: 'head', number: parts.begun })
  await put(name, head)
  return { zxid, name }
}
