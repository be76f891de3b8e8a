/**
 * The constants that the package exports. They are copies, because the library and the state machine use the originals,
 * and JavaScript code can change an entry by accident, through a shallow copy.
 */
import { errorCodes as ownErrorCodes } from '../base/errors.ts'
import { type AclEntry, creatorAllAcl, openAcl, readAcl } from '../core/tree/acl.ts'
import { deepCopyOf } from './results.ts'

/** Grants all permissions to every session. This is the default ACL of a new node. */
export const OPEN_ACL: readonly AclEntry[] = deepCopyOf(openAcl)
/** Grants read permission to every session. */
export const READ_ACL: readonly AclEntry[] = deepCopyOf(readAcl)
/**
 * Grants all permissions to the identities that the creating session has at that moment, and none to other sessions.
 */
export const CREATOR_ALL_ACL: readonly AclEntry[] = deepCopyOf(creatorAllAcl)

/**
 * Lists every error code with its metadata.
 *
 * - `zk`: the ZooKeeper error number. Codes that ZooKeeper lacks use the closest match.
 * - `retryable`: the operation is known not to have been applied. Errors expose this as {@link CoordError.notApplied}.
 * - `text`: the default message.
 */
export const errorCodes: typeof ownErrorCodes = deepCopyOf(ownErrorCodes)

const originals: ReadonlyMap<readonly AclEntry[], readonly AclEntry[]> = new Map([
  [OPEN_ACL, openAcl],
  [READ_ACL, readAcl],
  [CREATOR_ALL_ACL, creatorAllAcl],
])

/**
 * Returns the documented ACL for an exported constant, even if its entry was changed through a shallow copy. Returns any
 * other ACL as it is, including a constant to which the application has added entries.
 */
export const documentedAcl = (acl: readonly AclEntry[]): readonly AclEntry[] =>
  (acl.length === 1 ? originals.get(acl) : undefined) ?? acl
