/** The History section of a node: who changed its value, when and why, and the previous values. */
import type { ComponentChild } from 'preact'
import type { ChangeView, PathHistory } from '../answers.ts'
import type { Action } from './context.ts'
import { notationsOf, textIfUtf8 } from './data.ts'
import { clock, size } from './format.ts'
import { html } from './html.ts'
import { Author, Path, Section } from './section.ts'
import { change as makeChange, usePolled } from './server.ts'
import { type Cells, table } from './table.ts'

/** A poll interval that disables polling. The history is refetched only when the node changes. */
const neverMs = 2 ** 31 - 1
const shownMax = 200

interface HistoryProps {
  readonly path: string
  /** The zxid of the node's last change. The history is refetched whenever this prop changes. */
  readonly change: string
  /** Called after a revert has changed the node. */
  readonly onChange: () => void
}

export function History({ path, change, onChange }: HistoryProps): ComponentChild {
  const { value } = usePolled<PathHistory>('history', neverMs, { path, change })
  if (value === undefined) return undefined
  const { changes, keys = [], actions = [] } = value
  if (changes.length + keys.length + actions.length === 0) return undefined
  const cells = (record: ChangeView): Cells => ({
    Changed: html`<time>${clock(record.at)}</time>`,
    By: html`<${Author} of=${record} />`,
    'Value before': html`<span class="mono">${valueBefore(record)}</span>`,
  })
  return html`<${Section} title="History" command=${['history', path]}>
    ${table({
      rows: changes,
      cells,
      actions: (record) => (record.was === 'cut' ? [] : [reverting(path, record, onChange)]),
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

function valueBefore({ before, was }: ChangeView): string {
  if (was === 'absent') return 'there was no node'
  if (was === 'cut') return 'too large to retain'
  if (before === undefined) return 'no value'
  const bytes = Uint8Array.from(atob(before), (character) => character.charCodeAt(0))
  if (notationsOf(bytes)[0] === 'hex') return size(bytes.length)
  const text = textIfUtf8(bytes) ?? ''
  return text.length > shownMax ? `${text.slice(0, shownMax)}…` : text
}

const reverting = (path: string, record: ChangeView, onChange: () => void): Action => ({
  title: `Revert ${path}?`,
  text: html`This restores the value from before the change at ${clock(record.at)}: <span class="mono">${valueBefore(record)}</span>
    ${record.recursive && html`<br />The deleted children are not restored. Restore them from a backup with <span class="mono">embedded-coord import</span>.`}`,
  command: ['revert', path, `${record.number}`],
  verb: 'Revert',
  of: `the change of ${clock(record.at)}`,
  async run(reason) {
    await makeChange('revert', { path, number: record.number, reason })
    onChange()
    return undefined
  },
})
