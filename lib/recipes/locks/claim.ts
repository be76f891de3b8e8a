/**
 * One-time claims: of all the processes that claim a key, exactly one succeeds. An external scheduler can use this to
 * run a job in a single process: every process claims a key made of the job's name and scheduled time, and only the
 * winner runs the job.
 */
import { checkOptions, namesOf, requireKeptMs } from '../../api/options/checks.ts'
import type { RecipeAcl } from '../../api/options/recipe-acl.ts'
import { ignoring } from '../../base/errors.ts'
import { ownedBy } from '../common/holder-data.ts'
import { openSession } from '../common/lifetime.ts'
import { createIn } from '../common/parents.ts'
import { absolutePath, encodedName } from '../common/paths.ts'
import { contextAt } from '../common/shared-ancestors.ts'
import { type AnyRecipeTarget, contextOf } from '../common/target.ts'

/** How long a claimed key stays claimed by default: one day. */
const keptMsDefault = 86_400_000

/** Options of {@link claim}. */
export interface ClaimOptions {
  /**
   * How long the key stays claimed, in milliseconds. After that, it can be claimed again. Choose a value that exceeds
   * both the clock skew between processes and the longest delay with which another process may try to claim the same
   * key.
   * @defaultValue one day
   */
  readonly keptMs?: number | undefined
  /** Cancels the call. */
  readonly signal?: AbortSignal | undefined
}

const claimOptions = namesOf<ClaimOptions & RecipeAcl>({ keptMs: true, signal: true, acl: true })

/**
 * Atomically claims `key`, for example to run a job in only one process. Resolves with true for the first caller and
 * with false for all others. The key is stored under `/claims`.
 *
 * Rejects if the outcome is unknown, for example without a quorum. Do not run the job in that case, because another
 * process may have claimed the key.
 */
export async function claim(
  target: AnyRecipeTarget,
  key: string,
  options: ClaimOptions & RecipeAcl = {},
): Promise<boolean> {
  const context = contextAt(contextOf(target, options), '/claims/*')
  const name = encodedName('the key of a claim', key)
  checkOptions('claim', options, claimOptions)
  const { keptMs, signal } = options
  requireKeptMs('keptMs', keptMs)
  const ttlMs = keptMs ?? keptMsDefault
  const owner = ownedBy(context)
  const create = { mode: 'persistent-ttl', ttlMs, signal } as const
  const created = createIn(context, openSession(context), absolutePath(context, '/claims'), name, owner, create)
  return (await created.catch(ignoring('COORD_NODE_EXISTS'))) !== undefined
}
