/** The Tree view: a paginated list of child nodes next to the details of the selected node. */
import type { ComponentChild } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { ChildList, ChildView, PageNode } from '../answers.ts'
import { hrefOf } from './address.ts'
import type { Action } from './context.ts'
import { usePage } from './context.ts'
import { clock, count, duration, size } from './format.ts'
import { History } from './history.ts'
import { html } from './html.ts'
import { Process, View } from './section.ts'
import { change, fetchQueryJson, type Polled, ServerError, usePolled } from './server.ts'
import { Sizes } from './usage.ts'
import { Value } from './value.ts'

const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/')) || '/'
const below = (path: string, name: string): string => (path === '/' ? `/${name}` : `${path}/${name}`)

export function Tree({ of: path = '/' }: { of: string | undefined }): ComponentChild {
  const node = usePolled<PageNode>('node', 2000, { path })
  // For a leaf node, list its siblings, so that the list stays the same while the user clicks from leaf to leaf.
  const parent = useRef(path)
  if (node.error instanceof ServerError && node.error.status === 404) parent.current = parentOf(path)
  else if (node.value?.path === path) parent.current = node.value.stat.numChildren === 0 ? parentOf(path) : path
  return html`<${View} title="Tree" command=${['get', path]}>
    <${Crumbs} path=${path} />
    <div class="tree">
      <${Children} key=${parent.current} parent=${parent.current} path=${path} />
      <${Node} key=${`node ${path}`} path=${path} node=${node} />
    </div>
  <//>`
}

function Crumbs({ path }: { path: string }): ComponentChild {
  const { overview, act } = usePage()
  const names = path.split('/').slice(1).filter(Boolean)
  return html`<nav class="crumbs" aria-label="Path">
    <a href="#/">/</a>
    ${names.map((name, index) => {
      const isLast = index === names.length - 1
      const href = hrefOf(`/${names.slice(0, index + 1).join('/')}`)
      return html`${index > 0 && html`<span class="soft">/</span>`}<a href=${href} aria-current=${isLast ? 'page' : undefined}>${name}</a>`
    })}
    <form>${overview.values && act !== undefined && html`<button type="button" onClick=${() => act(snapshot)}>Download a snapshot</button>`}</form>
  </nav>`
}

const pageSize = 200

/** Lists the children of a node in name order, and loads further pages on request. */
function Children({ parent, path }: { parent: string; path: string }): ComponentChild {
  const [children, setChildren] = useState<readonly ChildView[]>([])
  const [total, setTotal] = useState<number | undefined>(undefined)
  const [from, setFrom] = useState('')
  const [error, setError] = useState<string | undefined>(undefined)
  const [isEnd, setEnd] = useState(false)
  const pending = useRef<AbortController | undefined>(undefined)

  const load = async (before: readonly ChildView[], after: string | undefined): Promise<void> => {
    pending.current?.abort()
    const controller = new AbortController()
    pending.current = controller
    try {
      const page = await fetchQueryJson<ChildList>(
        'children',
        { path: parent, after, limit: pageSize },
        controller.signal,
      )
      if (controller.signal.aborted) return
      setChildren([...before, ...page.children])
      setTotal(page.total)
      setEnd(page.children.length < pageSize)
      setError(undefined)
    } catch (reason) {
      if (!controller.signal.aborted) setError((reason as Error).message)
    }
  }
  useEffect(() => {
    void load([], from === '' ? undefined : justBefore(from))
    return () => pending.current?.abort()
  }, [from])
  const isLoaded = total !== undefined
  useEffect(() => {
    // A link may point to a child beyond the loaded pages. In that case, start the list at that child.
    const name = path.slice(path.lastIndexOf('/') + 1)
    if (isLoaded && !isEnd && path !== parent && !children.some((child) => child.name === name)) setFrom(name)
  }, [path, isLoaded])

  return html`<div>
    ${
      total !== undefined &&
      total > pageSize &&
      html`<form class="find" onSubmit=${(event: Event) => event.preventDefault()}>
        <input type="search" placeholder="Jump to a name" aria-label="Jump to a name" value=${from}
          onInput=${(event: InputEvent) => setFrom((event.target as HTMLInputElement).value)} />
      </form>`
    }
    <div class="children">
      ${error !== undefined && html`<p class="empty bad">${error}</p>`}
      ${total !== undefined && children.length === 0 && html`<p class="empty">${total === 0 ? 'No children' : 'No child names sort at or after this name'}</p>`}
      <ul>${children.map(
        ({ name, numChildren }) => html`<li key=${name}>
          <a href=${hrefOf(below(parent, name))} aria-current=${below(parent, name) === path ? 'page' : undefined}>
            ${name}${numChildren > 0 && html` <span class="soft">${count(numChildren)}</span>`}
          </a>
        </li>`,
      )}</ul>
      ${
        !isEnd &&
        children.length > 0 &&
        html`<p class="more"><button class="quiet" onClick=${() => load(children, children.at(-1)?.name)}>
          Next ${pageSize} of ${count(total ?? 0)}
        </button></p>`
      }
    </div>
  </div>`
}

