/** Groups events that are close in time into incidents, because a single stall can cause a dozen events. */
import type { EventView } from '../answers.ts'

export interface Incident {
  /** The event that represents the incident: the most severe, or the earliest among equally severe events. */
  readonly lead: EventView
  readonly state: 'bad' | 'warn' | ''
  /** All events of the incident, oldest first. */
  readonly events: readonly EventView[]
}

/**
 * A gap this long between events starts a new incident. With default timeouts, a member's disconnection and the
 * resulting session expiries fall within one incident.
 */
const gapMs = 10_000

/**
 * A warning that repeats at least this many times is grouped into its own incident. Otherwise a periodic warning would
 * fill the gaps between unrelated incidents and merge them.
 */
const repeatedMin = 3

/**
 * Groups events into incidents, newest first. The input may be out of order, because a member that has just started
 * also receives events from before its start.
 */
export function incidentsOf(unsorted: readonly EventView[]): readonly Incident[] {
  const events = [...unsorted].sort((a, b) => a.at - b.at)
  const warnings = new Map<string, EventView[]>()
  for (const event of events) {
    if (event.kind !== 'warning') continue
    const same = warnings.get(event.text) ?? []
    same.push(event)
    warnings.set(event.text, same)
  }
  const groups = [...warnings.values()].filter(({ length }) => length >= repeatedMin)
  const repeated = new Set(groups.flat())
  let group: EventView[] = []
  for (const event of events) {
    if (repeated.has(event)) continue
    const last = group.at(-1)
    if (last === undefined || event.at - last.at >= gapMs) {
      group = []
      groups.push(group)
    }
    group.push(event)
  }
  const endOf = (a: readonly EventView[]): number => a.at(-1)?.at ?? 0
  return groups.sort((a, b) => endOf(b) - endOf(a)).map(incidentOf)
}

function incidentOf(events: readonly EventView[]): Incident {
  const lead = events.reduce((most, event) => (severityOf(event) > severityOf(most) ? event : most))
  const states = events.map(stateOf)
  return { lead, state: states.includes('bad') ? 'bad' : states.includes('warn') ? 'warn' : '', events }
}

const losses = ['lost', 'failed', 'diverged', 'doubtful']
const doubts = ['expired', 'suspended', 'unlinked', 'repairing']

export function stateOf({ kind, type }: EventView): Incident['state'] {
  if (losses.includes(type)) return 'bad'
  return kind === 'warning' || doubts.includes(type) ? 'warn' : ''
}

function severityOf(event: EventView): number {
  const { kind, type } = event
  if (stateOf(event) === 'bad') return 5
  if (kind === 'warning') return 4
  if (type === 'expired') return 3
  if (stateOf(event) === 'warn') return 2
  return kind === 'election' ? 1 : 0
}
