/**
 * Records operator actions on locks, recipes and members in the audit log: who acted, when and why. The records have
 * the same format as those of value changes (audit-log.ts), with the JSON-encoded action as the key.
 */
import { isObject } from '../api/options/checks.ts'
import type { RecipeContext } from '../api/recipe-context.ts'
import { CoordError, ignoring } from '../base/errors.ts'
import type { Client } from '../coord/client.ts'
import { isConflict } from '../recipes/common/failures.ts'
import { fromJson } from '../recipes/common/json.ts'
import { retryAcrossSessions } from '../recipes/common/retries.ts'
import type { Author } from '../recipes/config/revision-records.ts'
import { actionRecordsOf, witnessRecordsOf } from './audit-location.ts'
import { authorOf, type History, type RecentChange } from './audit-log.ts'

export interface Action {
  /** The name of the action in the CLI, such as `free`, `cancel` or `pause`. */
  readonly action: string
  /**
   * The target of the action: the path of a lock or recipe or, for a leadership transfer, the new leader's name. Empty
   * if the action has no target.
   */
  readonly path: string
  /** The id of the affected job, task, worker or instance, or the new number of voters. */
  readonly id?: string | undefined
}

/** An audit log record: a value change or, if `action` is set, another operator action. */
export interface RecentAction extends RecentChange, Partial<Pick<Action, 'action' | 'id'>> {}

/** The audit log of one path, with both value changes and other operator actions. */
export interface PathHistory extends History {
  /** The actions other than value changes, newest first. Absent if there are none. */
  readonly actions?: readonly RecentAction[] | undefined
}

/** Records an action in the audit log. Ignores any `CoordError`, because the action itself has already succeeded. */
export async function recordAction(client: Client<Uint8Array>, action: Action, author: Author): Promise<void> {
  const before = new Map([[JSON.stringify(action), undefined]])
  try {
    // The record inherits the target's ACL, so it does not reveal the node to unauthorized clients.
    const acl = action.path.startsWith('/')
      ? await client.getAcl(action.path).then((found) => found.acl, ignoring('COORD_NO_NODE'))
      : undefined
    const context = client.recipeContext({ acl })
    await retryAcrossSessions(context, async (session) => {
      for (;;) {
        const recording = await actionRecordsOf(context).recording(session, before, author)
        try {
          return await session.multi(recording)
        } catch (error) {
          // Retry if another operator concurrently evicted the same old record.
          if (!isConflict(error)) throw error
        }
      }
    })
  } catch (error) {
    if (!(error instanceof CoordError)) throw error
  }
}

/** Returns the recorded actions, newest first. Omits a change of a configuration while its revision says the same. */
export async function recentActions(context: RecipeContext): Promise<readonly RecentAction[]> {
  const [plain, witnesses] = await retryAcrossSessions(context, (session) =>
    Promise.all([actionRecordsOf(context).records(session), witnessRecordsOf(context).records(session)]),
  )
  const actions: RecentAction[] = []
  for (const record of [...plain, ...witnesses].sort((item, other) => (item.zxid < other.zxid ? 1 : -1))) {
    const { keys, number, time: at, zxid, by, reason } = record
    const stored = fromJson(new TextEncoder().encode(keys[0]))
    if (!isObject(stored)) continue
    const { action, path, id } = stored as Partial<Action>
    if (typeof action !== 'string' || typeof path !== 'string') continue
    const revision = witnesses.includes(record) && (await authorOf(context, path, zxid))
    if (revision && revision.by === by && revision.reason === reason) continue
    actions.push({ action, path, id: typeof id === 'string' ? id : undefined, number, at, by, reason })
  }
  return actions
}
