/**
 * The encoding of a snapshot file's head and tail. Its chunks are those of a checkpoint (stored.ts), and
 * runtime/store/snapshot-file.ts defines the file layout.
 */

import type { Zxid } from '../base/zxid.ts'
import { decode, encode } from './cbor.ts'
import { zxid } from './log.ts'
import { copied, natural, struct, text } from './schema.ts'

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

export const encodeFileHead = (value: SnapshotFileHead): Uint8Array => encode(head, value)
export const decodeFileHead = (bytes: Uint8Array): SnapshotFileHead => decode(head, bytes)
export const encodeFileTail = (value: SnapshotFileTail): Uint8Array => encode(tail, value)
export const decodeFileTail = (bytes: Uint8Array): SnapshotFileTail => decode(tail, bytes)
