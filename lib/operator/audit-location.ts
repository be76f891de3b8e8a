/**
 * Decides where a node's audit records are: in the history of a live configuration, or under `/zookeeper/journal`.
 *
 * Whoever may create children of an ancestor can create a `.history` there, and could then read, delete and forge the
 * records. A history therefore counts only for the nodes that its authors may write anyway.
 */
import { createHash } from 'node:crypto'
import type { RecipeContext, RecipeSession } from '../api/recipe-context.ts'
import { pathLengthMax } from '../api/values/size-limits.ts'
import type { MultiOperation } from '../api/znodes.ts'
import { ignoring } from '../base/errors.ts'
import { type AclEntry, isPermitted, openAcl } from '../core/tree/acl.ts'
import { withoutMark } from '../core/tree/inherited-acl.ts'
import { auditLogPath, historyName } from '../core/tree/path.ts'
import { listChildren, statsIn } from '../recipes/common/parents.ts'
import { below, parentOf } from '../recipes/common/paths.ts'
import type { Author } from '../recipes/config/revision-records.ts'
import { Revisions } from '../recipes/config/revisions.ts'

const nameLengthMax = 4096
const actionsKept = 100

/** The records of the operators' actions (actions.ts). */
export const actionRecordsOf = (context: RecipeContext): Revisions =>
  new Revisions(context, '/', below(auditLogPath, 'actions'), actionsKept)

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
}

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
  for await (const location of historiesAbove(session, path))
    if (await isHistoryOf(session, location.parent, path)) return location
  return { parent: auditNodeName(path), root: path, key: '' }
}

/**
 * Returns the operations that accompany an operator's revision. They record it as an action too, because a publisher can
 * delete or rewrite a revision, and they mark the node's own records as superseded.
 */
export async function witnessRevision(
  context: RecipeContext,
  session: RecipeSession,
  action: { readonly action: string; readonly path: string },
  { by, reason }: Author,
): Promise<readonly MultiOperation<Uint8Array>[]> {
  const key = JSON.stringify({ ...action, isRevision: true })
  const recording = await actionRecordsOf(context).recording(session, new Map([[key, undefined]]), { by, reason })
  const path = auditNodeName(action.path)
  return (await session.exists(path)) === undefined
    ? recording
    : [...recording, { type: 'setData', path, data: undefined }]
}

async function isHistoryOf(session: RecipeSession, history: string, path: string): Promise<boolean> {
  // Only a writer of the node can have added a revision in the transaction of its last change.
  const stat = await session.exists(path)
  const revisions = await statsIn(session, history, await listChildren(session, history))
  if ([...revisions.values()].some(({ czxid }) => czxid === stat?.mzxid)) return true
  // Without that proof, a history must not hide the node's own records, unless an operator has superseded them.
  const own = await session.exists(auditNodeName(path))
  if (own !== undefined && own.pzxid > own.mzxid) return false
  const authors = [
    ...(await permittedAt(session, parentOf(history), 'ca')),
    ...(await permittedAt(session, history, 'cdwa')),
  ]
  const writers = await permittedAt(session, path, 'wa')
  if (isPermitted(writers, 'cwa', [])) return true
  const nameOf = ({ scheme, id }: AclEntry): string => `${scheme} ${id}`
  const known = new Set(writers.map(nameOf))
  return authors.every((author) => known.has(nameOf(author)))
}

/** Returns the entries that have any of the permissions on a node or, if it is missing, that may create it. */
async function permittedAt(session: RecipeSession, path: string, wanted: string): Promise<readonly AclEntry[]> {
  const found = await session.getAcl(path).catch(ignoring('COORD_NO_NODE'))
  if (found === undefined) return permittedAt(session, parentOf(path), 'ca')
  return (withoutMark(found.acl) ?? openAcl).filter((entry) =>
    wanted.split('').some((one) => entry.permissions.includes(one)),
  )
}
