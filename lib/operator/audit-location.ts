/**
 * Decides where a node's audit records are: in the history of a live configuration, or under `/zookeeper/journal`.
 *
 * Whoever may create children of an ancestor can create a `.history` there, and could then read, delete and forge the
 * records. A history therefore counts only for the nodes that its authors may write anyway. For another node, such as a
 * protected key of an open configuration, it counts up to the revision that a writer of the node has provably added.
 */
import { createHash } from 'node:crypto'
import type { RecipeContext, RecipeSession } from '../api/recipe-context.ts'
import { pathLengthMax } from '../api/values/size-limits.ts'
import type { MultiOperation } from '../api/znodes.ts'
import { CoordError, ignoring } from '../base/errors.ts'
import { type Acl, type AclEntry, isPermitted, openAcl } from '../core/tree/acl.ts'
import { withoutMark } from '../core/tree/inherited-acl.ts'
import { auditLogPath, historyName } from '../core/tree/path.ts'
import { readNode } from '../recipes/common/nodes.ts'
import { listChildren, readChildren, statsIn } from '../recipes/common/parents.ts'
import { below, parentOf } from '../recipes/common/paths.ts'
import { revisionIn } from '../recipes/config/past-revisions.ts'
import { type RevisionRecord, Revisions } from '../recipes/config/revisions.ts'

const nameLengthMax = 4096
const actionsKept = 100
const witnessesPath = below(auditLogPath, 'revisions')

/** The records of the operators' actions (actions.ts). */
export const actionRecordsOf = (context: RecipeContext): Revisions =>
  new Revisions(context, '/', below(auditLogPath, 'actions'), actionsKept)

/** The operators' revisions as actions, because a publisher can delete or rewrite a revision. */
export const witnessRecordsOf = (context: RecipeContext): Revisions =>
  new Revisions(context, '/', witnessesPath, actionsKept)

/**
 * Whether a path holds system data, audit records or configuration history. Changes to these nodes are not audited,
 * because deleting an audit record would otherwise create a new audit record.
 */
export const isRecord = (path: string): boolean => /^\/zookeeper(?:\/|$)|\/\.(?:history|rollout)(?:\/|$)/.test(path)

function auditNodeName(path: string): string {
  const name = encodeURIComponent(path)
  return below(auditLogPath, name.length <= nameLengthMax ? name : createHash('sha256').update(path).digest('hex'))
}

interface AuditLocation {
  /** The znode under which the path's audit records are stored. */
  readonly parent: string
  /**
   * The root of the live configuration that contains the path, or the path itself if it is not part of a configuration.
   */
  readonly root: string
  /** The audited node's path relative to `root`. Audit records store the node's previous value under this key. */
  readonly key: string
  /** The zxid of the last revision that counts for the node. Undefined if all records count. */
  readonly upTo?: bigint | undefined
}

/** Whether a record with this zxid counts at a location. */
export const counts = ({ upTo }: Pick<AuditLocation, 'upTo'>, zxid: bigint): boolean =>
  upTo === undefined || zxid <= upTo

/** Yields the locations of a path in the histories of its own node and its ancestors, nearest first. */
export async function* historiesAbove(session: RecipeSession, path: string): AsyncGenerator<AuditLocation, undefined> {
  for (let root = path; ; root = parentOf(root)) {
    const parent = below(root, historyName)
    // A path above the length limit cannot exist, and querying it would fail.
    if (parent.length <= pathLengthMax && (await session.exists(parent))?.ephemeralOwner === 0n)
      yield { parent, root, key: path.slice(root === '/' ? 1 : root.length + 1) }
    if (root === '/') return undefined
  }
}

export async function auditLocationOf(session: RecipeSession, path: string): Promise<AuditLocation> {
  for await (const location of historiesAbove(session, path)) {
    // A history must not hide newer records of the node's own, unless an operator has superseded them.
    const own = await session.exists(auditNodeName(path))
    const ownZxid = own !== undefined && own.pzxid > own.mzxid ? own.pzxid : 0n
    const isOpen = await mayAuthorsWrite(session, location, path)
    if (isOpen && ownZxid === 0n) return location
    const proven = await provenZxid(session, location, path)
    if (proven > ownZxid) return isOpen ? location : { ...location, upTo: proven }
  }
  return { parent: auditNodeName(path), root: path, key: '' }
}

