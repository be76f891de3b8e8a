/**
 * The ids that `idKeptMs` reserves. A node per id takes over 300 bytes, so they share the nodes `taken/@<hash>`. An entry
 * is the id's remaining time at the node's last write (6 bytes), the id's length (1 byte) and the id. Expired entries
 * are dropped by the next write, and the node expires with its last entry.
 *
 * Long ids, earlier feature levels and Apache ZooKeeper have a TTL node for each id.
 */
import { bufferOf } from '../../../base/bytes.ts'
import { stableHash } from '../../../base/stable-hash.ts'
import { ttlMsMax } from '../../tree/operation.ts'

const buckets = 4096
const headerBytes = 7
/** Each reservation copies its bucket. Ids that do not fit get their own nodes. */
export const bucketBytesMax = 0x1_0000

export const bucketOf = (name: string): string => `@${(stableHash(name) % buckets).toString(16)}`

export const fitsBucket = (name: string): boolean => /^[!-~]{1,255}$/.test(name)

function* entriesIn(
  bytes: ReturnType<typeof bufferOf>,
): Generator<readonly [start: number, end: number, leftMs: number]> {
  for (let start = 0; start + headerBytes <= bytes.length; ) {
    const end = start + headerBytes + (bytes[start + 6] as number)
    if (end <= bytes.length) yield [start, end, Math.min(bytes.readUIntBE(start, 6), ttlMsMax)]
    start = end
  }
}

/** Lists a bucket's ids, each with the time that it had left at the bucket's last write. */
export function idsIn(bucket: Uint8Array): (readonly [name: string, leftMs: number])[] {
  const bytes = bufferOf(bucket)
  return Array.from(entriesIn(bytes), ([start, end, leftMs]) => [
    bytes.toString('latin1', start + headerBytes, end),
    leftMs,
  ])
}

/** `ageMs` is the time since the bucket's last write. */
export function isKeptIn(bucket: Uint8Array | undefined, ageMs: number, name: string): boolean {
  const bytes = bucket && bufferOf(bucket)
  if (bytes === undefined || !bytes.includes(name, 0, 'latin1')) return false
  for (const [start, end, leftMs] of entriesIn(bytes))
    if (leftMs > ageMs && bytes.toString('latin1', start + headerBytes, end) === name) return true
  return false
}

/** Returns a bucket's data with a further id, and the time until its last id expires. */
export function withKeptId(
  bucket: Uint8Array | undefined,
  ageMs: number,
  name: string,
  keptMs: number,
): { readonly data: Uint8Array; readonly ttlMs: number } {
  const previous = bufferOf(bucket ?? new Uint8Array(0))
  const bytes = bufferOf(new Uint8Array(previous.length + headerBytes + name.length))
  bytes.set(previous)
  let [length, ttlMs] = [0, keptMs]
  for (const [start, end, leftMs] of entriesIn(previous)) {
    if (leftMs <= ageMs) continue
    if (start > length) bytes.copyWithin(length, start, end)
    bytes.writeUIntBE(leftMs - ageMs, length, 6)
    ttlMs = Math.max(ttlMs, leftMs - ageMs)
    length += end - start
  }
  bytes.writeUIntBE(keptMs, length, 6)
  bytes[length + 6] = name.length
  bytes.write(name, length + headerBytes, 'latin1')
  return { data: new Uint8Array(bytes.buffer, 0, length + headerBytes + name.length), ttlMs }
}
