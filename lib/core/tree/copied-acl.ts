/**
 * Copies ACL entries for a session that sees their password hashes masked. The ACL of a `create` names the nodes that
 * have the hashes, and from feature level 10 the state machine fills them in. Part of the log format.
 *
 * Invariant: only an administrator of all those nodes administers the new node, so the copy reveals no hash.
 */
import { type Acl, type AclEntry, aclLimits, type Identity, isMasked, isPermitted, userOf } from './acl.ts'

const sourcePrefix = 'hashes-of:'

/** The maximum number of ACL entries in all sources of one `create`, which bounds its work. */
export const sourceEntriesMax = 128

/** The entry that names a source. It grants nothing. */
export const sourceEntry = (path: string): AclEntry => ({ scheme: 'auth', id: sourcePrefix + path, permissions: '' })

export const sourceOf = ({ scheme, id }: AclEntry): string | undefined =>
  scheme === 'auth' && id.startsWith(sourcePrefix) ? id.slice(sourcePrefix.length) : undefined

/** Whether two entries name the same identity, as far as their masks show. */
export const isSameIdentity = (one: AclEntry, other: AclEntry): boolean =>
  one.scheme === other.scheme &&
  (one.id === other.id || ((isMasked(one) || isMasked(other)) && userOf(one.id) === userOf(other.id)))

/** Replaces masked ids with those in `known`. Of a user's passwords, prefers those that have the entry's permissions. */
export function unmasked(acl: readonly AclEntry[], known: readonly AclEntry[]): AclEntry[] {
  return acl.flatMap((entry) => {
    const matches = isMasked(entry) ? known.filter((other) => isSameIdentity(entry, other)) : []
    const covering = matches.filter((other) =>
      entry.permissions.split('').every((one) => other.permissions.includes(one)),
    )
    return matches.length === 0 ? entry : (covering.length > 0 ? covering : matches).map(({ id }) => ({ ...entry, id }))
  })
}

const isAdmin = ({ scheme, id }: AclEntry, source: readonly AclEntry[]): boolean =>
  source.some((other) => other.scheme === scheme && other.id === id && other.permissions.includes('a'))

/** Fills in the hashes from the sources that the session may read. The result is invalid if they are too long. */
export function withHashes(acl: Acl, identities: readonly Identity[], aclAt: (path: string) => Acl): Acl {
  const paths = acl?.flatMap((entry) => sourceOf(entry) ?? []) ?? []
  if (acl === undefined || paths.length === 0) return acl
  const found = paths.map(aclAt).filter((source) => source !== undefined)
  if (found.reduce((sum, { length }) => sum + length, 0) > sourceEntriesMax) return []
  const sources = found.filter((source) => isPermitted(source, 'r', identities))
  const entries = unmasked(
    acl.filter((entry) => sourceOf(entry) === undefined),
    sources.flat(),
  )
  if (entries.length > aclLimits.entries) return []
  return entries.map((entry) =>
    entry.permissions.includes('a') && !sources.every((source) => isAdmin(entry, source))
      ? { ...entry, permissions: entry.permissions.replace('a', '') }
      : entry,
  )
}
