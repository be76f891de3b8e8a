/** The encoding of a snapshot file's head, chunks and tail. runtime/store/snapshot-file.ts defines the file layout. */

import type { Zxid } from '../base/zxid.ts'
import type { SnapshotRecord } from '../core/tree/operation.ts'
import { decode, encode } from './cbor.ts'
import { snapshotRecord, zxid } from './log.ts'
import { copied, list, natural, struct, text } from './schema.ts'

interface SnapshotFileHead {
  /** The id of the ensemble that the snapshot was taken from. */
  readonly cluster: string
  readonly zxid: Zxid
  /** Wall-clock time of the snapshot. */
  readonly wallMs: number
  /** The number of records. */
  readonly records: number
}

/** The trailer of a snapshot file. A file without it is truncated. */
interface SnapshotFileTail {
  readonly chunks: number
  /** SHA-256 of everything before the tail. */
  readonly digest: Uint8Array
}

const head = struct<SnapshotFileHead>({ cluster: text(128), zxid, wallMs: natural, records: natural })
const tail = struct<SnapshotFileTail>({ chunks: natural, digest: copied(32) })
/** A chunk of records. It is decoded by `readRecords` in stored.ts. */
const chunk = list(snapshotRecord, 0x1_0000)

export const encodeFileHead = (value: SnapshotFileHead): Uint8Array => encode(head, value)
export const decodeFileHead = (bytes: Uint8Array): SnapshotFileHead => decode(head, bytes)
export const encodeFileTail = (value: SnapshotFileTail): Uint8Array => encode(tail, value)
export const decodeFileTail = (bytes: Uint8Array): SnapshotFileTail => decode(tail, bytes)
export const encodeFileChunk = (value: readonly SnapshotRecord[]): Uint8Array => encode(chunk, value)
