/**
 * The changes of one entry. A recursive delete can remove millions of nodes that were stored outside the heap, so a
 * long list keeps its deletions outside the heap too.
 */
import type { TreeChange } from './operation.ts'

/** An array of changes, or `PackedChanges`. */
export interface ChangeList {
  readonly length: number
  at(index: number): TreeChange | undefined
  slice(start: number, end: number): TreeChange[]
}

const blockLength = 1024
/** The length from which a list is packed. */
export const unpackedChangesMax: number = 16 * blockLength
/** The paths of a deep tree share their memory, so copying them would take more. */
const packedPathMax = 1024

interface PackedBlock {
  /** A JSON array of each deletion's path, and the indexes of its ACL and its parent's ACL. */
  readonly bytes: Uint8Array
  readonly acls: readonly TreeChange['acl'][]
}

export class PackedChanges implements ChangeList {
  readonly #blocks: (TreeChange[] | PackedBlock)[] = []
  #last: TreeChange[] = []
  #unpacked: { readonly block: PackedBlock; readonly changes: readonly TreeChange[] } | undefined

  constructor(changes: readonly TreeChange[]) {
    for (const change of changes) this.push(change)
  }

  get length(): number {
    return this.#blocks.length * blockLength + this.#last.length
  }

  /** The changes that are still objects. It omits the packed blocks, which contain only deletions. */
  get abridged(): TreeChange[] {
    return [...this.#blocks, this.#last].flatMap((block) => (Array.isArray(block) ? block : []))
  }

  push(change: TreeChange): void {
    const last = this.#last
    if (last.push(change) < blockLength) return
    const packs =
      this.length > unpackedChangesMax &&
      last.every(({ type, path }) => type === 'deleted' && path.length <= packedPathMax)
    this.#blocks.push(packs ? pack(last) : last)
    this.#last = []
  }

  at(index: number): TreeChange | undefined {
    if (index >= this.length) return undefined
    const block = this.#blocks[Math.floor(index / blockLength)] ?? this.#last
    if (Array.isArray(block)) return block[index % blockLength]
    if (this.#unpacked?.block !== block) this.#unpacked = { block, changes: unpack(block) }
    return this.#unpacked.changes[index % blockLength]
  }

  slice(start: number, end: number): TreeChange[] {
    return Array.from(
      { length: Math.min(end, this.length) - start },
      (_, index) => this.at(start + index) as TreeChange,
    )
  }
}

function pack(deletions: readonly TreeChange[]): PackedBlock {
  const indexes = new Map<TreeChange['acl'], number>()
  const indexOf = (acl: TreeChange['acl']): number => indexes.get(acl) ?? indexes.set(acl, indexes.size).size - 1
  const rows = deletions.map(({ path, acl, parentAcl }) => [path, indexOf(acl), indexOf(parentAcl)])
  return { bytes: new TextEncoder().encode(JSON.stringify(rows)), acls: [...indexes.keys()] }
}

function unpack({ bytes, acls }: PackedBlock): TreeChange[] {
  const rows = JSON.parse(new TextDecoder().decode(bytes)) as readonly (readonly [string, number, number])[]
  return rows.map(([path, own, parent]) => ({
    type: 'deleted',
    path,
    acl: acls[own],
    parentAcl: acls[parent],
    data: undefined,
  }))
}
