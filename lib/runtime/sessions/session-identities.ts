/** The identities of a hosted session, and the verification of the `auth` calls that add to them. */
import { createHash } from 'node:crypto'
import { CoordError, messageOf } from '../../base/errors.ts'
import { type Identity, noIdentities } from '../../core/tree/acl.ts'
import { type CallResult, identitiesMax, type SessionCall, type SessionOpening } from '../../ports/session-link.ts'
import type { Authentication } from './authentication.ts'

type AuthCall = Extract<SessionCall, { kind: 'auth' }>
type Options = Pick<SessionOpening, 'address' | 'proven' | 'superDigest'>

export class SessionIdentities {
  /** The array is replaced when identities are added, so a call can keep the identities with which it started. */
  list: readonly Identity[]
  /** The call that is being verified asynchronously. */
  verifying: AuthCall | undefined
  /** The hashes of the identities that `auth` calls have proved, as opposed to the connection. */
  #proved: readonly string[] = []
  readonly #authentication: Authentication
  readonly #superDigest: string | undefined

  constructor({ address, proven = noIdentities, superDigest }: Options, authentication: Authentication) {
    this.list = address === undefined ? proven : [{ scheme: 'ip', id: address }, ...proven]
    this.#authentication = authentication
    this.#superDigest = superDigest
  }

  /** Returns the call's result, or returns undefined and passes the result to `onVerified` later. */
  verify(call: AuthCall, onVerified: (result: CallResult) => void): CallResult | undefined {
    const { unlessProved = [] } = call
    if (unlessProved.length > 0 && unlessProved.every((hash) => this.#proved.includes(hash))) return { type: 'done' }
    const isWanted = (): boolean => this.verifying === call
    const finish = (result: () => CallResult): void => {
      if (!isWanted()) return
      this.verifying = undefined
      onVerified(result())
    }
    try {
      const found = this.#authentication.authenticate(call.scheme, call.credentials, this.#superDigest, isWanted)
      // `instanceof Promise` would fail if the application has replaced the global `Promise`.
      if (!('then' in found)) return this.#add(found)
      this.verifying = call
      found.then(
        (identities) => finish(() => this.#add(identities)),
        (error: unknown) => finish(() => authErrorOf(error)),
      )
      return undefined
    } catch (error) {
      return authErrorOf(error)
    }
  }

  /** Discards the result of the verification in progress. */
  cancel(): void {
    this.verifying = undefined
  }

  #add(found: readonly Identity[]): CallResult {
    const known = this.list
    const added = found.filter(
      (identity) => !known.some(({ scheme, id }) => scheme === identity.scheme && id === identity.id),
    )
    if (known.length + added.length > identitiesMax)
      return {
        type: 'error',
        code: 'COORD_AUTH_FAILED',
        reason: `a session can have at most ${identitiesMax} identities`,
      }
    this.list = [...known, ...added]
    const proves = [...new Set(found.map(hashOf))]
    this.#proved = [...new Set([...this.#proved, ...proves])]
    return { type: 'done', proves }
  }
}

const hashOf = ({ scheme, id }: Identity): string =>
  createHash('sha256')
    .update(JSON.stringify([scheme, id]))
    .digest('base64')

function authErrorOf(error: unknown): CallResult {
  const code = error instanceof CoordError ? error.code : 'COORD_AUTH_FAILED'
  return { type: 'error', code, reason: messageOf(error) }
}
