/**
 * The keys of a store. All keys share one prefix, so the application can keep its own keys in the same database.
 *
 *     coord/bound                     the token of commit-bound.ts; not sealed, absent before 0.8.0
 *     coord/id                        8 random bytes that identify an on-disk store; not sealed, absent before 0.3.0
 *     coord/log/<last zxid>           a log record, keyed by its last zxid in 16 hex digits
 *     coord/manifest                  the checkpoint: first = zxid, last = chunk count, link = last chunk;
 *                                     the body is the generation under which the chunks are stored
 *     coord/seal                      a summary of the store's contents: first = commit count, last = last zxid
 *     coord/snapshot/<gen>/<index>    a chunk: first = zxid, last = index, link = previous chunk; generation and
 *                                     index count down, in 8 hex digits each
 *     coord/value/<name>              a small value
 *
 * A new checkpoint is written as the next generation, alongside the current checkpoint, and then the manifest switches
 * to it.
 *
 * The key order minimizes write amplification. LevelDB rewrites every table whose key range overlaps a new table, and a
 * new table holds the tail of the log, the seal and recently staged chunks. Because log keys ascend towards the seal
 * and chunk keys descend towards it, these keys are adjacent and their range contains no older data.
 */
const prefix = 'coord/'

export const boundKey: string = `${prefix}bound`
/** A key that never has a value. Deleting it shows whether the database accepts writes. */
export const unusedKey: string = `${prefix}probe`
export const idKey: string = `${prefix}id`
export const sealKey: string = `${prefix}seal`
export const manifestKey: string = `${prefix}manifest`
export const valuePrefix: string = `${prefix}value/`
export const logPrefix: string = `${prefix}log/`
export const snapshotPrefix: string = `${prefix}snapshot/`

const downwards = (number: number): string => (0xffff_ffff - number).toString(16).padStart(8, '0')

export const valueKey = (name: string): string => valuePrefix + name
export const logKey = (last: bigint): string => logPrefix + last.toString(16).padStart(16, '0')
export const generationPrefix = (generation: number): string => `${snapshotPrefix}${downwards(generation)}/`
export const chunkKey = (generation: number, index: number): string => generationPrefix(generation) + downwards(index)

/** Extracts the chunk index from a chunk key. */
export const indexOf = (key: string): number => 0xffff_ffff - Number.parseInt(key.slice(-8), 16)

/**
 * Returns the range of keys with the prefix `start`, which must end in `/`. The upper bound uses `0`, the next
 * character after `/`.
 */
export function rangeOf(start: string): { gte: string; lt: string } {
  return { gte: start, lt: `${start.slice(0, -1)}0` }
}

/** The range that covers all keys of a store. */
export const everything: { gte: string; lt: string } = rangeOf(prefix)
