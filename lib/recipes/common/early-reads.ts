/**
 * An early read is sent right behind a write, without waiting for its result, which saves a round trip.
 *
 * Invariant: an early read counts only if it saw that write. A session responds in order, but the write may have been
 * held back or sent again, for example while its parent was created. The read is then stale, and must be repeated.
 */

/** Whether a read of a parent node reflects the creation of its child with this czxid. */
export function sawCreate(parent: { readonly pzxid: bigint } | undefined, czxid: bigint): boolean {
  return parent !== undefined && parent.pzxid >= czxid
}
