/**
 * Restricts an operator's change to the state that the operator has seen. The dashboard notes the member's last zxid
 * before each read, and passes it back as `asOf`. A change then rejects a target that is newer, and a change of many
 * targets skips it. Zxids are the same on every member, so another member may make the change.
 *
 * The check is part of the write: a transaction names the node that was checked, and a job's command the job's key.
 */
import { textOf } from '../api/options/checks.ts'
import type { RecipeContext, RecipeSession } from '../api/recipe-context.ts'
import type { MultiOperation } from '../api/znodes.ts'
import { CoordError, hasCode, ignoring } from '../base/errors.ts'
import type { Stat } from '../core/tree/stat.ts'
import { listChildren } from '../recipes/common/parents.ts'
import { below } from '../recipes/common/paths.ts'
import { retryAcrossSessions } from '../recipes/common/retries.ts'

export interface AsOf {
  /** Restricts the change to targets that have not changed since this zxid, given in decimal digits. */
  readonly asOf?: string | undefined
}

const isZxid = (text: unknown): boolean => typeof text === 'string' && /^\d{1,20}$/.test(text)

export function zxidOf(asOf: string | undefined): bigint | undefined {
  if (asOf === undefined) return undefined
  if (isZxid(asOf)) return BigInt(asOf)
  throw new TypeError(`asOf must be a zxid in decimal digits, not ${textOf(asOf)}`)
}

export const isNewer = (stat: Stat | undefined, asOf: string | undefined): boolean =>
  asOf !== undefined && stat !== undefined && stat.mzxid > (zxidOf(asOf) as bigint)

/**
 * Like `isNewer`, for a pause or drain in a node that its application writes too. `after` is a zxid that was applied
 * just before the pause. It is missing if an earlier release has written the node.
 */
export const isNewerPause = (stat: Stat, after: string | undefined, asOf: string | undefined): boolean =>
  isNewer(stat, asOf) && (after === undefined || !isZxid(after) || BigInt(after) >= (zxidOf(asOf) as bigint))

export const outdatedError = (label: string): CoordError =>
  new CoordError(
    'COORD_BAD_VERSION',
    `nothing was done, because ${label} has changed since it was shown: look at it again`,
  )

/**
 * Throws `COORD_BAD_VERSION` if the node at `path` was created or written after `asOf`. Otherwise resolves with its
 * stat, or with undefined if there is no node or no condition.
 */
export async function requireUnchanged(
  context: RecipeContext,
  path: string,
  asOf: string | undefined,
  label: string,
): Promise<Stat | undefined> {
  if (asOf === undefined) return undefined
  const stat = await retryAcrossSessions(context, (session) => session.exists(path))
  if (isNewer(stat, asOf)) throw outdatedError(label)
  return stat
}

/**
 * Commits operations, provided that the node at `path` is not newer than `asOf` when they are applied. Resolves with
 * their results. Throws `COORD_BAD_VERSION` if the node is newer, and `COORD_NO_NODE` if it is missing.
 */
export async function writeUnchanged(
  session: RecipeSession,
  path: string,
  asOf: string | undefined,
  label: string,
  operations: readonly MultiOperation<Uint8Array>[],
): Promise<readonly unknown[]> {
  if (asOf === undefined) return session.multi(operations)
  const stat = await session.exists(path)
  if (stat === undefined) throw new CoordError('COORD_NO_NODE', undefined, { path })
  if (isNewer(stat, asOf)) throw outdatedError(label)
  try {
    // The version is not enough, because it restarts if the node is created again.
    const check = { type: 'check', path, version: stat.version } as const
    return (await session.multi([check, ...operations], { ifHeld: { path, token: stat.czxid } })).slice(1)
  } catch (error) {
    const isChanged = hasCode(error, 'COORD_LOCK_LOST') || (error instanceof CoordError && error.index === 0)
    throw isChanged ? outdatedError(label) : error
  }
}

/** Like `writeUnchanged`, for deleting a node with its children. Resolves with false if there is no node. */
export async function deleteUnchanged(
  context: RecipeContext,
  path: string,
  asOf: string | undefined,
  label: string,
): Promise<boolean> {
  const deleting = retryAcrossSessions(context, async (session) => {
    if (asOf === undefined) return session.delete(path, { recursive: true })
    const paths = [...(await listChildren(session, path)).map((name) => below(path, name)), path]
    const deletions = paths.map((node) => ({ type: 'delete', path: node }) as const)
    await writeUnchanged(session, path, asOf, label, deletions).catch((error: unknown) => {
      const hasOtherChildren = hasCode(error, 'COORD_NOT_EMPTY', 'COORD_NO_NODE') && error.index !== undefined
      throw hasOtherChildren ? outdatedError(label) : error
    })
  })
  return (await deleting.then(() => true, ignoring('COORD_NO_NODE'))) ?? false
}
