/**
 * The fast path for restoring leaves from a checkpoint. Most nodes in a large tree are leaves with the same parent as
 * the preceding node. Such leaves are validated and copied as raw bytes, without allocating strings or objects.
 *
 * The fast path handles only the common ("plain") case: a persistent leaf with a short ASCII name. Every other node,
 * valid or not, is decoded into a snapshot record and restored normally.
 */
/**
 * The byte ranges of a leaf's path and packed fields in a checkpoint buffer. A function that receives this object must
 * not retain `source` after returning.
 */
export interface EncodedLeaf {
  readonly source: Uint8Array
  readonly pathStart: number
  readonly pathEnd: number
  readonly packedStart: number
  readonly packedEnd: number
}

export const slash = 0x2f
const dot = 0x2e

/**
 * The maximum length of a node name that is stored inline with a packed leaf and can be restored through the fast path.
 */
export const plainNameMax = 255

/**
 * Returns the offset of the leaf's name if its path is `prefix` followed by a valid name in printable ASCII. Otherwise
 * returns undefined.
 */
export function startOfPlainName({ source, pathStart, pathEnd }: EncodedLeaf, prefix: Uint8Array): number | undefined {
  const start = pathStart + prefix.length
  if (start >= pathEnd || pathEnd - start > plainNameMax) return undefined
  for (let index = 0; index < prefix.length; index += 1) {
    if (source[pathStart + index] !== prefix[index]) return undefined
  }
  // A leading dot may mean `.` or `..`. Such names are rare, so leave them all to the slow path.
  if (source[start] === dot) return undefined
  for (let index = start; index < pathEnd; index += 1) {
    const byte = source[index] as number
    if (byte <= 0x1f || byte >= 0x7f || byte === slash) return undefined
  }
  return start
}

/** The bytes of a leaf in its slot: the packed fields, followed by the name in Latin-1. */
export interface StoredLeaf {
  readonly source: Uint8Array
  readonly packedStart: number
  readonly nameStart: number
  readonly nameEnd: number
}
