/**
 * The ids that `idKeptMs` reserves. A node per id takes over 300 bytes, so they share the nodes `taken/@<hash>`. An entry
 * is the id's remaining time at the node's last write (6 bytes), the id's length (1 byte) and the id. Expired entries
 * are dropped by the next write, and the node expires with its last entry.
 *
 * Long ids, earlier feature levels and Apache ZooKeeper have a TTL node for each id.
 */
import { latin1At, roomFor } from '../../../base/bytes.ts'
import { stableHash } from '../../../base/stable-hash.ts'
import { ttlMsMax } from '../../tree/operation.ts'

const buckets = 4096
const headerBytes = 7
/** Each reservation copies its bucket. Ids that do not fit get their own nodes. */
export const bucketBytesMax = 0x1_0000

export const bucketOf = (name: string): string => `@${(stableHash(name) % buckets).toString(16)}`

export const fitsBucket = (name: string): boolean => /^[!-~]{1,255}$/.test(name)

const noIds = new Uint8Array(0)

/** Calls `visit` for each complete entry, until it returns true. Returns whether it has. */
function someEntry(bucket: Uint8Array, visit: (start: number, end: number, leftMs: number) => unknown): boolean {
  for (let start = 0; start + headerBytes <= bucket.length; ) {
    const end = start + headerBytes + (bucket[start + 6] as number)
    let leftMs = 0
    for (let at = start; at < start + 6; at += 1) leftMs = leftMs * 256 + (bucket[at] as number)
    if (end <= bucket.length && visit(start, end, Math.min(leftMs, ttlMsMax)) === true) return true
    start = end
  }
  return false
}

function setLeftMs(bucket: Uint8Array, start: number, ms: number): void {
  for (let at = start + 5, rest = ms; at >= start; at -= 1, rest = Math.floor(rest / 256)) bucket[at] = rest & 0xff
}

/** Lists a bucket's ids, each with the time that it had left at the bucket's last write. */
export function idsIn(bucket: Uint8Array): (readonly [name: string, leftMs: number])[] {
  const ids: (readonly [string, number])[] = []
  someEntry(bucket, (start, end, leftMs) => ids.push([latin1At(bucket, start + headerBytes, end), leftMs]))
  return ids
}

/** `ageMs` is the time since the bucket's last write. */
export function isKeptIn(data: Uint8Array | undefined, ageMs: number, name: string): boolean {
  const bucket = data ?? noIds
  return someEntry(bucket, (start, end, leftMs) => {
    if (leftMs <= ageMs || end - start - headerBytes !== name.length) return false
    // Ids tend to differ at their end.
    for (let back = 1; back <= name.length; back += 1)
      if (bucket[end - back] !== name.charCodeAt(name.length - back)) return false
    return true
  })
}

/** Returns a bucket's data with a further id, which must fit, and the time until its last id expires. */
export function withKeptId(
  data: Uint8Array | undefined,
  ageMs: number,
  name: string,
  keptMs: number,
): { readonly data: Uint8Array; readonly ttlMs: number } {
  const bucket = data ?? noIds
  const bytes = roomFor(bucket.length + headerBytes + name.length)
  bytes.set(bucket)
  let [length, ttlMs] = [0, keptMs]
  someEntry(bucket, (start, end, leftMs) => {
    if (leftMs <= ageMs) return
    if (start > length) bytes.copyWithin(length, start, end)
    setLeftMs(bytes, length, leftMs - ageMs)
    ttlMs = Math.max(ttlMs, leftMs - ageMs)
    length += end - start
  })
  setLeftMs(bytes, length, keptMs)
  bytes[length + 6] = name.length
  for (let at = 0; at < name.length; at += 1) bytes[length + headerBytes + at] = name.charCodeAt(at)
  return { data: length === bucket.length ? bytes : bytes.subarray(0, length + headerBytes + name.length), ttlMs }
}
