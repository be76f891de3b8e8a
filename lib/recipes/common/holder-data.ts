/**
 * The JSON data in the node of a lock, lease or election candidate: the process that created the node, and an optional
 * release request. Third-party ZooKeeper clients write other formats and ignore release requests, except for Curator,
 * which has its own revocation marker.
 */
import { isObject } from '../../api/options/checks.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import { withJson } from '../../api/results.ts'
import { valueOfText } from '../../base/bytes.ts'
import { fromJson, toJson } from './json.ts'

/** Identifies the process that owns a node. */
export interface ProcessRecord {
  /** The name of the ensemble member that runs in the process, if any. */
  readonly name: string | undefined
  /** The operating system's process id. */
  readonly pid: number | undefined
}

/** A request from another process to release a lock, lease or leadership term. */
export interface ReleaseRequest {
  /** The requesting process. Its name and pid are undefined if the request comes from Curator's `Revoker`. */
  readonly by: ProcessRecord
  /** The reason given by the requester, for logging. */
  readonly reason: string | undefined
  /** True if an operator has forced the release, in which case the holder cannot decline. Absent otherwise. */
  readonly mustEnd?: true | undefined
}

/** The marker with which Curator's `Revoker` overwrites the data of a holder's node. */
const revokeMessage = '__REVOKE__'

export function processOf(context: Pick<RecipeContext, 'memberName' | 'pid'>): ProcessRecord {
  return { name: context.memberName, pid: context.pid }
}

/** Builds node data that identifies this process as the owner, plus the fields in `more`. */
export function ownedBy(
  context: Pick<RecipeContext, 'memberName' | 'pid'>,
  more?: Readonly<Record<string, unknown>>,
): Uint8Array {
  const process = processOf(context)
  // Only the application's values need the checks of `toJson`.
  return more === undefined ? valueOfText(JSON.stringify(process)) : toJson({ ...more, ...process })
}

export function ownerIn(data: Uint8Array | undefined): ProcessRecord {
  return processRecordOf(fromJson(data))
}

export function requestIn(data: Uint8Array | undefined): ReleaseRequest | undefined {
  if (data !== undefined && isRevoked(data)) return requestOf({})
  const content = fromJson(data)
  return isObject(content) && isObject(content['release']) ? requestOf(content['release']) : undefined
}

/**
 * Adds a release request to a holder's node data. Returns undefined if the holder does not support release requests.
 */
export function withRequest(
  name: string,
  data: Uint8Array | undefined,
  { by, reason, mustEnd }: ReleaseRequest,
): Uint8Array | undefined {
  if (name.startsWith('_c_')) return new TextEncoder().encode(revokeMessage)
  const content = fromJson(data)
  // Skip holders whose data has no pid. They are third-party clients or library versions that do not handle release
  // requests.
  if (!isObject(content) || typeof content['pid'] !== 'number') return undefined
  return toJson({ ...content, release: { ...by, reason, mustEnd } })
}

function isRevoked(data: Uint8Array): boolean {
  return data.length === revokeMessage.length && new TextDecoder().decode(data) === revokeMessage
}

function requestOf(content: Record<string, unknown>): ReleaseRequest {
  const { reason, mustEnd } = content
  const request = { by: processRecordOf(content), reason: reasonIn(reason) }
  return withJson(mustEnd === true ? { ...request, mustEnd } : request)
}

/** The maximum length of a member name. Longer stored names are truncated for display. */
const nameLengthMax = 256

export const nameIn = (value: unknown): string | undefined =>
  typeof value === 'string' ? value.slice(0, nameLengthMax) : undefined

/** Reads a stored reason and truncates it for display. */
const reasonIn = (value: unknown): string | undefined => (typeof value === 'string' ? value.slice(0, 1000) : undefined)

export function processRecordOf(content: unknown): ProcessRecord {
  const { name, pid } = (isObject(content) ? content : {}) as { readonly name?: unknown; readonly pid?: unknown }
  return {
    name: nameIn(name),
    pid: Number.isSafeInteger(pid) ? (pid as number) : undefined,
  }
}