/** Throws unless the `undone` revisions count for the keys that an operator's rollback restores from them. */
export async function requireGenuine(
  session: RecipeSession,
  root: string,
  keys: Iterable<string>,
  undone: readonly RevisionRecord[],
): Promise<void> {
  for (const key of keys) {
    const [path, location] = [key === '' ? root : below(root, key), { parent: below(root, historyName), root, key }]
    const { zxid, number } = undone.find(({ before }) => before.has(key)) as RevisionRecord
    const isGenuine =
      !isRecord(path) &&
      ((await mayAuthorsWrite(session, location, path)) || zxid <= (await provenZxid(session, location, path)))
    if (isGenuine) continue
    const message = `nothing was done, because revision ${number} may be forged: clients that may not write ${path} can add revisions to ${root}. Protect the whole configuration, or roll it back in the application`
    throw new CoordError('COORD_NO_AUTH', message, { path })
  }
}

/** Returns the operations that record an operator's revision as an action, in the revision's transaction. */
export const witnessRevision = (
  context: RecipeContext,
  session: RecipeSession,
  action: { readonly action: string; readonly path: string; readonly id?: string },
  note: Pick<RevisionRecord, 'by' | 'reason' | 'recursive' | 'undoes'> & { readonly acl?: Acl },
): Promise<readonly MultiOperation<Uint8Array>[]> =>
  witnessRecordsOf(context).recording(session, new Map([[JSON.stringify(action), undefined]]), note)

/** Returns the operations that mark a node's own records as superseded by a revision. */
export async function supersedeOwn(session: RecipeSession, node: string): Promise<MultiOperation<Uint8Array>[]> {
  const path = auditNodeName(node)
  return (await session.exists(path)) === undefined ? [] : [{ type: 'setData', path, data: undefined }]
}

/**
 * Returns the zxid of the unaltered revision that was added in the transaction of the node's last change, which only a
 * writer of the node can do. Returns 0 if there is none.
 */
async function provenZxid(session: RecipeSession, { parent, key }: AuditLocation, path: string): Promise<bigint> {
  const stat = await session.exists(path)
  const changes = stat === undefined ? await deletionZxids(session, path) : [stat.mzxid]
  const revisions = await statsIn(session, parent, await listChildren(session, parent))
  let proven = 0n
  for (const [name, { czxid, mzxid }] of revisions) {
    if (czxid !== mzxid || czxid < proven || !changes.includes(czxid)) continue
    if (revisionIn((await readNode(session, below(parent, name), {}))?.data)?.before.has(key)) proven = czxid
  }
  return proven
}

/** Returns the zxids at which a missing node may have been deleted: its folder's last change, or an operator's `rm`. */
async function deletionZxids(session: RecipeSession, path: string): Promise<readonly (bigint | undefined)[]> {
  const key = JSON.stringify({ action: 'rm', path })
  const witnesses = await readChildren(session, witnessesPath, await listChildren(session, witnessesPath))
  const deletions = witnesses.filter(({ data }) => revisionIn(data)?.before.has(key))
  return [(await session.exists(parentOf(path)))?.pzxid, ...deletions.map(({ stat }) => stat.czxid)]
}

/** Whether everyone who can have created the history or its revisions may write the node. */
async function mayAuthorsWrite(
  session: RecipeSession,
  { parent, root }: AuditLocation,
  path: string,
): Promise<boolean> {
  const writers = await permittedAt(session, path, 'wa')
  if (isPermitted(writers, 'cwa', [])) return true
  // Publishers need no permission to create keys, so they also count as writers of a key that has been deleted.
  const publishers = (await session.exists(path)) === undefined ? await permittedAt(session, root, 'w') : []
  const nameOf = ({ scheme, id }: AclEntry): string => `${scheme} ${id}`
  const areAmong = (authors: readonly AclEntry[], known: readonly AclEntry[]): boolean => {
    const names = new Set(known.map(nameOf))
    return authors.every((author) => names.has(nameOf(author)))
  }
  return (
    areAmong(await permittedAt(session, root, 'ca'), writers) &&
    areAmong(await permittedAt(session, parent, 'cdwa'), [...writers, ...publishers])
  )
}

/** Returns the entries that have any of the permissions on a node or, if it is missing, that may create it. */
async function permittedAt(session: RecipeSession, path: string, wanted: string): Promise<readonly AclEntry[]> {
  const found = await session.getAcl(path).catch(ignoring('COORD_NO_NODE'))
  if (found === undefined) return permittedAt(session, parentOf(path), 'ca')
  return (withoutMark(found.acl) ?? openAcl).filter((entry) =>
    wanted.split('').some((one) => entry.permissions.includes(one)),
  )
}
