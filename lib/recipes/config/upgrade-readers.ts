/**
 * Serves only the rolling upgrade from 0.8.0, and `compatibleWith`. Members before 0.9.0 cannot redact a revision or
 * rollout, and their caches fail on one that they may not read. So while they may run, the root's readers may read it.
 * Nothing else uses `isLevelRising`.
 */
import type { RecipeSession } from '../../api/recipe-context.ts'
import { ignoring } from '../../base/errors.ts'
import { type Acl, isMasked, openAcl } from '../../core/tree/acl.ts'
import { featureLevels } from '../../core/zab/features.ts'
import { below } from '../common/paths.ts'
import { historyName } from './revision-records.ts'
import { commonAcl, hasNoOtherReaders, readAcl, warnOfOpenCopy } from './value-acls.ts'

/** ZooKeeper's servers have level 0. */
const mayHaveEarlierMembers = ({ level = 0, isLevelRising }: RecipeSession): boolean =>
  level > 0 && level < featureLevels['0.9.0'] && isLevelRising !== true

/** Adds those readers to a copy's ACL whom the configuration's root, its history and the recipe's ACL all admit. */
export async function withUpgradeReaders(
  session: RecipeSession,
  root: string,
  acl: Acl,
  signal: AbortSignal | undefined,
): Promise<Acl> {
  if (acl === undefined || !mayHaveEarlierMembers(session)) return acl
  const found = Promise.all([root, below(root, historyName)].map((path) => readAcl(session, path, signal)))
  const limits = (await found.catch(ignoring('COORD_NO_AUTH')))?.filter((limit) => limit !== undefined)
  if (limits === undefined) return acl
  const readers = ((await commonAcl(session, limits, signal)) ?? session.acl ?? openAcl)
    .filter((entry) => entry.permissions.includes('r') && entry.scheme !== 'auth' && !isMasked(entry))
    .map((entry) => ({ ...entry, permissions: 'r' }))
    .filter((entry) => !hasNoOtherReaders([entry], acl))
  if (readers.length > 0)
    warnOfOpenCopy(
      session,
      `the readers of ${root} can read copies of its protected keys, which members before 0.9.0 need: exclude them with the acl option, or delete the revisions after the upgrade`,
    )
  return [...acl, ...readers]
}
