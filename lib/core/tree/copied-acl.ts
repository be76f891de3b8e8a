/**
 * Copies ACL entries for a session that sees their password hashes masked. The ACL of a `create` names the nodes that
 * have the hashes, and from feature level 10 the state machine fills them in. Part of the log format.
 *
 * Invariants: only an administrator of all those nodes administers a new node with other sessions' hashes, so the copy
 * reveals none. Anyone can choose any user name, so a password never gets the permissions of a namesake.
 */
import {
  type Acl,
  type AclEntry,
  aclEntryKey,
  aclLimits,
  type Identity,
  isHashed,
  isMasked,
  isPermitted,
  userOf,
} from './acl.ts'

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

/** The entries of `known` that have a hash for the entry's user. */
const namesakesOf = ({ scheme, id }: AclEntry, known: readonly AclEntry[]): AclEntry[] =>
  known.filter((other) => other.scheme === scheme && userOf(other.id) === userOf(id) && !isMasked(other))

const idsOf = (entries: readonly AclEntry[]): string[] => [...new Set(entries.map(({ id }) => id))]

/** Masks the hashes for `unmasked`. If `known` has several passwords of a user, the id is `user:<position>:x`. */
export function maskedAmong(acl: readonly AclEntry[], known: readonly AclEntry[]): AclEntry[] {
  return acl.map((entry) => {
    if (!isHashed(entry)) return entry
    const ids = idsOf(known.filter((other) => other.scheme === entry.scheme && userOf(other.id) === userOf(entry.id)))
    const isNumbered = ids.length > 1 && ids.includes(entry.id) && !ids.some((id) => isMasked({ ...entry, id }))
    return { ...entry, id: `${userOf(entry.id)}${isNumbered ? `:${ids.indexOf(entry.id)}` : ''}:x` }
  })
}

/**
 * Replaces masked ids with those in `known`. Of a user's passwords, prefers those that have the entry's permissions. An
 * entry stays masked, and so admits nobody, if its password is ambiguous.
 */
export function unmasked(acl: readonly AclEntry[], known: readonly AclEntry[]): AclEntry[] {
  const counts = new Map<string, number>()
  for (const key of acl.map(aclEntryKey)) counts.set(key, (counts.get(key) ?? 0) + 1)
  const idsFor = (entry: AclEntry): string[] => {
    const matches = namesakesOf(entry, known)
    const all = idsOf(matches)
    const position = /:(\d+):x$/.exec(entry.id)?.[1]
    if (position !== undefined) return all.filter((_, index) => index === Number(position))
    if (all.length === 1 || all.length === counts.get(aclEntryKey(entry))) return all
    return idsOf(matches.filter((other) => entry.permissions.split('').every((one) => other.permissions.includes(one))))
  }
  const filled = new Set<string>()
  return acl.flatMap((entry) => {
    if (filled.has(aclEntryKey(entry))) return []
    const ids = isMasked(entry) ? idsFor(entry) : []
    if (ids.length === 0) return entry
    filled.add(aclEntryKey(entry))
    return ids.map((id) => ({ ...entry, id }))
  })
}

/** Indexes an ACL by the `aclEntryKey` of each single permission that it grants. */
const grantsOf = (acl: readonly AclEntry[]): ReadonlySet<string> =>
  new Set(
    acl.flatMap((entry) => entry.permissions.split('').map((permissions) => aclEntryKey({ ...entry, permissions }))),
  )

/** Fills in the hashes from the sources that the session may read. The result is invalid if they are too long. */
export function withHashes(acl: Acl, identities: readonly Identity[], aclAt: (path: string) => Acl): Acl {
  const paths = acl?.flatMap((entry) => sourceOf(entry) ?? []) ?? []
  if (acl === undefined || paths.length === 0) return acl
  const found = paths.map(aclAt).filter((source) => source !== undefined)
  if (found.reduce((sum, { length }) => sum + length, 0) > sourceEntriesMax) return []
  const sources = found.filter((source) => isPermitted(source, 'r', identities))
  const given = acl.filter((entry) => sourceOf(entry) === undefined)
  const entries = unmasked(given, sources.flat())
  if (entries.length > Math.min(aclLimits.entries, given.length + sourceEntriesMax)) return []
  const knownIds = new Set([...given, ...identities].map(({ id }) => id))
  const hasSecrets = entries.some(({ id }) => !knownIds.has(id))
  const grants = sources.map(grantsOf)
  const keeps = (entry: AclEntry, permissions: string): boolean => {
    const own = aclEntryKey({ ...entry, permissions })
    if (permissions === 'a' && hasSecrets) return grants.every((granted) => granted.has(own))
    if (paths.length === 1 || !isHashed(entry)) return true
    // The session could compare the ACLs of several sources only by user name.
    const ofWorld = aclEntryKey({ scheme: 'world', id: 'anyone', permissions })
    return grants.every((granted) => granted.has(own) || granted.has(ofWorld))
  }
  return entries.map((entry) => ({
    ...entry,
    permissions: entry.permissions.replace(/./g, (permission) => (keeps(entry, permission) ? permission : '')),
  }))
}
