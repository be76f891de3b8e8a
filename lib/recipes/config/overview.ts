/** The operator overview of a live configuration: its revisions and any rollout in progress. */

import type { RecipeContext } from '../../api/recipe-context.ts'
import { readNode } from '../common/nodes.ts'
import { below } from '../common/paths.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import type { Trouble } from '../common/troubles.ts'
import { rollOutName, rollOutOf } from './revision-records.ts'
import { type Revision, Revisions } from './revisions.ts'
import type { RollOutAudience } from './rollout.ts'

export interface ConfigurationOverview {
  /** The configuration's path. */
  readonly path: string
  /** The revisions available for rollback, oldest first. */
  readonly revisions: readonly Revision[]
  /** The open rollout: who receives it, the keys that it changes, and when it began. */
  readonly rollOut:
    | { readonly audience: RollOutAudience; readonly keys: readonly string[]; readonly since: number }
    | undefined
}

/** Reads the overview of the configuration at an absolute path. */
export async function configurationOverview(context: RecipeContext, path: string): Promise<ConfigurationOverview> {
  const candidate = await retryAcrossSessions(context, (session) => readNode(session, below(path, rollOutName), {}))
  const rollOut = rollOutOf(candidate?.data)
  return {
    path,
    revisions: await new Revisions(context, path).list(),
    rollOut: rollOut && {
      audience: rollOut.audience,
      keys: [...rollOut.values.keys()],
      since: candidate?.stat.mtime ?? 0,
    },
  }
}

export async function configurationTroubles(
  _: ConfigurationOverview,
  context: RecipeContext,
  path: string,
): Promise<readonly Trouble[]> {
  const node = await retryAcrossSessions(context, (session) => readNode(session, below(path, rollOutName), {}))
  if (node === undefined || rollOutOf(node.data) !== undefined) return []
  const text = `no process can read the rollout in ${below(path, rollOutName)}`
  return [{ kind: 'failing', severity: 'error', text, since: node.stat.mtime }]
}
