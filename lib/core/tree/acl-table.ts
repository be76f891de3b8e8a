/**
 * The ACLs of a tree's nodes. Equal ACLs share one array, so an ACL takes heap once. A checkpoint repeats it for every
 * node. An ACL that only one node has costs a single map entry here, because every node may have its own.
 */
import { fnv1a } from '../../base/stable-hash.ts'
import { heapBytesOf, utf8BytesOf } from '../../base/text-bytes.ts'
import { type Acl, type AclEntry, areSame } from './acl.ts'

type Entries = readonly AclEntry[]

/** The heap of an ACL's array and its records here, and that of an entry apart from the characters of its id. */
const overhead = { acl: 150, entry: 100 } as const

const heapOf = (acl: Entries): number =>
  acl.reduce<number>((sum, { id }) => sum + overhead.entry + heapBytesOf(id), overhead.acl)

/** Returns an upper bound for the size of an ACL in a node's record. */
export const encodedBytesOf = (acl: Acl): number =>
  acl?.reduce(
    (sum, { scheme, id, permissions }) => sum + 7 + utf8BytesOf(scheme) + utf8BytesOf(id) + permissions.length,
    4,
  ) ?? 0

/** An inherited ACL begins with a mark, which grants nothing (inherited-acl.ts). */
const isMarked = (acl: Entries): boolean => acl[0]?.permissions === ''

/** The hash has 30 bits, so that V8 stores it without an allocation. */
const hashOf = (acl: Entries): number =>
  acl.reduce((hash, { scheme, id, permissions }) => fnv1a(permissions, fnv1a(id, fnv1a(scheme, hash))), 1) >>> 2

export class AclTable {
  /** The heap of the distinct ACLs. */
  heapBytes = 0
  /** The size of all nodes' ACLs in a checkpoint. */
  encodedBytes = 0
  /** The number of nodes that follow their parent's ACL. */
  heirs = 0
  /** An ACL that collides with another is not shared, and counts for each of its nodes. */
  readonly #byHash = new Map<number, Entries>()
  /** The ACLs that have had several nodes. */
  readonly #shared = new Map<Acl, { nodes: number; readonly bytes: number }>()
  /** The stored array for an equal one. All heirs of a node arrive with the same array, which is then hashed only once. */
  readonly #aliases = new WeakMap<Entries, Entries>()

  /** Call this when a node gets the ACL. The node must keep the returned array. */
  add(acl: Acl): Acl {
    if (acl === undefined) return undefined
    const stored = this.#shared.has(acl) ? acl : this.#find(acl)
    if (isMarked(acl)) this.heirs += 1
    if (stored === undefined) {
      this.heapBytes += heapOf(acl)
      this.encodedBytes += encodedBytesOf(acl)
      return acl
    }
    const usage = this.#shared.get(stored) ?? { nodes: 1, bytes: encodedBytesOf(stored) }
    if (usage.nodes === 1) this.#shared.set(stored, usage)
    usage.nodes += 1
    this.encodedBytes += usage.bytes
    return stored
  }

  /** Returns the stored ACL that equals this one. If there is none, this one becomes the stored one. */
  #find(acl: Entries): Entries | undefined {
    const alias = this.#aliases.get(acl)
    if (this.#shared.has(alias)) return alias
    const hash = hashOf(acl)
    const known = this.#byHash.get(hash)
    if (known === undefined) this.#byHash.set(hash, acl)
    if (known === undefined || !areSame(known, acl)) return undefined
    if (isMarked(acl) && known !== acl) this.#aliases.set(acl, known)
    return known
  }

  /** Like `encodedBytesOf`, but does not measure a shared ACL again. */
  bytesOf(acl: Acl): number {
    return acl === undefined ? 0 : (this.#shared.get(acl)?.bytes ?? encodedBytesOf(acl))
  }

  /** Call this with the array from `add` when the node loses the ACL. */
  remove(acl: Acl): void {
    if (acl === undefined) return
    const usage = this.#shared.get(acl)
    if (isMarked(acl)) this.heirs -= 1
    this.encodedBytes -= this.bytesOf(acl)
    if (usage !== undefined && --usage.nodes > 0) return
    this.#shared.delete(acl)
    this.heapBytes -= heapOf(acl)
    const hash = hashOf(acl)
    if (this.#byHash.get(hash) === acl) this.#byHash.delete(hash)
  }
}

/** The number of ids and short texts that a restoration remembers. */
const rememberedMax = 20_000

/**
 * Lets the ACLs of a snapshot share their entries and texts. Before the snapshot, an inherited ACL shared them with that
 * of the parent, and an application's ACLs often did with each other.
 */
export class RestoredAcls {
  readonly #byId = new Map<string, AclEntry[]>()
  readonly #texts = new Map<string, string>()

  share(acl: Acl): Acl {
    if (this.#byId.size + this.#texts.size > rememberedMax) {
      this.#byId.clear()
      this.#texts.clear()
    }
    return acl?.map((entry) => this.#shareEntry(entry))
  }

  #shareEntry({ scheme, id, permissions }: AclEntry): AclEntry {
    const known = this.#byId.get(id) ?? []
    const same = known.find((other) => other.permissions === permissions && other.scheme === scheme)
    if (same !== undefined) return same
    const entry = { scheme: this.#shareText(scheme), id: known[0]?.id ?? id, permissions: this.#shareText(permissions) }
    this.#byId.set(entry.id, [entry, ...known.slice(0, 7)])
    return entry
  }

  #shareText(text: string): string {
    if (!this.#texts.has(text)) this.#texts.set(text, text)
    return this.#texts.get(text) as string
  }
}
