/** The dashboard's entry point, which renders the navigation and the view that the URL selects. */
import { type ComponentChild, render } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { PageOverview } from '../answers.ts'
import { ActionDialog } from './action.ts'
import { type Address, addressOf, type Params, paramsOf, withParams } from './address.ts'
import { Context, type OpenAction, type PageContext } from './context.ts'
import { Events } from './events.ts'
import { useFocus } from './focus.ts'
import { clock, duration, sentence } from './format.ts'
import { html } from './html.ts'
import { Jobs } from './jobs.ts'
import { type Kind, KindView } from './kind.ts'
import { Locks } from './locks.ts'
import { Overview } from './overview.ts'
import { type Polled, usePolled } from './server.ts'
import { Sessions } from './sessions.ts'
import { Tree } from './tree.ts'
import { configurations, entities, queues, schedules, services, workers } from './work.ts'

/** A view's title and component. `of` is the path or name of the entry to show; without it, the view shows a list. */
type View = readonly [title: string, show: (props: { of: string | undefined }) => ComponentChild]
type Views = Readonly<Record<string, View>>

const ofKind = <T extends { readonly path: string }>(kind: Kind<T>): View => [
  kind.title,
  ({ of }) => html`<${KindView} kind=${kind} of=${of} />`,
]

/** The dashboard's views, keyed first by navigation menu section and then by the view's name in the URL. */
const groups: Readonly<Record<string, Views>> = {
  '': { '': ['Overview', Overview] },
  Work: {
    jobs: ['Jobs', Jobs],
    queues: ofKind(queues),
    schedules: ofKind(schedules),
    workers: ofKind(workers),
    entities: ofKind(entities),
    services: ofKind(services),
    configuration: ofKind(configurations),
  },
  Ensemble: {
    locks: ['Locks', Locks],
    sessions: ['Sessions', Sessions],
    tree: ['Tree', Tree],
    events: ['Events', Events],
  },
}

const views: Views = Object.assign({}, ...Object.values(groups))

/** Returns the URL's fragment, and a function that changes its parameters. `onLeave` is called on every navigation. */
function useHash(onLeave: () => void): readonly [hash: string, setParams: PageContext['setParams']] {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const follow = (): void => {
      onLeave()
      setHash(location.hash)
    }
    addEventListener('hashchange', follow)
    return () => removeEventListener('hashchange', follow)
  }, [])
  const setParams = (changes: Params): void => {
    history.replaceState(null, '', withParams(location.hash, changes))
    setHash(location.hash)
  }
  return [hash, setParams]
}

function Page(): ComponentChild {
  const overview = usePolled<PageOverview>('overview', 1000)
  const [open, setOpen] = useState<OpenAction | undefined>(undefined)
  const close = (): void => setOpen(undefined)
  const [hash, setParams] = useHash(close)
  const [address, params] = [addressOf(hash), paramsOf(hash)]
  const { value, error, at: cameAt } = overview
  const isClosed = value?.state === 'closed'
  const isStale = error !== undefined || isClosed
  const mayAct = value?.access === 'change' && isSecureContext && !isClosed
  useEffect(close, [mayAct])
  const view = Object.hasOwn(views, address.view) ? address.view : ''
  const [title, Shown] = views[view] as View
  const main = useRef<HTMLElement>(null)
  const of = view === 'tree' ? '' : address.of
  useFocus(main, `${view} ${of}`)
  const warning = isStale || value?.serving === false ? '⚠ ' : ''
  document.title = `${warning}${title} · ${value?.name ?? 'embedded-coord'}`
  // A denial unmounts every view, and with it all data that the views hold.
  if (value === undefined)
    return html`<main class="alone"><h1 class=${isStale ? 'bad' : 'soft'}>${sentence(error?.message ?? '') || 'Loading…'}</h1></main>`
  // A view must not show the data of the previous group or job under the title of the next.
  const key = JSON.stringify([view, of, params.get('group'), params.get('job')])
  const act = mayAct ? setOpen : undefined
  const staleText = isClosed ? 'has stopped' : 'does not respond'
  const since = isClosed ? '' : `, from ${clock(cameAt as number)}`
  const context: PageContext = { overview: value, cameAt, isStale, staleText, now: value.at, act, params, setParams }
  return html`<${Context.Provider} value=${context}>
    <${Navigation} overview=${overview} view=${view} />
    <main ref=${main} tabindex="-1" aria-label=${title} class=${isStale ? 'stale' : undefined}>
      ${isStale && view !== '' && html`<p class="banner bad">${value.name} ${staleText}. Showing its last known state${since}.</p>`}
      ${!isStale && view !== '' && !value.serving && html`<${Outage} overview=${value} />`}
      <${Shown} key=${key} of=${address.of} />
    </main>
    ${open !== undefined && html`<${ActionDialog} open=${open} onClose=${close} />`}
  <//>`
}

/** A banner that explains why there is no quorum, and how stale the displayed data is. */
function Outage({ overview: { reason, staleSince, at } }: { overview: PageOverview }): ComponentChild {
  const age = staleSince === undefined ? '' : ` from ${duration(at - staleSince)} ago, at ${clock(staleSince, at)}`
  return html`<p class="banner">
    <a href="#">${sentence(reason.split('; ')[0] ?? '')}</a> Showing the member's last known state${age}.
  </p>`
}

function Navigation({ overview, view }: { overview: Polled<PageOverview>; view: Address['view'] }): ComponentChild {
  const { value, error } = overview
  const navigation = useRef<HTMLElement>(null)
  // On a phone, the navigation is one scrolling row, so scroll the current view's link into view.
  useEffect(() => {
    navigation.current?.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' })
  }, [view])
  return html`<header>
    <div class="who">
      <i class=${`dot ${error !== undefined || value?.state === 'closed' ? '' : value?.serving === true ? 'good' : 'bad'}`} />
      <strong>${value?.name}</strong>
      <${Pulse} overview=${overview} />
    </div>
    <nav ref=${navigation} class="views" aria-label="Views">${Object.entries(groups).map(
      ([group, inGroup]) => html`<ul aria-label=${group || undefined}>
        ${group !== '' && html`<li class="group" aria-hidden="true">${group}</li>`}
        ${Object.entries(inGroup).map(
          ([name, [title]]) =>
            html`<li><a href=${`#${name}`} aria-current=${name === view ? 'page' : undefined}>${title}</a></li>`,
        )}
      </ul>`,
    )}</nav>
  </header>`
}

/** Shows the time of the last successful refresh, or an alert if the member has stopped responding. */
function Pulse({ overview: { error, at, value } }: { overview: Polled<PageOverview> }): ComponentChild {
  if (error !== undefined && at !== undefined)
    return html`<span class="pulse bad" role="alert">No response since ${clock(at)}: ${error.message}</span>`
  // Over plain HTTP the dashboard is read-only. Write requests need the `Sec-Fetch-Site` header, which browsers send
  // only over HTTPS and to localhost.
  const limit = value?.access === 'look' ? 'view only · ' : isSecureContext ? '' : 'view only: changes need HTTPS · '
  return html`<span class="pulse soft">${limit}${at !== undefined && clock(at)}</span>`
}

render(html`<${Page} />`, document.body)
