/**
 * Authorization of remote clients. Clients are untrusted, so the member checks every call against the client's grant:
 * its chroot, access level and identities.
 */

import { limitedBy, limitsPathOf } from '../../api/quota.ts'
import { unreachable } from '../../base/errors.ts'
import { sourceOf } from '../../core/tree/copied-acl.ts'
import type { Operation } from '../../core/tree/operation.ts'
import type { Identity, ReadOperation, SessionCall } from '../../ports/session-link.ts'

export interface Grant {
  /** The client's chroot, or `''` for the whole tree. */
  readonly root: string
  /** `'read'` forbids all writes, which also rules out locks, elections and group membership. */
  readonly access: 'read' | 'write'
  /** The client's authenticated identities, against which ACLs are checked. */
  readonly identities: readonly Identity[]
  /**
   * The client's network address, for ACLs of the `ip` scheme. Only the application's own threads and processes connect
   * without an address, so such clients are trusted.
   */
  readonly address?: string | undefined
}

/** Unrestricted access, for the application's own processes. */
export const fullGrant: Grant = { root: '', access: 'write', identities: [] }

/**
 * Authorizes a call. Returns the first path in the call that the client may not read or change, or `undefined` if the
 * call is allowed.
 */
export function forbiddenPath(call: SessionCall, grant: Grant): string | undefined {
  switch (call.kind) {
    case 'write':
      return forbiddenWritePath(call.operation, grant)
    case 'read':
      return pathsOf(call.read).find((path) => !isWithin(limitedBy(path) ?? path, grant))
    case 'sync':
    case 'awaitZxid':
    case 'auth':
    case 'cancel':
    case 'pull':
    case 'closeStream':
      return undefined
    default:
      return unreachable(call)
  }
}

function forbiddenWritePath(operation: Operation, grant: Grant): string | undefined {
  switch (operation.type) {
    case 'closeSession':
      return undefined
    case 'multi': {
      const { operations, ifHeld } = operation
      if (ifHeld !== undefined && !isWithin(ifHeld.path, grant)) return ifHeld.path
      for (const subOperation of operations) {
        const path = forbiddenWritePath(subOperation, grant)
        if (path !== undefined) return path
      }
      return undefined
    }
    case 'check':
      return isWithin(operation.path, grant) ? undefined : operation.path
    case 'decide':
      return grant.access === 'write' && isWithin(operation.path, grant) ? undefined : operation.path
    case 'create':
    case 'delete':
    case 'setAcl':
    case 'setData':
      return grant.access === 'write' && mayChange(operation, grant) ? undefined : operation.path
    default:
      return unreachable(operation)
  }
}

function pathsOf(read: ReadOperation): readonly string[] {
  switch (read.type) {
    case 'exists':
    case 'getData':
    case 'getChildren':
    case 'getAllChildrenNumber':
    case 'getAcl':
    case 'getMode':
    case 'getValues':
    case 'getJobIndex':
    case 'addWatch':
    case 'removeWatches':
    case 'checkWatches':
    case 'openStream':
      return [read.path]
    case 'getEphemerals':
      // The prefix is matched as a string, so the prefix `/app` would also match `/apple`, outside a chroot of `/app`.
      // Authorize the prefix's parent path instead.
      return [read.prefix.slice(0, read.prefix.lastIndexOf('/'))]
    case 'multiRead':
    case 'reads':
      return read.reads.map(({ path }) => path)
    case 'resumeWatches':
      return Object.values(read.watched).flat()
    case 'whoAmI':
      return []
    default:
      return unreachable(read)
  }
}

/**
 * Whether the client is authorized to make this write. Within its chroot, a client may change any node, but it may not
 * delete the chroot node itself or set that node's ACL. The client may create a missing chroot node, but not in a
 * sequential mode, which would create a sibling outside the chroot.
 */
function mayChange(
  operation: Exclude<Operation, { type: 'multi' | 'closeSession' | 'decide' }>,
  grant: Grant,
): boolean {
  const { type, path } = operation
  const limited = limitedBy(path)
  if (limited !== undefined && grant.root !== '') return maySetQuota(operation, limited, grant)
  if (!isWithin(path, grant)) return false
  if (type === 'create' && operation.acl?.some((entry) => !isWithin(sourceOf(entry) ?? path, grant))) return false
  if (grant.root === '' || path !== grant.root || type === 'setData') return true
  return type === 'create' && !operation.mode.includes('sequential')
}

/** The longest limits string has about 110 bytes. Quota nodes count towards no quota, so they must not hold more. */
const limitsBytesMax = 256

/**
 * Whether the client may change this quota node. All clients share the quota tree, so a client may make only the writes
 * of `setQuota` and `deleteQuota`, and only for paths below its chroot.
 */
function maySetQuota(operation: Parameters<typeof mayChange>[0], limited: string, { root }: Grant): boolean {
  if (!limited.startsWith(`${root}/`)) return false
  if (operation.type === 'delete') return operation.recursive !== true
  if (operation.type !== 'create' && operation.type !== 'setData') return false
  // A folder with such a name would itself be a quota, without limits, and exempt its subtree from the enclosing quota.
  if (/\/zookeeper_(?:limits|stats)(?:\/|$)/.test(limited) || (operation.data?.length ?? 0) > limitsBytesMax)
    return false
  if (operation.type === 'setData') return operation.path === limitsPathOf(limited)
  return (
    operation.mode === 'persistent' && operation.acl === undefined && operation.path !== `/zookeeper/quota${limited}`
  )
}

/**
 * Whether the call requires the client's chroot node to exist. If the node is missing, the member creates it before
 * running such a call.
 */
export function needsRoot(call: SessionCall, { root, access }: Grant): boolean {
  if (root === '' || access !== 'write') return false
  if (call.kind === 'read') return pathsOf(call.read).includes(root)
  return call.kind === 'write' && operationsOf(call.operation).some(isDoneBelow)
}

const operationsOf = (operation: Operation): readonly Operation[] =>
  operation.type === 'multi' ? operation.operations : [operation]

/**
 * Whether a missing chroot node should be created before this operation runs. It is not created for `delete` and
 * `setAcl`, whose target cannot exist in that case anyway.
 */
const isDoneBelow = ({ type }: Operation): boolean =>
  type === 'create' || type === 'setData' || type === 'check' || type === 'decide'

/** Whether the grant lets the client delete its ephemeral node at `path`. */
export function mayRelease(path: string, grant: Grant): boolean {
  return grant.access === 'write' && isWithin(path, grant)
}

function isWithin(path: string, { root }: Grant): boolean {
  return root === '' || path === root || path.startsWith(`${root}/`)
}
