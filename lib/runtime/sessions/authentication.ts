/**
 * Authenticates sessions with ZooKeeper's `digest` scheme, the stronger `scrypt` scheme, or a scheme that the
 * application provides. The member that hosts a session verifies the credentials and attaches the resulting identities
 * to the session's writes.
 */

import { createHash, scrypt } from 'node:crypto'
import { requireSecret } from '../../base/blank-secret.ts'
import { CoordError } from '../../base/errors.ts'
import {
  type AclEntry,
  aclLimits,
  arePermissions,
  type Identity,
  isShort,
  isWhole,
  userOf,
} from '../../core/tree/acl.ts'
import type { Operation } from '../../core/tree/operation.ts'
import type { AuthScheme } from '../../ports/auth-scheme.ts'
import { inContext } from '../../system/ambient.ts'
import type { SchemeErrorListener } from './scheme-warnings.ts'

/**
 * The built-in schemes, whose names an application cannot reuse. `x509` (the subject of a client certificate) is also
 * built in, but an application may provide its own scheme with that name.
 */
const ownSchemes: ReadonlySet<string> = new Set(['world', 'auth', 'digest', 'ip', 'super', 'scrypt'])

/** The scrypt cost parameters. One hash takes about 50 ms and 16 MiB on the thread pool. */
const scryptCost = { N: 16_384, r: 8, p: 1 }
const scryptBytes = 32

/**
 * Computes the id for an ACL entry of the `digest` scheme: `user:` followed by the base64-encoded SHA-1 of
 * `user:password`, as in ZooKeeper. SHA-1 is weak, so prefer {@link scryptId} unless ZooKeeper clients must
 * authenticate.
 * @throws `TypeError` if `user` contains a colon, or `password` is blank.
 */
export function digestId(user: string, password: string): string {
  requireUser(user)
  requireSecret('password', password)
  return digestOfCredentials(`${user}:${password}`)
}

/** Hashes the whole credentials string, even if it has no colon, as ZooKeeper does. */
function digestOfCredentials(credentials: string): string {
  return `${userOf(credentials)}:${createHash('sha1').update(credentials).digest('base64')}`
}

/**
 * Computes the id for an ACL entry of the `scrypt` scheme: `user:` followed by the scrypt hash of the password, salted
 * with the user name.
 *
 * The scheme is not available in FIPS mode.
 * @throws `TypeError` if `user` contains a colon, or `password` is blank.
 */
export async function scryptId(user: string, password: string): Promise<string> {
  requireUser(user)
  requireSecret('password', password)
  return hashedId(user, password, () => true)
}

async function hashedId(user: string, password: string, isWanted: () => boolean): Promise<string> {
  const key = await enqueueHash(() => {
    if (!isWanted()) throw authFailure('the authentication request was cancelled')
    return hashOf(user, password)
  })
  return `${user}:${key.toString('base64')}`
}

function hashOf(user: string, password: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(password, `embedded-coord scrypt ${user}`, scryptBytes, scryptCost, (error, key) => {
      if (error === null) resolve(key)
      else reject(error)
    })
  })
}

/** The tails of two promise chains, each of which computes one hash at a time. */
const hashQueues: Promise<unknown>[] = [Promise.resolve(), Promise.resolve()]
let lastQueue = 0

/** Limits hashing to two concurrent jobs, because libuv's four-thread pool also performs the store's writes. */
function enqueueHash<T>(hash: () => Promise<T>): Promise<T> {
  lastQueue = (lastQueue + 1) % hashQueues.length
  const next = (hashQueues[lastQueue] as Promise<unknown>).then(hash)
  hashQueues[lastQueue] = next.catch(() => {})
  return next
}

function requireUser(user: string): void {
  if (user.includes(':')) throw new TypeError('a user name must not contain a colon')
}

export class Authentication {
  readonly #schemes: ReadonlyMap<string, AuthScheme>
  readonly #superDigest: string | undefined
  readonly #onError: SchemeErrorListener | undefined
  /**
   * Runs application schemes in the async context in which they were registered, rather than in the context of a
   * client's call.
   */
  readonly #run = inContext((act: () => unknown) => act())

  /** `superDigest` is the `digest` id that identifies the superuser. */
  constructor(schemes: readonly AuthScheme[] = [], superDigest?: string, onError?: SchemeErrorListener) {
    const known = new Set(ownSchemes)
    for (const { scheme } of schemes) {
      if (known.has(scheme)) throw new TypeError(`the scheme ${scheme} already exists: choose another name`)
      if (!(isShort({ scheme, id: '' }) && isWhole({ scheme, id: '' })))
        throw new TypeError(`a scheme name must be well-formed Unicode of at most ${aclLimits.schemeLength} characters`)
      known.add(scheme)
    }
    this.#schemes = new Map(schemes.map((scheme) => [scheme.scheme, scheme]))
    this.#superDigest = superDigest
    this.#onError = onError
  }

