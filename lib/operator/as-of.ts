/**
 * Restricts an operator's change to the state that the operator has seen. The dashboard notes the member's last zxid
 * before each read, and passes it back as `asOf`. A change then rejects a target that is newer, and a change of many
 * targets skips it. Zxids are the same on every member, so another member may make the change.
 */
import { textOf } from '../api/options/checks.ts'
import type { RecipeContext } from '../api/recipe-context.ts'
import { CoordError } from '../base/errors.ts'
import type { Stat } from '../core/tree/stat.ts'
import { retryAcrossSessions } from '../recipes/common/retries.ts'

export interface AsOf {
  /** Restricts the change to targets that have not changed since this zxid, given in decimal digits. */
  readonly asOf?: string | undefined
}

export function zxidOf(asOf: string | undefined): bigint | undefined {
  if (asOf === undefined) return undefined
  if (typeof asOf === 'string' && /^\d{1,20}$/.test(asOf)) return BigInt(asOf)
  throw new TypeError(`asOf must be a zxid in decimal digits, not ${textOf(asOf)}`)
}

export const isNewer = (stat: Stat | undefined, asOf: string | undefined): boolean =>
  asOf !== undefined && stat !== undefined && stat.mzxid > (zxidOf(asOf) as bigint)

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
