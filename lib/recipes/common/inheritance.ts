/** What recipes need to know about inherited ACLs. Their functions also accept a client of 0.13.0, which has none. */
import { canDecide } from '../../api/feature-level.ts'
import type { RecipeSession } from '../../api/recipe-context.ts'
import { hasLevel12 } from '../../core/features.ts'

const isCurrent = (session: RecipeSession): boolean => typeof session.getJobIndex === 'function'

/** Whether the session can send the requests of feature level 12. */
export const usesLevel12 = (session: RecipeSession): boolean => isCurrent(session) && hasLevel12(session.level)

/** Whether a node that the session creates with `inheritingAcl` inherits. */
export const canInherit = (session: RecipeSession): boolean =>
  isCurrent(session) && (hasLevel12(session.level) || !canDecide(session))

export async function readAclWithOrigin(
  session: RecipeSession,
  path: string,
  signal: AbortSignal | undefined,
): ReturnType<RecipeSession['getAclWithOrigin']> {
  if (typeof session.getAclWithOrigin === 'function') return session.getAclWithOrigin(path, { signal })
  return { ...(await session.getAcl(path, { signal })), inheritedLevels: 0 }
}
