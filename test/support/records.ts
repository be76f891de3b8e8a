/** Decodes a checkpoint chunk with the generic decoder, instead of the fast path that members use. */
import type { SnapshotRecord } from '../../lib/core/tree/operation.ts'
import { decode } from '../../lib/wire/cbor.ts'
import { snapshotRecord } from '../../lib/wire/log.ts'
import { list } from '../../lib/wire/schema.ts'

export const decodeRecords = (bytes: Uint8Array): readonly SnapshotRecord[] =>
  decode(list(snapshotRecord, bytes.length), bytes)
