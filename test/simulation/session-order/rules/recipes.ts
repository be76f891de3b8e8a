/** The rules for the listeners and the final state of caches, groups, service views and topics. */
import { isDeepStrictEqual } from 'node:util'
import { type History, indexAt, lastIndexWhere, type Report, type State } from '../history.ts'
import type { Observed } from '../observed.ts'
import { groupPath, type StoredNode, type Views } from '../records.ts'

export interface RecipeContext {
  readonly history: History
  readonly stored: ReadonlyMap<string, StoredNode>
  /** The final views of the clients that ran to the end, by name. */
  readonly survivors: ReadonlyMap<string, Views | undefined>
  readonly report: Report
}

const isSameSet = (one: Iterable<unknown>, other: Iterable<unknown>): boolean =>
  isDeepStrictEqual([...one].map(String).sort(), [...other].map(String).sort())

const stateAt = (history: History, states: readonly State[], zxid: bigint): State =>
  states[indexAt(states, history.positionOf(zxid))] as State

const treeKeys = ['a', 'b', 'c']

export function checkRecipes(observed: Observed, context: RecipeContext): void {
  for (const check of [checkCache, checkTreeCache, checkGroup, checkServices, checkTopic]) check(observed, context)
}

function checkCache({ records, end }: Observed, { history, stored, report }: RecipeContext): void {
  const positionOf = (token: string | undefined): number => history.positionOfToken(token) ?? 0
  let value: string | undefined
  for (const record of records) {
    if (record.type === 'ownValue' && positionOf(record.value) < positionOf(record.token))
      report('cache: misses its own write', record)
    if (record.type !== 'cache') continue
    if (record.previous !== value || record.next === value) report('cache: listener is wrong', record)
    if (positionOf(record.next) < positionOf(value)) report('cache: goes back', record)
    value = record.next
  }
  if (end?.views !== undefined && (end.views.value !== stored.get('/t/x/value')?.data || end.views.value !== value))
    report('cache: ends up wrong', end)
}

function checkTreeCache({ records, end }: Observed, { history, stored, report }: RecipeContext): void {
  let entries = new Map<string, string>()
  for (const record of records) {
    if (record.type !== 'tree') continue
    for (const { key, next, previous } of record.changes ?? []) {
      if (entries.get(key) !== previous) report('tree cache: listener is wrong', record)
      if (next === undefined) entries.delete(key)
      else entries.set(key, next)
    }
    if (record.changes !== undefined && !isSameSet(entries, record.entries))
      report('tree cache: listener is wrong', record)
    entries = new Map(record.entries)
    const isCurrent = (key: string): boolean =>
      stateAt(history, history.statesOf(`/t/x/tree/${key}`), record.zxid).data === entries.get(key)
    if (new Set(entries.values()).size > 1 || entries.has('a') !== entries.has('b'))
      report('tree cache: update is torn', record)
    else if (!treeKeys.every(isCurrent)) report('tree cache: differs from the state at its zxid', record)
  }
  const final = treeKeys.map((key) => [key, stored.get(`/t/x/tree/${key}`)?.data]).filter(([, data]) => data)
  if (end?.views !== undefined && !(isSameSet(end.views.entries, final) && isSameSet(entries, final)))
    report('tree cache: ends up wrong', end)
}

function checkGroup({ records, end }: Observed, { history, survivors, report }: RecipeContext): void {
  let members = new Set<string | undefined>()
  for (const record of records) {
    if (record.type !== 'group') continue
    const { event, id, zxid } = record
    if (event === undefined) members = new Set(record.members)
    else if ((event === 'joined') === members.has(id)) report('group: listener is wrong', record)
    if (event === 'joined') members.add(id)
    if (event === 'left') members.delete(id)
    if (!isSameSet(stateAt(history, history.listsOf(groupPath), zxid).children ?? [], record.members))
      report('group: differs from the state at its zxid', record)
  }
  if (end?.views === undefined) return
  const names = end.views.members.map((member) => member.split('~')[0])
  if (!isSameSet(names, survivors.keys()) || !isSameSet(members, end.views.members)) report('group: ends up wrong', end)
}

function checkServices({ records, end }: Observed, { survivors, report }: RecipeContext): void {
  const ids = new Set<string>()
  for (const record of records) {
    if (record.type !== 'service') continue
    if ((record.event === 'added') === ids.has(record.id)) report('services: listener is wrong', record)
    if (record.event === 'added') ids.add(record.id)
    if (record.event === 'removed') ids.delete(record.id)
  }
  if (end?.views === undefined) return
  const { instances } = end.views
  const isRight =
    isSameSet(
      instances.map(({ address }) => address),
      survivors.keys(),
    ) &&
    isSameSet(
      instances.map(({ id }) => id),
      ids,
    ) &&
    instances.every(({ address, port }) => (survivors.get(address)?.port ?? port) === port)
  if (!isRight) report('services: view ends up wrong', end)
}

function checkTopic({ records, end }: Observed, { history, report }: RecipeContext): void {
  const messages = history.changes.filter(({ path, data }) => path === '/t/x/topic/message' && data !== undefined)
  const lastOfSender = new Map<string, number>()
  let [lastPosition, hadGap] = [0, false]
  let next: number | undefined
  for (const record of records) {
    hadGap ||= record.type === 'messageGap'
    if (record.type !== 'message') continue
    const position = history.exactly(record.zxid) ?? 0
    const [sender = '', count] = record.token.split(':m')
    if (position <= lastPosition || Number(count) <= (lastOfSender.get(sender) ?? -1)) {
      report('topic: message is doubled or out of order', record)
      continue
    }
    const index = lastIndexWhere(messages, (message) => message.position <= position)
    if (messages[index]?.data !== record.token) report('topic: message is wrong', record)
    if (index > (next ?? index) && !hadGap) report('topic: message is lost silently', record)
    lastOfSender.set(sender, Number(count))
    next = index + 1
    lastPosition = position
    hadGap = false
  }
  if (end?.views !== undefined && !hadGap && next !== messages.length) report('topic: message is lost silently', end)
}
