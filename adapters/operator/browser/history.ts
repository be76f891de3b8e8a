/** The History section of a node: who changed its value, when and why, and the previous values. */
import type { ComponentChild } from 'preact'
import type { PageChange, PageHistory } from '../answers.ts'
import type { Action } from './context.ts'
import { compact, notationsOf, textIfUtf8 } from './data.ts'
import { clock, rollOutText, size } from './format.ts'
import { html } from './html.ts'
import { Author, Path, Section } from './section.ts'
import { neverMs, usePolled } from './server.ts'
import { type Cells, table } from './table.ts'

const shownMax = 200

interface HistoryProps {
  readonly path: string
  /** The zxid of the node's last change. The history is refetched whenever this prop changes. */
  readonly change: string
  /** The configurations whose rollouts a change of the node cancels. */
  readonly rollOuts: readonly string[] | undefined
}

export function History({ path, change, rollOuts }: HistoryProps): ComponentChild {
  const { value } = usePolled<PageHistory>('history', neverMs, { path, change })
  if (value === undefined) return undefined
  const { changes, keys = [], actions = [] } = value
  if (changes.length + keys.length + actions.length === 0) return undefined
  const cells = (record: PageChange): Cells => ({
    Changed: html`<time>${clock(record.at)}</time>`,
    By: html`<${Author} of=${record} />`,
    'Value before': html`<span class="mono">${valueBefore(record)}</span>`,
  })
  return html`<${Section} title="History" command=${['history', path]}>
    ${table({
      rows: changes,
      cells,
      actions: (record) => (record.was === 'cut' ? [] : [reverting(path, record, rollOuts)]),
      keyOf: ({ number }) => `${number}`,
    })}
    ${table({
      rows: keys,
      cells: (record) => ({ Key: html`<${Path} of=${record.path} />`, ...cells(record) }),
      keyOf: ({ path: key, number }) => `${number} ${key}`,
    })}
    ${table({
      rows: actions,
      cells: (record) => ({
        What: html`${record.action} ${record.id}`,
        When: html`<time>${clock(record.at)}</time>`,
        By: html`<${Author} of=${record} />`,
      }),
      keyOf: ({ number }) => `${number}`,
    })}
  <//>`
}

function valueBefore({ before, was, json }: PageChange): string {
  if (was === 'absent') return 'there was no node'
  if (was === 'cut') return 'too large to retain'
  if (before === undefined) return 'no value'
  const bytes = Uint8Array.from(atob(before), (character) => character.charCodeAt(0))
  const [notation] = notationsOf(bytes)
  if (json === undefined && notation === 'hex') return size(bytes.length)
  const stored = textIfUtf8(bytes) ?? ''
  const text = json ?? (notation === 'json' ? compact(stored) : stored)
  return text.length > shownMax ? `${text.slice(0, shownMax)}…` : text
}

const reverting = (path: string, record: PageChange, rollOuts: HistoryProps['rollOuts']): Action => ({
  title: `Revert ${path}?`,
  text: html`This ${record.was === 'absent' ? 'deletes the node, to restore the state' : 'restores the value'} from before the change at ${clock(record.at)}: <span class="mono">${valueBefore(record)}</span>
    ${rollOuts && html`<br /><span class="warn">${rollOutText(rollOuts)}</span>`}
    ${record.recursive && html`<br />The deleted children are not restored. Restore them from a backup with <span class="mono">embedded-coord import</span>.`}`,
  command: () => ({ args: ['revert', path, `${record.number}`] }),
  verb: 'Revert',
  of: `the change of ${clock(record.at)}`,
  async run({ send }) {
    await send('revert', { path, number: record.number })
    return undefined
  },
})