/**
 * Returns a string that sorts just before `name`. Using it as the exclusive `after` cursor makes a listing start at
 * `name`.
 */
function justBefore(name: string): string {
  const last = name.codePointAt(name.length - 1) as number
  return `${name.slice(0, -1)}${String.fromCodePoint(Math.max(1, last - 1))}\u{10FFFD}`
}

interface NodeProps {
  readonly path: string
  readonly node: Polled<PageNode>
}

function Node({ path, node: { value: node, error, refresh } }: NodeProps): ComponentChild {
  const { values } = usePage().overview
  if (error !== undefined) return html`<p class="bad">${error.message}</p>`
  if (node?.path !== path) return html`<p class="soft">Loading…</p>`
  const { hasData, stat, mode, ttlMs, acl, owner, changedBy } = node
  const facts: readonly (readonly [string, ComponentChild])[] = [
    ['version', count(stat.version)],
    // The root node has no creation time.
    ...(stat.ctime === 0 ? [] : [['created', clock(stat.ctime)] as const, ['changed', clock(stat.mtime)] as const]),
    ...(changedBy === undefined ? [] : [['by', html`<${Writer} of=${changedBy} />`] as const]),
    ['mode', ttlMs === undefined ? mode : `${mode}, ${duration(ttlMs)}`],
    ['children', count(stat.numChildren)],
    ...(owner === undefined ? [] : [['owner', html`<${Process} of=${owner} />`] as const]),
    ...(stat.ephemeralOwner === undefined
      ? []
      : [['session', html`<span class="mono">${stat.ephemeralOwner}</span>`] as const]),
    ['zxid', html`<span class="mono">${stat.mzxid}</span>`],
    [
      'access',
      acl === undefined ? 'open' : acl.map(({ scheme, id, permissions }) => `${scheme}:${id}:${permissions}`).join(' '),
    ],
  ]
  return html`<div>
    ${!values && html`<p class="soft">This page hides values: ${size(stat.dataLength)}.</p>`}
    ${values && !hasData && html`<p class="soft">This node has no value.</p>`}
    ${values && hasData && html`<${Value} path=${path} change=${stat.mzxid} onChange=${refresh} />`}
    <dl class="stat">${facts.map(([name, fact]) => html`<div><dt>${name}</dt><dd>${fact}</dd></div>`)}</dl>
    ${stat.numChildren > 0 && html`<${Sizes} path=${path} />`}
    ${values && html`<${History} path=${path} change=${stat.mzxid} onChange=${refresh} />`}
  </div>`
}

/**
 * Renders the process that last changed a value. If its session has ended, falls back to the author in the audit log,
 * then to the session id.
 */
function Writer({ of: writer }: { of: NonNullable<PageNode['changedBy']> }): ComponentChild {
  if (writer.member !== undefined) return html`<${Process} of=${writer} />`
  if (writer.by !== undefined) return html`<span>${writer.by}</span>`
  return html`<span>session <span class="mono">${writer.session}</span>, which has ended</span>`
}

const snapshot: Action = {
  title: 'Download a snapshot?',
  text: "The file contains this member's copy of the whole tree, including password hashes. The ensemble keeps serving during the download.",
  command: ['snapshot', 'coord.snapshot'],
  verb: 'Download',
  of: 'a snapshot',
  onlyReads: true,
  async run() {
    const file = await (await change('snapshot', {})).blob()
    const link = document.createElement('a')
    link.href = URL.createObjectURL(file)
    link.download = `coord-${new Date().toISOString().slice(0, 19).replaceAll(':', '')}.snapshot`
    link.click()
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000)
    return `Downloaded ${link.download} (${size(file.size)}).`
  },
}
