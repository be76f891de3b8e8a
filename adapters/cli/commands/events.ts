/** The `events` command, which lists recent member events and operator actions. */

import { maxOf } from '../../../lib/base/arrays.ts'
import { entryTexts } from '../../../lib/operator/audit-text.ts'
import type { RecentAction } from '../../../lib/operator/index.ts'
import { setTimeout } from '../../../lib/system/ambient.ts'
import type { Run } from '../command.ts'
import type { MemberEvent } from '../json-output.ts'
import { safe, timeText } from '../text.ts'

const followMs = 500

function textOf(entry: RecentAction): string {
  const { action, target, outcome } = entryTexts(entry)
  return `${action} ${target}: ${outcome}${entry.reason === undefined ? '' : ` (${entry.reason})`}`
}

export const events: Run = async ({ args: [name], flags, ensemble, json, print, note }) => {
  const members =
    name === undefined
      ? (await ensemble.best()).members.map((member) => ({ name: member.name, address: member.address }))
      : [{ name, address: await ensemble.addressOf(name) }]
  /** The sequence number of the last event fetched from each member, keyed by member name. */
  const last = new Map<string, number>()
  const silent = new Set<string>()
  const fetchNew = async (member: (typeof members)[number]): Promise<readonly MemberEvent[]> => {
    try {
      const found = await ensemble.request(member.address, 'events', { after: last.get(member.name) })
      last.set(member.name, found.at(-1)?.number ?? last.get(member.name) ?? 0)
      return found.map((event) => ({ member: member.name, ...event }))
    } catch (error) {
      if (!silent.has(member.name)) note(safe(`${member.name} is not responding: ${(error as Error).message}`))
      silent.add(member.name)
      return []
    }
  }
  let printedAt = 0
  /**
   * Fetches the operator actions that have not been printed yet. The actions are read from the audit log, which has a
   * longer retention than the members' event lists.
   */
  const actions = async (): Promise<readonly MemberEvent[]> => {
    if (name !== undefined) return []
    const { address } = await ensemble.best()
    const recent = await ensemble.request(address, 'recentChanges').catch(() => [])
    const fresh = recent.filter(({ action, at }) => action !== undefined && action !== 'publish' && at > printedAt)
    printedAt = maxOf(
      fresh.map(({ at }) => at),
      printedAt,
    )
    return fresh.map((event) => ({
      member: event.by ?? 'an operator',
      number: event.number,
      at: event.at,
      kind: 'operator',
      type: event.action,
      text: textOf(event),
    }))
  }
  for (;;) {
    const found = (await Promise.all([...members.map(fetchNew), actions()])).flat().sort((a, b) => a.at - b.at)
    for (const event of found)
      print(json ? JSON.stringify(event) : safe(`${timeText(event.at)}  ${event.member}  ${event.text}`))
    if (flags['follow'] !== true) return
    await new Promise((resolve) => setTimeout(resolve, followMs))
  }
}
