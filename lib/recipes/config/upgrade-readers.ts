/**
 * Permanent, because `compatibleWith` can admit members of 0.8.0. Members before 0.9.0 cannot redact a revision or
 * rollout, and their caches fail on one that they may not read. So while they may run, the root's readers may read it.
 * Nothing else uses `isLevelRising`.
 */
import type { RecipeSession } from '../../api/recipe-context.ts'
import { ignoring } from '../../base/errors.ts'
import { type Acl, type AclEntry, isMasked, openAcl } from '../../core/tree/acl.ts'
import { featureLevels } from '../../core/zab/features.ts'
import { commonAcl, hasNoOtherReaders, isPublic, readAcl, warnOfOpenCopy } from './value-acls.ts'

/** ZooKeeper's servers have level 0. */
const mayHaveEarlierMembers = ({ level = 0, isLevelRising }: RecipeSession): boolean =>
  level > 0 && level < featureLevels['0.9.0'] && isLevelRising !== true

/** Adds those readers to a copy's ACL whom the recipe's ACL and its `ancestors`, from the root down, all admit. */
export async function withUpgradeReaders(
  session: RecipeSession,
  ancestors: readonly string[],
  acl: Acl,
  signal: AbortSignal | undefined,
): Promise<Acl> {
  if (acl === undefined || !mayHaveEarlierMembers(session)) return acl
  const found = Promise.all(ancestors.map((path) => readAcl(session, path, signal)))
  const limits = (await found.catch(ignoring('COORD_NO_AUTH')))?.filter((limit) => limit !== undefined)
  if (limits === undefined) return acl
  const missingOf = (entries: Acl = session.acl): AclEntry[] =>
    (entries ?? openAcl)
      .filter((entry) => entry.permissions.includes('r') && entry.scheme !== 'auth')
      .map((entry) => ({ ...entry, permissions: 'r' }))
      .filter((entry) => !hasNoOtherReaders([entry], acl))
  const named = missingOf(await commonAcl(session, limits, signal))
  // A masked entry cannot be copied, so only the recipe's ACL can admit its user.
  const readers = named.some(isMasked) ? missingOf(session.acl) : named
  if (readers.length > 0)
    warnOfOpenCopy(
      session,
      `${isPublic(readers) ? 'everyone' : 'other users'} can read copies of the protected keys of ${ancestors[0]}, which members before 0.9.0 need: pass a narrower acl option, or delete the revisions after the upgrade`,
    )
  return [...acl, ...readers]
}
