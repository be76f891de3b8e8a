/**
 * The Overview view: the ensemble's health, problems with jobs and other recipes, the member list, and the latest
 * events.
 */
import type { ComponentChild } from 'preact'
import type { WorkList } from '../answers.ts'
import { usePage } from './context.ts'
import { Incidents } from './events.ts'
import { count, plural } from './format.ts'
import { Headline } from './headline.ts'
import { html } from './html.ts'
import { alarming, inList } from './kind.ts'
import { Members } from './members.ts'
import { figures, Section } from './section.ts'
import { usePolled } from './server.ts'
import { colourOf, textOf } from './state.ts'
import { answered, type Cells } from './table.ts'
import { type PlacedTrouble, troublesOf } from './troubles.ts'

/** The maximum number of lines in each list on the Overview page. Other pages show the full lists. */
const linesMax = 6

export const Overview = (): ComponentChild => html`
  <${Headline} />
  <${Work} />
  <${Members} />
  <${Section} title="Recent events" note=${html`<a href="#events">all</a>`} command=${['events']}>
    <${Incidents} limit=${linesMax} />
  <//>
`

function Work(): ComponentChild {
  const work = usePolled<WorkList>('work', 3000, { limit: inList })
  if (work.value?.total === 0) return undefined
  const { omitted } = work.value ?? {}
  return html`<${Section} title="Work" note=${omitted && `without ${plural(omitted, 'more recipe')}`}>
    ${answered(work, (value) => {
      const troubles = troublesOf(value)
      return html`
        ${figures(sumsOf(value))}
        <${Troubles} of=${troubles.slice(0, linesMax)} />
        ${
          troubles.length > linesMax &&
          html`<details class="more">
            <summary>${plural(troubles.length - linesMax, 'more problem')}</summary>
            <${Troubles} of=${troubles.slice(linesMax)} />
          </details>`
        }
      `
    })}
  <//>`
}

function sumsOf({ jobs, queues, schedules, workers, services }: WorkList): Cells {
  const sum = <K extends string>(all: readonly { readonly [name in K]: number }[], name: K): number =>
    all.reduce((total, summary) => total + summary[name], 0)
  const linked = (view: string, number: number): ComponentChild => html`<a href=${`#${view}`}>${count(number)}</a>`
  return {
    'Waiting jobs': linked('jobs', sum(jobs, 'waiting')),
    Running: sum(jobs, 'running'),
    Failed: alarming(sum(jobs, 'failed')),
    'Items in queues': linked('queues', sum(queues, 'waiting')),
    'Tasks of workers': linked('workers', sum(workers, 'waiting') + sum(workers, 'running')),
    Schedules: linked('schedules', schedules.length),
    Services: linked('services', services.length),
  }
}

function Troubles({ of: troubles }: { of: readonly PlacedTrouble[] }): ComponentChild {
  const { now } = usePage()
  return html`<ul class="incidents">${troubles.map(
    (trouble) => html`<li class="line trouble" key=${`${trouble.href} ${trouble.text}`}>
      <i class=${`dot ${colourOf(trouble)}`} /><span><a href=${trouble.href}>${trouble.of}</a> ${textOf(trouble, now)}</span><span class="soft">${trouble.view}</span>
    </li>`,
  )}</ul>`
}
