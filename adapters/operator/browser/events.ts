/**
 * The Events view: this member's events, grouped into incidents with the newest first, and the recent operator changes.
 */
import type { ComponentChild } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { finderOf } from '../../../lib/operator/search.ts'
import type { EventView, RecentAction } from '../answers.ts'
import { usePage } from './context.ts'
import { clock, duration, plural, withoutGeneratedNames } from './format.ts'
import { actionTable } from './history.ts'
import { html } from './html.ts'
import { type Incident, incidentsOf, stateOf } from './incidents.ts'
import { Section, View } from './section.ts'
import { type Polled, usePolled } from './server.ts'
import { answered, usePosition } from './table.ts'

const eventsMax = 1000

/** Polls for the member's new events, and accumulates the last `eventsMax` of them. */
function useEvents(): Polled<readonly EventView[]> {
  const [events, setEvents] = useState<readonly EventView[] | undefined>(undefined)
  const last = events?.at(-1)
  // The numbers restart with the member. Each answer repeats the last known event, unless that has happened.
  const after = last === undefined ? 0 : last.number - 1
  const polled = usePolled<readonly EventView[]>('events', 2000, { after })
  const { value, query } = polled
  useEffect(() => {
    if (value === undefined || query?.['after'] !== after) return
    if (after === 0) setEvents(value)
    else if (value[0]?.number !== last?.number || value[0]?.at !== last?.at) setEvents(undefined)
    else if (value.length > 1) setEvents([...(events ?? []), ...value.slice(1)].slice(-eventsMax))
  }, [value])
  return events === undefined ? { error: polled.error } : { ...polled, value: events }
}

export function Incidents({ limit = eventsMax }: { limit?: number }): ComponentChild {
  const { now } = usePage()
  const { search } = usePosition()
  const isSought = finderOf(search)
  return answered(useEvents(), (events) => {
    const incidents = incidentsOf(events.filter((event) => isSought(eventText(event)))).slice(0, limit)
    if (incidents.length === 0)
      return html`<p class="empty">${search ? 'No matches.' : 'There are no recent events.'}</p>`
    return html`<ul class="incidents">${incidents.map(
      (incident) => html`<li class="line" key=${incident.events[0]?.number}><${Line} of=${incident} now=${now} /></li>`,
    )}</ul>`
  })
}

function Line({ of: { lead, state, events }, now }: { of: Incident; now: number }): ComponentChild {
  const [first, last] = [events[0] as EventView, events.at(-1) as EventView]
  const text = html`<time>${clock(first.at, now)}</time>
    <span class="what"><i class=${`dot ${state}`} />${eventText(lead)}</span>`
  if (events.length === 1) return html`<div class="incident">${text}</div>`
  const lasted = last.at - first.at < 1000 ? '' : ` in ${duration(last.at - first.at)}`
  return html`<details>
    <summary class="incident">${text}<span class="soft">${plural(events.length, 'event')}${lasted}</span></summary>
    <ul class="log">${events.map(
      (event) => html`<li key=${event.number} class="incident">
        <time>${clock(event.at, now)}</time><span class=${`what ${stateOf(event)}`}>${eventText(event)}</span>
      </li>`,
    )}</ul>
  </details>`
}

const eventText = ({ text, cause }: EventView): string =>
  cause === undefined ? withoutGeneratedNames(text) : `${withoutGeneratedNames(text)} (${cause})`

export function Events(): ComponentChild {
  return html`<${View} title="Events" note="of this member" command=${['events']}>
    <${Incidents} />
    <${Changes} />
  <//>`
}

/** Lists operator actions and configuration changes, which are often the cause of an incident. */
function Changes(): ComponentChild {
  const changes = usePolled<readonly RecentAction[]>('changes', 3000)
  return html`<${Section} title="Changes" note="in the whole ensemble" command=${['history']}>
    ${answered(changes, (rows) => actionTable(rows, 'No operator changes or configuration revisions are recorded.'))}
  <//>`
}
