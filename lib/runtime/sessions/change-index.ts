/**
 * Finds the changes of the change window that may concern a stream. Without it, each of a client's resumed streams
 * would decode every missed change.
 *
 * The index stores no paths, only the numbers of changes in a fixed number of hash buckets. A change is in at most
 * `depthMax + 3` buckets, so the index of the default window stays below 8 MiB whatever the paths are.
 */
import { fnv1a } from '../../base/stable-hash.ts'
import type { TreeChange } from '../../core/tree/operation.ts'
import { parentOf, segmentEnd } from '../../core/tree/path.ts'
import type { StreamRequest } from '../../ports/session-link.ts'

export type StreamScope = Pick<StreamRequest, 'path' | 'recursive'>

const bucketsMax = 16_381
/** A deeper subtree shares the bucket of its ancestor at this depth. */
const depthMax = 16

export class ChangeIndex {
  /** The index covers the changes from `first` until just before `end`. */
  readonly first: number
  #end: number
  readonly #buckets = new Map<number, number[]>()

  constructor(first: number) {
    this.first = first
    this.#end = first
  }

  get end(): number {
    return this.#end
  }

  /** Adds the change with the number `end`. */
  add({ type, path }: TreeChange): void {
    for (const hash of subtreeHashesOf(path)) this.#addTo(hash)
    this.#addTo(fnv1a(path))
    if (type !== 'changed' && path !== '/') this.#addTo(fnv1a(parentOf(path)))
    this.#end += 1
  }

  /** Returns the ascending numbers of all changes in the scope, and possibly of some others. */
  candidatesOf({ path, recursive }: StreamScope): readonly number[] {
    return this.#buckets.get(bucketOf(recursive ? (subtreeHashesOf(path).at(-1) as number) : fnv1a(path))) ?? []
  }

  #addTo(hash: number): void {
    const numbers = this.#buckets.get(bucketOf(hash))
    if (numbers === undefined) this.#buckets.set(bucketOf(hash), [this.#end])
    else if (numbers.at(-1) !== this.#end) numbers.push(this.#end)
  }
}

const bucketOf = (hash: number): number => (hash >>> 0) % bucketsMax

/** Hashes the subtrees that contain `path`, from the root down. Their seed differs from that of single nodes. */
function subtreeHashesOf(path: string): number[] {
  const hashes = [1]
  for (let start = 0; start + 1 < path.length && hashes.length <= depthMax; ) {
    const end = segmentEnd(path, start + 1)
    hashes.push(fnv1a(path.slice(start, end), hashes.at(-1)))
    start = end
  }
  return hashes
}
