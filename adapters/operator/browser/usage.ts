/** The sizes of a node's subtrees. They are fetched only on request, because the member visits every descendant. */
import type { ComponentChild } from 'preact'
import { useState } from 'preact/hooks'
import type { Usage } from '../answers.ts'
import { hrefOf } from './address.ts'
import { plural, size } from './format.ts'
import { html } from './html.ts'
import { request } from './server.ts'
import { amount, table } from './table.ts'

export function Sizes({ path }: { path: string }): ComponentChild {
  const [result, setResult] = useState<Usage | Error | 'pending' | undefined>(undefined)
  const measure = (): void => {
    setResult('pending')
    // A large tree takes longer than the timeout of other queries.
    request({ ask: 'usage', path })
      .then((response) => response.json() as Promise<Usage>)
      .then(setResult, setResult)
  }
  const isPending = result === 'pending'
  return html`<div class="sizes">
    <p><button type="button" disabled=${isPending} onClick=${measure}>${isPending ? 'Measuring…' : 'Measure subtrees'}</button></p>
    ${result instanceof Error ? html`<p class="bad">${result.message}</p>` : typeof result === 'object' && figures(result)}
  </div>`
}

function figures({ nodes, bytes, total, children }: Usage): ComponentChild {
  return html`
    <p role="status">${size(bytes)} of names and values in ${plural(nodes, 'node')}</p>
    ${table({
      rows: children,
      keyOf: (child) => child.path,
      cells: (child) => ({
        Subtree: html`<a href=${hrefOf(child.path)}>${child.path}</a>`,
        Size: amount(size(child.bytes)),
        Nodes: child.nodes,
      }),
    })}
    ${total > children.length && html`<p class="soft">and ${plural(total - children.length, 'more subtree')}</p>`}
  `
}
