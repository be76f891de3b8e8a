/**
 * ZooKeeper's servers know no inheritance (lib/core/tree/inherited-acl.ts), so the client reads the parent's ACL before
 * it creates a recipe's node, and sends the inherited ACL itself.
 *
 * ZooKeeper has no watch for ACLs. A lookup therefore serves only the calls that were made before it was sent, and one
 * round trip covers all queued calls.
 */
import { type Acl, isMasked } from '../../lib/core/tree/acl.ts'
import { widenedAcl } from '../../lib/core/tree/inherited-acl.ts'
import type { CreateOperation, Operation, SubOperation } from '../../lib/core/tree/operation.ts'
import { nameOf, parentOf } from '../../lib/core/tree/path.ts'
import type { Clock } from '../../lib/ports/clock.ts'
import type { CallResult } from '../../lib/ports/session-link.ts'
import type { AnsweredCall } from '../../lib/remote/client/unanswered-calls.ts'
import { aclFromWire } from './acl.ts'
import { zkErrors } from './protocol.ts'
import { failed } from './results.ts'
import type { SendRequest } from './wire-connection.ts'

type Found = Acl | 'missing' | 'denied'

interface Lookup {
  readonly found: Promise<Found>
  /** The id of the last call that was made before the lookup was sent. */
  readonly lastCall: number
  /** The time until which later calls may use the lookup too. */
  sharedUntil: number
}

/**
 * A session without an identity can create only where everyone can, or where its address can. It keeps an ACL for this
 * long, so that a tree without ACLs costs almost no lookups.
 */
const anonymousKeptMs = 10_000
const lookupsMax = 1000

const inherits = (operation: Operation): operation is CreateOperation & { readonly isOfRecipe: true } =>
  operation.type === 'create' && operation.isOfRecipe === true && operation.acl === undefined

const operationsOf = (call: AnsweredCall): readonly Operation[] =>
  call.kind !== 'write' ? [] : call.operation.type === 'multi' ? call.operation.operations : [call.operation]

export const needsParentAcl = (call: AnsweredCall): boolean => operationsOf(call).some(inherits)

export class ParentAcls {
  readonly #send: SendRequest
  readonly #clock: Clock
  readonly #lookups = new Map<string, Lookup>()
  #isAnonymous: boolean

  /** `hasCertificate` says whether TLS may give the session an identity. */
  constructor(send: SendRequest, clock: Clock, hasCertificate: boolean) {
    this.#send = send
    this.#clock = clock
    this.#isAnonymous = !hasCertificate
  }

  /** Forgets the ACLs that a call may change. Call this for every call when it is sent. */
  noteSent(call: AnsweredCall): void {
    if (call.kind === 'auth') this.#isAnonymous = false
    if (call.kind === 'auth') this.#lookups.clear()
    if (this.#lookups.size === 0) return
    for (const operation of operationsOf(call))
      if (('parents' in operation && operation.parents) || ('recursive' in operation && operation.recursive))
        this.#lookups.clear()
      else if (operation.type === 'create' || operation.type === 'delete' || operation.type === 'setAcl')
        this.#lookups.delete(operation.path)
  }

  /**
   * Returns the call's operation with the inherited ACLs, or the error to answer it with. `queued` begins with the call,
   * and `lastCall` is the id of the latest call.
   */
  async complete(
    call: AnsweredCall & { readonly kind: 'write' },
    queued: Iterable<AnsweredCall>,
    lastCall: number,
  ): Promise<Operation | Extract<CallResult, { type: 'error' }>> {
    const created = new Map<string, Acl>()
    const aclAt = async (path: string): Promise<Found> => {
      if (created.has(path)) return created.get(path)
      if (!this.#isKnown(path, call.id)) this.#lookUp(path, queued, lastCall)
      return (this.#lookups.get(path) as Lookup).found
    }
    const completed: Operation[] = []
    for (const operation of operationsOf(call)) {
      if (!inherits(operation)) {
        if (operation.type === 'create') created.set(operation.path, operation.acl)
        completed.push(operation)
        continue
      }
      let parent = parentOf(operation.path)
      let found = await aclAt(parent)
      // The create would fail too, unless the parent appears meanwhile, with an ACL that is unknown.
      if (found === 'missing' && call.operation === operation && operation.parents !== true)
        return failed('COORD_NO_NODE', undefined, operation.path)
      while (found === 'missing' && parent !== '/') {
        parent = parentOf(parent)
        found = await aclAt(parent)
      }
      const acl = this.#inherited(found, parent === parentOf(operation.path) ? nameOf(operation.path) : '')
      if (acl === 'hidden') {
        const reason = `${operation.path} cannot inherit its parent's ACL, which ZooKeeper shows only to its administrators: grant this session admin permission, or pass the acl option`
        return failed(found === 'denied' ? 'COORD_NO_AUTH' : 'COORD_INVALID_ACL', reason, operation.path)
      }
      created.set(operation.path, acl)
      completed.push({ ...operation, acl })
    }
    const { operation } = call
    return operation.type === 'multi'
      ? { ...operation, operations: completed as SubOperation[] }
      : (completed[0] as Operation)
  }

  #inherited(found: Found, name: string): Acl | 'hidden' {
    if (found === 'missing') return undefined
    // Without an identity, the session is either rejected, or everyone may create here.
    if (found === 'denied') return this.#isAnonymous ? undefined : 'hidden'
    const acl = widenedAcl(found, name)
    if (acl?.some(isMasked) !== true) return acl
    const mayCreate =
      !this.#isAnonymous || acl.some(({ scheme, permissions }) => scheme === 'ip' && permissions.includes('c'))
    return mayCreate ? 'hidden' : undefined
  }

  #isKnown(path: string, call: number): boolean {
    const lookup = this.#lookups.get(path)
    return lookup !== undefined && (call <= lookup.lastCall || this.#clock.now() < lookup.sharedUntil)
  }

  /** Reads the ACL at `path`, and in the same round trip those that the queued calls need. */
  #lookUp(path: string, queued: Iterable<AnsweredCall>, lastCall: number): void {
    if (this.#lookups.size >= lookupsMax) this.#lookups.clear()
    const paths = new Set([path])
    let calls = 0
    for (const call of queued) {
      if (++calls > lookupsMax) break
      for (const { path: child } of operationsOf(call).filter(inherits))
        if (paths.size < lookupsMax / 2 && !this.#isKnown(parentOf(child), call.id)) paths.add(parentOf(child))
    }
    for (const one of paths) {
      const found = this.#send('getACL', { path: one }).then(({ error, response }): Found => {
        if (error === zkErrors.noNode) return 'missing'
        if (this.#isAnonymous) lookup.sharedUntil = this.#clock.now() + anonymousKeptMs
        return response === undefined ? 'denied' : aclFromWire(response.acl)
      })
      const lookup: Lookup = { found, lastCall, sharedUntil: Number.NEGATIVE_INFINITY }
      this.#lookups.set(one, lookup)
    }
  }
}
