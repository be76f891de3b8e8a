/**
 * The ACLs of shared ancestors, such as `/jobs`, and of the nodes that other identities create in them.
 *
 * A shared ancestor has the ACL of the recipe that created it, then a marker, then entries that only permit creating.
 * The marker grants nothing. It keeps these rules away from ACLs that an application has written itself.
 */
import { featureLevel } from '../features.ts'
import { featureLevels } from '../old-rules/levels.ts'
import { type Acl, type AclEntry, aclLimits, type Identity, isPermitted, noIdentities, openAcl } from './acl.ts'
import type { CreateMode, EntryStamp } from './operation.ts'
import type { Znode } from './znode.ts'

interface Writer {
  readonly identities: readonly Identity[]
  readonly stamp: EntryStamp
}

const marker: AclEntry = { scheme: 'world', id: 'anyone', permissions: '' }
const isMarker = (entry: AclEntry | undefined): boolean => entry?.scheme === 'world' && entry.permissions === ''

/** Returns the ACL of a shared ancestor in which `creators` may create children, unless it would be too long. */
export function withCreators(acl: Acl, creators: readonly Identity[]): Acl {
  if (acl === undefined || creators.length === 0 || isPermitted(acl, 'c', noIdentities)) return acl
  if (acl.length + creators.length >= aclLimits.entries) return acl
  const added = creators.map(({ scheme, id }) => ({ scheme, id, permissions: 'c' }))
  return [...acl.filter((entry) => !isMarker(entry)), marker, ...added]
}

/** Reverses `withCreators`. Returns any other ACL unchanged. */
export function withoutCreators<A extends Acl>(acl: A): A | readonly AclEntry[] {
  if (acl?.at(-1)?.permissions !== 'c') return acl
  const index = acl.findLastIndex(({ permissions }) => permissions !== 'c')
  return index > 0 && isMarker(acl[index]) ? acl.slice(0, index) : acl
}

/** Whether the ACL marks a shared ancestor. Log entries below the feature level of 0.5.0 ignore the marker. */
export function isShared({ stamp }: Writer, acl: Acl): boolean {
  return withoutCreators(acl) !== acl && (stamp.level ?? featureLevel) >= featureLevels['0.5.0']
}

/**
 * Returns the ACL to store for a new node. It ends with the marker if the writer may create the node only because
 * its parent is shared. Containers and TTL nodes are deleted automatically, and need no marker.
 */
export function childAcl(writer: Writer, parentAcl: Acl, mode: CreateMode, acl: Acl): Acl {
  if (!isShared(writer, parentAcl) || mode === 'container' || mode.endsWith('ttl')) return acl
  const entries = acl ?? openAcl
  if (entries.some(isMarker) || entries.length >= aclLimits.entries) return acl
  return isPermitted(withoutCreators(parentAcl), 'cd', writer.identities) ? acl : [...entries, marker]
}

/**
 * Whether a shared ancestor lets the writer delete a child although it grants no delete permission: the child must be
 * marked, and grant that permission itself. A missing child passes, so that it is reported as missing.
 */
export function mayDeleteFromShared(writer: Writer, parentAcl: Acl, child: Znode | undefined): boolean {
  if (!isShared(writer, parentAcl) || !isPermitted(parentAcl, 'c', writer.identities)) return false
  if (child === undefined) return true
  // A marker that `setAcl` has added must not count, because everyone may change an open ACL.
  return child.aversion === 0 && isMarker(child.acl?.at(-1)) && isPermitted(child.acl, 'd', writer.identities)
}
