/** The sizes of a node's subtrees. They are fetched only on request, because the member visits every descendant. */
import type { ComponentChild } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Usage } from '../answers.ts'
import { hrefOf } from './address.ts'
import { plural, size } from './format.ts'
import { html } from './html.ts'
import { request } from './server.ts'
import { amount, pageRows, Search, table, usePosition } from './table.ts'

/** The number of subtrees that one measurement lists, so that turning a page seldom needs another. */
const measuredAtOnce = 1000

export function Sizes({ path }: { path: string }): ComponentChild {
  const [result, setResult] = useState<Usage | Error | 'pending' | undefined>(undefined)
  const page = usePosition('sizes-')
  const limit = Math.ceil((page.from + pageRows) / measuredAtOnce) * measuredAtOnce
  const latest = useRef<unknown>(undefined)
  const measure = (): void => {
    setResult('pending')
    // A large tree takes longer than the timeout of other queries.
    const answer = request({ ask: 'usage', path, limit }).then((response) => response.json() as Promise<Usage>)
    const show = (outcome: Usage | Error): unknown => latest.current === answer && setResult(outcome)
    latest.current = answer
    answer.then(show, show)
  }
  // The address may name a page that has not been measured.
  useEffect(() => {
    if (page.from > 0) measure()
  }, [limit])
  const isPending = result === 'pending'
  return html`<div class="sizes">
    <p><button type="button" disabled=${isPending} onClick=${measure}>${isPending ? 'Measuring…' : 'Measure subtrees'}</button></p>
    ${result instanceof Error ? html`<p class="bad">${result.message}</p>` : typeof result === 'object' && figures(result)}
  </div>`
}

function figures({ nodes, bytes, total, children }: Usage): ComponentChild {
  return html`
    <p role="status">${size(bytes)} of names and values in ${plural(nodes, 'node')}</p>
    <${Search} />
    ${table({
      rows: children,
      paged: 'sizes-',
      total,
      keyOf: (child) => child.path,
      cells: (child) => ({
        Subtree: html`<a href=${hrefOf(child.path)}>${child.path}</a>`,
        Size: amount(size(child.bytes)),
        Nodes: child.nodes,
      }),
    })}
  `
}
