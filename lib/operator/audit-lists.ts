/**
 * Merges the parts of the audit log into the lists that operators read. Each part keeps a limited number of records, so
 * a list says wherever older entries are missing. Applications' revisions never displace an operator's entry.
 */
import type { RecipeContext, RecipeSession } from '../api/recipe-context.ts'
import { findWork } from '../overviews/find.ts'
import { below, decodedName } from '../recipes/common/paths.ts'
import { retryAcrossSessions } from '../recipes/common/retries.ts'
import { Revisions } from '../recipes/config/revisions.ts'
import { type PathHistory, type RecentAction, recordedActions } from './actions.ts'
import { auditLocationOf, counts } from './audit-location.ts'
import { auditNodesByAge, type ChangeView, deedOf, historyOf } from './audit-log.ts'

const operatorsMax = 100
const revisionsMax = 20

type Entry = Pick<RecentAction, 'zxid' | 'by' | 'reason'>

/** Equal for the two records of an operator's revision, unless a publisher has rewritten the revision. */
const identityOf = ({ zxid, by, reason }: Entry): string => JSON.stringify([zxid, by, reason])

const newestFirst = <T extends Entry>(entries: readonly T[]): T[] =>
  entries.toSorted((entry, other) => Number(BigInt(other.zxid) - BigInt(entry.zxid)))

const hasLostRecords = ([oldest]: readonly RecentAction[]): boolean => (oldest?.number ?? 1) > 1

export async function pathHistoryOf(context: RecipeContext, path: string): Promise<PathHistory> {
  const [history, { plain, witnesses }] = await Promise.all([historyOf(context, path), recordedActions(context)])
  const witnessOf = new Map(witnesses.map((witness) => [identityOf(witness), witness]))
  // Only its witness tells a rollback from an application's revision.
  const witnessed = <T extends ChangeView>(change: T): T => {
    const { action, outcome } = witnessOf.get(identityOf(change)) ?? change
    return { ...change, action, outcome }
  }
  const [changes, keys] = [history.changes.map(witnessed), history.keys?.map(witnessed)]
  const listed = new Set([...changes, ...(keys ?? [])].map(identityOf))
  const actions = newestFirst([...plain, ...witnesses]).filter(
    (entry) => entry.path === path && !listed.has(identityOf(entry)),
  )
  const cut = [history.cut, hasLostRecords(plain) && `only the ensemble's last ${plain.length} other actions are kept`]
    .filter(Boolean)
    .join('; ')
  return { path, changes, ...(keys && { keys }), ...(actions.length > 0 && { actions }), ...(cut && { cut }) }
}

/** Returns the last entries of operators and the last revisions of applications, newest first. */
export async function recentEntries(context: RecipeContext): Promise<readonly RecentAction[]> {
  const { plain, witnesses } = await recordedActions(context)
  return retryAcrossSessions(context, async (session) => {
    const [nodes, revisions] = [await nodeChanges(context, session), await allRevisions(context, session)]
    const all = new Map([...nodes, ...revisions, ...plain].map((entry) => [identityOf(entry), entry]))
    for (const witness of witnesses) {
      const { number } = all.get(identityOf(witness)) ?? witness
      all.set(identityOf(witness), { ...witness, number })
    }
    const sorted = newestFirst([...all.values()])
    const ofOperators = sorted.filter(({ action }) => action !== 'publish')
    const published = sorted.filter(({ action }) => action === 'publish')
    const isCut = hasLostRecords(plain) || hasLostRecords(witnesses)
    return newestFirst([
      ...firstOf(ofOperators, operatorsMax, 'older actions of operators are not listed', isCut),
      ...firstOf(published, revisionsMax, 'older revisions by applications are not listed', false),
    ])
  })
}

function firstOf(entries: readonly RecentAction[], max: number, cut: string, isCut: boolean): readonly RecentAction[] {
  const first = entries.slice(0, max)
  return first.map((entry) => (entry === first.at(-1) && (isCut || entries.length > max) ? { ...entry, cut } : entry))
}

/** Returns more than `operatorsMax` of the last changes of nodes outside configurations, if there are that many. */
async function nodeChanges(context: RecipeContext, session: RecipeSession): Promise<readonly RecentAction[]> {
  const entries: RecentAction[] = []
  // A very long path is stored under its hash, from which it cannot be recovered.
  const names = (await auditNodesByAge(session)).filter((name) => name.startsWith('%2F'))
  for (const path of names.reverse().map(decodedName)) {
    const { changes, cut } = await historyOf(context, path)
    const newest = changes[0]?.zxid
    if (newest === undefined) continue
    if (entries.filter(({ zxid }) => BigInt(zxid) > BigInt(newest)).length > operatorsMax) break
    for (const [index, { action, outcome, number, at, zxid, by, reason }] of changes.entries()) {
      const mark = cut !== undefined && index === changes.length - 1 && { cut }
      entries.push({ action, outcome, target: path, path, number, at, zxid, by, reason, ...mark })
    }
  }
  return entries
}

/** Returns the newest revisions of all configurations, enough to fill both parts of the list. */
async function allRevisions(context: RecipeContext, session: RecipeSession): Promise<readonly RecentAction[]> {
  const found: (RecentAction & { readonly key: string | undefined })[] = []
  for await (const { kind, path } of findWork(context, '/')) {
    if (kind !== 'configuration') continue
    for (const [index, record] of (await new Revisions(context, path).records(session)).entries()) {
      const { keys, number, time: at, zxid, by, reason } = record
      const mark = index === 0 && number > 1 && { cut: `older revisions of ${path} are no longer kept` }
      const key = keys.length === 1 ? keys[0] : undefined
      found.push({ ...deedOf(record), target: path, path, key, number, at, zxid: `${zxid}`, by, reason, ...mark })
    }
  }
  const entries: RecentAction[] = []
  for (const { key, ...entry } of newestFirst(found).slice(0, operatorsMax + revisionsMax + 1)) {
    // A revision names its key only if it counts for that node, because it may be forged.
    const path = key ? below(entry.path, key) : entry.path
    const location = await auditLocationOf(session, path)
    const isOwn = location.root === entry.path && counts(location, BigInt(entry.zxid))
    entries.push(isOwn ? { ...entry, target: path, path } : entry)
  }
  return entries
}
