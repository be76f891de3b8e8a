/** Checks which key-value commands the ensemble can evaluate. */

import type { RecipeContext } from '../../api/recipe-context.ts'
import { hasKeyValue } from '../../api/recipe-context.ts'
import { CoordError } from '../../base/errors.ts'
import { actions, type KeyCommand } from '../../core/key-value/protocol.ts'
import { featureLevels } from '../../core/zab/features.ts'
import { untilFeatureLevelKnown } from '../common/quorum.ts'

/** Throws `COORD_UNIMPLEMENTED` unless the ensemble can evaluate key-value commands. */
export async function requireKeyValue(context: RecipeContext): Promise<void> {
  if (context.session.level === undefined) await untilFeatureLevelKnown(context)
  if (hasKeyValue(context.session)) return
  const reason =
    context.session.level === 0
      ? 'keyValue needs an embedded-coord ensemble: ZooKeeper servers do not support key-value operations'
      : 'keyValue is unavailable while any voter runs release 0.2.0 or earlier: upgrade all members'
  throw new CoordError('COORD_UNIMPLEMENTED', reason)
}

/** Whether the ensemble is known to support the actions `setKeepingTtl` and `get`. */
export const hasAllActions = ({ session }: RecipeContext): boolean => (session.level ?? 0) >= featureLevels['0.4.0']

/** Returns the error for a command that a connected ensemble cannot evaluate, or undefined if it can. */
export function unsupportedError(context: RecipeContext, { action }: KeyCommand): CoordError | undefined {
  if (action !== actions.setKeepingTtl || context.state !== 'connected' || hasAllActions(context)) return undefined
  return new CoordError('COORD_UNIMPLEMENTED', 'keepTtl needs an ensemble whose members all run release 0.4.0 or later')
}
