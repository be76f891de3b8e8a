/** The Tree view: a paginated list of child nodes next to the details of the selected node. */
import type { ComponentChild } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import type { ChildList, PageNode } from '../answers.ts'
import { Buttons } from './action.ts'
import { hrefOf, withParams } from './address.ts'
import { type Action, usePage } from './context.ts'
import { clock, count, duration, size } from './format.ts'
import { History } from './history.ts'
import { html } from './html.ts'
import { Process, View } from './section.ts'
import { change, isMissing, type Polled, usePolled } from './server.ts'
import { answered, Field, NamePages, useStart } from './table.ts'
import { Sizes } from './usage.ts'
import { Value } from './value.ts'

const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/')) || '/'
const below = (path: string, name: string): string => (path === '/' ? `/${name}` : `${path}/${name}`)

export function Tree({ of: path = '/' }: { of: string | undefined }): ComponentChild {
  const node = usePolled<PageNode>('node', 2000, { path })
  // For a leaf node, list its siblings, so that the list stays the same while the user clicks from leaf to leaf.
  const parent = useRef(path)
  if (isMissing(node.error)) parent.current = parentOf(path)
  else if (node.value?.path === path) parent.current = node.value.stat.numChildren === 0 ? parentOf(path) : path
  return html`<${View} title="Tree" placesSearch command=${['get', path]}>
    <${Crumbs} path=${path} />
    <div class="tree">
      <${Children} key=${parent.current} parent=${parent.current} path=${path} />
      <${Node} key=${`node ${path}`} path=${path} node=${node} />
    </div>
  <//>`
}

function Crumbs({ path }: { path: string }): ComponentChild {
  const names = path.split('/').slice(1).filter(Boolean)
  return html`<nav class="crumbs" aria-label="Path">
    <a href="#/">/</a>
    ${names.map((name, index) => {
      const isLast = index === names.length - 1
      const href = hrefOf(`/${names.slice(0, index + 1).join('/')}`)
      return html`${index > 0 && html`<span class="soft">/</span>`}<a href=${href} aria-current=${isLast ? 'page' : undefined}>${name}</a>`
    })}
    <div class="end"><${Buttons} of=${[snapshot]} /></div>
  </nav>`
}

const pageSize = 200

/** Lists one page of the children of a node, in name order. */
function Children({ parent, path }: { parent: string; path: string }): ComponentChild {
  const start = useStart()
  const list = usePolled<ChildList>('children', 2000, { path: parent, after: start.after, limit: pageSize + 1 })
  const { total = 0, children = [] } = list.value ?? {}
  const next = children[pageSize]?.name
  useEffect(() => {
    // A link may point to a child beyond the first page. In that case, start the list at that child.
    const name = path.slice(path.lastIndexOf('/') + 1)
    if (start.typed === '' && parentOf(path) === parent && next !== undefined && name >= next) start.find(name)
  }, [path, list.value === undefined])
  // The list stays the same while the user clicks from leaf to leaf.
  const linkTo = (name: string, isLeaf: boolean): string =>
    withParams(hrefOf(below(parent, name)), { start: isLeaf ? start.typed : undefined })
  const show = (): ComponentChild => html`
    ${children.length === 0 && html`<p class="empty">${total === 0 ? 'No children' : 'No child names sort at or after this name'}</p>`}
    <ul>${children.slice(0, pageSize).map(
      ({ name, numChildren }) => html`<li key=${name}>
        <a href=${linkTo(name, numChildren === 0)} aria-current=${below(parent, name) === path ? 'page' : undefined}>
          ${name}${numChildren > 0 && html` <span class="soft">${count(numChildren)}</span>`}
        </a>
      </li>`,
    )}</ul>
  `
  return html`<div>
    ${(total > pageSize || start.typed !== '') && html`<${Field} list=${start} hint="Jump to a name" />`}
    <div class="children">${answered(list, show)}</div>
    <${NamePages} list=${start} next=${next} />
  </div>`
}

function Node({ path, node }: { path: string; node: Polled<PageNode> }): ComponentChild {
  // Until the next response arrives, the value is that of the previous path.
  const own = node.value === undefined || node.value.path === path ? node : { error: node.error }
  const { values } = usePage().overview
  return html`<div>
    ${answered(own, (value) => html`<${Details} of=${value} />`)}
    ${values && isMissing(own.error) && html`<${History} path=${path} />`}
  </div>`
}

function Details({ of: node }: { of: PageNode }): ComponentChild {
  const { values } = usePage().overview
  const { path, rollOuts, hasData, stat, mode, ttlMs, acl, owner, changedBy } = node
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
    ${values && hasData && html`<${Value} path=${path} change=${stat.mzxid} rollOuts=${rollOuts} />`}
    <dl class="stat">${facts.map(([name, fact]) => html`<div><dt>${name}</dt><dd>${fact}</dd></div>`)}</dl>
    ${stat.numChildren > 0 && html`<${Sizes} path=${path} />`}
    ${values && html`<${History} path=${path} change=${stat.mzxid} rollOuts=${rollOuts} />`}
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
  command: () => ({ args: ['snapshot', 'coord.snapshot'] }),
  verb: 'Download a snapshot',
  choices: ['Cancel', 'Download'],
  of: 'of the tree',
  needsValues: true,
  isUnconditional: true,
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
