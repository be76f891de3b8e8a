/**
 * A non-cryptographic string hash that is identical in every process and version, so that members can reach the same
 * decision without communicating. It is not suitable for secrets or for attacker-chosen input.
 */
const prime = 0x0100_0193

/** Returns a 32-bit hash: FNV-1a followed by a finalizer, so that a change in the last character affects all bits. */
export function stableHash(text: string): number {
  return mixed(fnv1a(text))
}

/** Returns a hash function for strings with a common prefix. The prefix is hashed only once. */
export function stableHashesAfter(beginning: string): (rest: string) => number {
  const seed = fnv1a(beginning)
  return (rest) => mixed(fnv1a(rest, seed))
}

/** Computes FNV-1a as a signed 32-bit integer. Pass the hash of a prefix as `seed` to continue from it. */
export function fnv1a(text: string, seed: number = 0x811c_9dc5): number {
  let hash = seed
  for (let index = 0; index < text.length; index++) hash = Math.imul(hash ^ text.charCodeAt(index), prime)
  return hash
}

function mixed(seed: number): number {
  let hash = Math.imul(seed ^ (seed >>> 16), 0x85eb_ca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}
