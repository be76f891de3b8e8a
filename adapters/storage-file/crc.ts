/**
 * Incremental CRC-32. Works around Node's `crc32` discarding the running value when it is given an empty buffer without
 * backing memory. A wrong checksum would make intact data look damaged.
 */
import { crc32 } from 'node:zlib'

/** Extends the running CRC `before` with `bytes`. */
export function crcOf(bytes: Uint8Array, before = 0): number {
  return bytes.length === 0 ? before : crc32(bytes, before)
}