  /**
   * Verifies credentials and returns the resulting identities. The `digest` scheme returns synchronously. Throws or
   * rejects with COORD_AUTH_FAILED.
   * @param isWanted Checked before a queued hash starts, to skip it if the client is no longer waiting.
   */
  authenticate(
    scheme: string,
    credentials: Uint8Array,
    superDigest?: string,
    isWanted: () => boolean = () => true,
  ): readonly Identity[] | Promise<readonly Identity[]> {
    if (scheme === 'digest') return this.#digest(new TextDecoder().decode(credentials), superDigest)
    if (scheme === 'scrypt') return scryptIdentity(new TextDecoder().decode(credentials), isWanted)
    const port = this.#schemes.get(scheme)
    if (port === undefined)
      throw authFailure(`this member does not support the authentication scheme ${JSON.stringify(scheme)}`)
    return this.#run(() => authenticateWith(port, credentials, this.#onError)) as Promise<readonly Identity[]>
  }

  /** Replaces each ACL entry that has an unknown scheme or an invalid id with an entry that every member rejects. */
  withKnownSchemes(operation: Operation): Operation {
    if (operation.type === 'multi') {
      // Fast path: a multi may have thousands of operations, and most have no ACL.
      if (!operation.operations.some((sub) => sub.type === 'create' && sub.acl !== undefined)) return operation
      const operations = operation.operations.map((sub) => (sub.type === 'create' ? this.#withKnownAcl(sub) : sub))
      return { ...operation, operations }
    }
    return operation.type === 'create' || operation.type === 'setAcl' || operation.type === 'decide'
      ? this.#withKnownAcl(operation)
      : operation
  }

  #withKnownAcl<O extends { readonly acl?: readonly AclEntry[] | undefined }>(operation: O): O {
    const { acl } = operation
    if (acl === undefined) return operation
    // Replace an ACL that has too many entries with an empty ACL, because other members might be unable to decode the
    // original. The operation still fails, because an empty ACL is also invalid.
    if (acl.length > aclLimits.entries) return { ...operation, acl: [] }
    if (acl.every((entry) => this.#isKnown(entry))) return operation
    return { ...operation, acl: acl.map((entry) => (this.#isKnown(entry) ? entry : unknownEntry)) }
  }

  #isKnown(entry: AclEntry): boolean {
    const { scheme, id, permissions } = entry
    // Reject an ACL entry that is too long or malformed. Serialization would alter the entry, so the other members
    // would store a different ACL than the leader.
    if (!isShort(entry) || !isWhole(entry) || !arePermissions(permissions)) return false
    if (ownSchemes.has(scheme)) return true
    const port = this.#schemes.get(scheme)
    if (port !== undefined) return isValidFor(port, id)
    return scheme === 'x509' && isDistinguishedName(id)
  }

  #digest(credentials: string, superDigest: string | undefined): readonly Identity[] {
    const id = digestOfCredentials(credentials)
    const digest = { scheme: 'digest', id }
    if (!isShort(digest)) throw authFailure('the user name is too long')
    return id === this.#superDigest || id === superDigest ? [{ scheme: 'super', id: '' }, digest] : [digest]
  }
}

/** Whether the id starts like a certificate subject, with an attribute and a value such as `CN=orders`. */
function isDistinguishedName(id: string): boolean {
  return /^[\w.-]+ *=/.test(id)
}

/** An ACL entry that every member rejects as invalid. */
const unknownEntry: AclEntry = { scheme: '', id: '', permissions: '' }

/** Validates an id with an application's scheme. An exception counts as an invalid id. */
function isValidFor(port: AuthScheme, id: string): boolean {
  try {
    return port.isValidId?.(id) ?? id !== ''
  } catch {
    return false
  }
}

function authFailure(reason: string, cause?: unknown): CoordError {
  return new CoordError('COORD_AUTH_FAILED', reason, { cause })
}

async function scryptIdentity(credentials: string, isWanted: () => boolean): Promise<readonly Identity[]> {
  const user = userOf(credentials)
  const identity = { scheme: 'scrypt', id: await hashedId(user, credentials.slice(user.length + 1), isWanted) }
  if (!isShort(identity)) throw authFailure('the user name is too long')
  return [identity]
}

async function authenticateWith(
  port: AuthScheme,
  credentials: Uint8Array,
  onError?: SchemeErrorListener,
): Promise<readonly Identity[]> {
  const { scheme } = port
  let ids: unknown
  try {
    // Give the application its own buffer, because the credentials may be a view into a pooled block.
    ids = await port.authenticate(new Uint8Array(credentials))
  } catch (cause) {
    onError?.(scheme, cause, credentials)
    throw authFailure(`the scheme ${scheme} rejected the credentials`, cause)
  }
  if (!Array.isArray(ids) || ids.length === 0) throw authFailure(`the scheme ${scheme} rejected the credentials`)
  const isId = (id: unknown): boolean =>
    typeof id === 'string' && id !== '' && isShort({ scheme, id }) && isWhole({ scheme, id })
  if (!ids.every(isId))
    throw authFailure(
      `the scheme ${scheme} returned an invalid id: expected a well-formed string of 1 to ${aclLimits.idLength} characters`,
    )
  return ids.map((id: string) => ({ scheme, id }))
}
