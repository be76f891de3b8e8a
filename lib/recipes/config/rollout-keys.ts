/**
 * Publishing a key cancels a rollout of that key, even if the publisher may not read the rollout. For such a publisher,
 * the data of `.history` lists the rollout's keys. It lists hashes, because `.history` may be more open than their names.
 */
import type { RecipeSession } from '../../api/recipe-context.ts'
import { stableHash } from '../../base/stable-hash.ts'
import { areSame } from '../../core/tree/acl.ts'
import { keysIn } from '../../core/tree/copied-keys.ts'
import { featureLevels } from '../../core/zab/features.ts'
import { fromJson, toJson } from '../common/json.ts'
import { isPublic, type ValueAcl } from './value-acls.ts'

/**
 * Returns the data of `.history` for a rollout with this data, given the ACLs of its existing keys. There is none if
 * the publishers of its keys can read the rollout, now and after `setAcl` on the keys.
 */
export function keyHashes(
  session: RecipeSession,
  rollOut: Uint8Array,
  keys: readonly string[],
  acls: readonly ValueAcl[],
): Uint8Array | undefined {
  if (acls.every(({ acl }) => isPublic(acl))) return undefined
  const followsKeys = (session.level ?? 0) >= featureLevels['0.9.0'] && keysIn(rollOut).length > 0
  // A tree cache needs access to all keys, but a cache of the root does not.
  const excludesRootCache = keys.includes('') && acls.some(({ acl }) => !areSame(acl, acls[0]?.acl))
  return followsKeys && !excludesRootCache ? undefined : toJson(keys.map(stableHash))
}

/** Whether the data of `.history` lists any of the keys. */
export function listsAny(history: Uint8Array | undefined, keys: Iterable<string>): boolean {
  const listed = fromJson(history)
  const hashes = new Set<unknown>(Array.isArray(listed) ? listed : [])
  return [...keys].some((key) => hashes.has(stableHash(key)))
}
