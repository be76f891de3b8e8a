/**
 * Records operator actions on locks, recipes and members in the audit log: who acted, when, why and with
 * what outcome. The records have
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
import type { RevisionRecord } from '../recipes/config/revisions.ts'
import { actionRecordsOf, witnessRecordsOf } from './audit-location.ts'
import { changeDeed, type Deed, type History } from './audit-log.ts'

export interface Action extends Deed {
  /**
   * The target of the action: the path of a lock or recipe or, for a leadership transfer, the new leader's name. Empty
   * if the action has no target.
   */
  readonly path: string
  /** The id of the affected job, task, worker or instance, or the new number of voters. */
  readonly id?: string | undefined
  /** The name under which lists show the affected worker or instance, whose id they do not show. */
  readonly name?: string | undefined
}

/** An entry of the audit log. */
export interface RecentAction extends Author, Omit<Action, 'name'> {
  /** The whole target as text: its path, followed by the name or id of the affected item. */
  readonly target: string
  /** The sequence number of the entry. For a value change, `history PATH` shows the same number. */
  readonly number: number
  /** When it happened. */
  readonly at: number
  /** The transaction that wrote the entry. */
  readonly zxid: string
  /** Set if older entries of the same kind are missing, and says which. */
  readonly cut?: string | undefined
}

/** The audit log of one path, with both value changes and other operator actions. */
export interface PathHistory extends History {
  /** The actions other than the listed changes, newest first. Absent if there are none. */
  readonly actions?: readonly RecentAction[] | undefined
}

const outcomeLengthMax = 1000

/** Records an action in the audit log. Ignores any `CoordError`, because the action itself has already succeeded. */
export async function recordAction(client: Client<Uint8Array>, action: Action, author: Author): Promise<void> {
  const before = new Map([
    [JSON.stringify({ ...action, outcome: action.outcome.slice(0, outcomeLengthMax) }), undefined],
  ])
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

export interface RecordedActions {
  /** The actions that change no value, oldest first. */
  readonly plain: readonly RecentAction[]
  /** The operators' changes of configurations, oldest first. Each also has a revision, until that is dropped. */
  readonly witnesses: readonly RecentAction[]
}

export async function recordedActions(context: RecipeContext): Promise<RecordedActions> {
  const [plain, witnesses] = await retryAcrossSessions(context, (session) =>
    Promise.all([actionRecordsOf(context).records(session), witnessRecordsOf(context).records(session)]),
  )
  return { plain: plain.flatMap(actionIn), witnesses: witnesses.flatMap(actionIn) }
}

function actionIn(record: RevisionRecord): readonly RecentAction[] {
  const { keys, number, time: at, zxid, by, reason } = record
  const stored = fromJson(new TextEncoder().encode(keys[0]))
  const fields = (isObject(stored) ? stored : {}) as Readonly<Record<string, unknown>>
  const textOf = (field: keyof Action): string | undefined =>
    typeof fields[field] === 'string' ? fields[field] : undefined
  const [action, path, id] = [textOf('action'), textOf('path'), textOf('id')]
  if (action === undefined || path === undefined) return []
  // Releases up to 0.14.0 have stored no outcome.
  const outcome = action === 'rollback' ? `restored revision ${id}` : (textOf('outcome') ?? 'not recorded')
  const deed =
    action === 'create' || action === 'set' || action === 'rm' ? changeDeed(action, record) : { action, outcome }
  const target = [path || 'the ensemble', textOf('name') ?? id].filter((part) => part !== undefined).join(' ')
  return [{ ...deed, target, path, id, number, at, zxid: `${zxid}`, by, reason }]
}
