/** Limits a recipe's recurring warning to one in ten minutes. */
import { warnOf } from '../../api/events/emit.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import type { WarningCode } from '../../system/warnings.ts'

/**
 * The paths that each client has recently warned about. This deduplicates warnings when thousands of calls are waiting
 * for the same lock.
 */
const warned = new WeakMap<object, Set<string>>()
const warningIntervalMs = 600_000

export function warnOnce(
  code: WarningCode,
  context: Pick<RecipeContext, 'rootOwner' | 'root' | 'clock'>,
  path: string,
  description: string,
  advice: string,
): void {
  const paths = warned.get(context.rootOwner) ?? new Set()
  warned.set(context.rootOwner, paths)
  const key = `${context.root} ${path}`
  if (paths.has(key)) return
  paths.add(key)
  context.clock.setTimer(warningIntervalMs, () => paths.delete(key))
  warnOf(code, description, advice)
}
