/** The Sessions view: the processes that have sessions, and the ephemeral nodes of each session. */
import type { ComponentChild } from 'preact'
import { processName } from '../../../lib/operator/process-name.ts'
import type { ProcessList, SessionList } from '../answers.ts'
import { hrefIn, withParams } from './address.ts'
import { usePage } from './context.ts'
import { clock, count, duration, plural, withoutGeneratedNames } from './format.ts'
import { html } from './html.ts'
import { age } from './kind.ts'
import { firstOf, Path, Process, Section, View } from './section.ts'
import { amount, answered, idOf, Pages, table, useList } from './table.ts'

/** The maximum number of nodes listed in a row. */
const namedMax = 3
const lostMax = 5

/** Shows the list of processes, or the sessions of a single process. */
export const Sessions = ({ of: process }: { of: string | undefined }): ComponentChild =>
  process === undefined ? html`<${Processes} />` : html`<${SessionsOf} process=${process} />`

/** Lists each process with its totals of sessions, locks and ephemeral nodes. */
function Processes(): ComponentChild {
  const { overview, now } = usePage()
  const lost = overview.lostSessions.slice(0, lostMax)
  const list = useList<ProcessList>('processes')
  return html`<${View} title="Sessions" note=${list.value && `of ${plural(list.value.total, 'process', 'processes')}`} command=${['sessions']}>
    ${answered(
      list,
      ({ processes, total }) => html`
      ${table({
        rows: processes,
        cells: (sum) => ({
          Process: html`<a href=${hrefIn('sessions', processName(sum))}><${Process} of=${sum} /></a>`,
          Sessions: sum.sessions,
          Locks: amount(html`<a href=${withParams('#locks', { search: processName(sum) })}>${count(sum.locks)}</a>`),
          Nodes: sum.nodes,
          Oldest: age(sum.since, now),
        }),
        keyOf: processName,
        none: 'There are none.',
        isSearched: true,
      })}
      <${Pages} list=${list} total=${total} />
    `,
    )}
    ${
      lost.length > 0 &&
      html`<${Section} title="Recently lost"><ul class="stack">${lost.map(
        ({ number, at, text }) =>
          html`<li key=${number}><time>${clock(at, now)}</time> ${withoutGeneratedNames(text)}</li>`,
      )}</ul><//>`
    }
  <//>`
}

/** Lists the sessions of a single process. */
function SessionsOf({ process }: { process: string }): ComponentChild {
  const list = useList<SessionList>('sessions', { process })
  return html`<${View} title=${process} note=${list.value && plural(list.value.total, 'session')} up=${['sessions', 'Sessions']}>
    <p><a href=${withParams('#locks', { search: process })}>Locks held or awaited by this process</a></p>
    ${answered(
      list,
      ({ sessions, total }) => html`
      ${table({
        rows: sessions,
        cells: ({ id, since, nodes, paths, timeoutMs }, now) => ({
          Session: html`<span class="mono">${id}</span>`,
          Since: since && duration(now - since),
          'Ephemeral nodes': firstOf(
            paths.slice(0, namedMax).map((path) => html`<${Path} of=${path} />`),
            nodes,
          ),
          Timeout: amount(duration(timeoutMs)),
        }),
        keyOf: idOf,
        none: 'This process has no sessions.',
        isSearched: true,
      })}
      <${Pages} list=${list} total=${total} />
    `,
    )}
  <//>`
}
