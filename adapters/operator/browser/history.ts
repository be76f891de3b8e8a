/** The History section of a node: who changed its value, when and why, and the previous values. */
import type { ComponentChild } from 'preact'
import { useContext } from 'preact/hooks'
import { entryTexts } from '../../../lib/operator/audit-text.ts'
import type { PageChange, PageHistory, RecentAction } from '../answers.ts'
import { type Action, AsOf } from './context.ts'
import { compact, notationsOf, textIfUtf8 } from './data.ts'
import { clock, rollOutText, sentence, size } from './format.ts'
import { html } from './html.ts'
import { Author, Path, Section } from './section.ts'
import { usePolled } from './server.ts'
import { type Cells, Search, table } from './table.ts'

const shownMax = 200

interface HistoryProps {
  readonly path: string
  /** The zxid of the node's last change, or undefined if there is no node. The history is refetched when it changes. */
  readonly change: string | undefined
  /** The configurations whose rollouts a change of the node cancels. */
  readonly rollOuts: readonly string[] | undefined
}

export function History({ path, change, rollOuts }: HistoryProps): ComponentChild {
  const { value, asOf } = usePolled<PageHistory>('history', 3000, { path, change })
  const nodeAsOf = useContext(AsOf)
  // A Revert must not overwrite a node that the page does not show yet.
  if (value === undefined || (change === undefined && value.hasNode)) return undefined
  const { changes, keys = [], actions = [], cut } = value
  if (changes.length + keys.length + actions.length === 0) return undefined
  const cells = (record: PageChange): Cells => ({
    Changed: html`<time>${clock(record.at)}</time>`,
    Action: entryTexts(record).action,
    By: html`<${Author} of=${record} />`,
    'Value before': html`<span class="mono">${valueBefore(record)}</span>`,
  })
  return html`<${AsOf.Provider} value=${nodeAsOf ?? asOf}><${Section} title="History" command=${['history', path]}>
    <${Search} />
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
    ${actionTable(actions)}
    ${cut !== undefined && html`<p class="soft more">${sentence(cut)}</p>`}
  <//><//>`
}

/** Lists entries of the audit log, and marks where older ones are missing. */
export const actionTable = (rows: readonly RecentAction[], none?: string): ComponentChild =>
  table({
    rows,
    cells(entry, now) {
      const { action, target, outcome } = entryTexts(entry)
      const { path } = entry
      return {
        Action: action,
        Target: path.startsWith('/') ? html`<${Path} of=${path} />${target.slice(path.length)}` : target,
        Outcome: html`<span>${outcome}</span>`,
        When: html`<time>${clock(entry.at, now)}</time>`,
        By: html`<${Author} of=${entry} />`,
      }
    },
    noteAfter: ({ cut }) => cut && sentence(cut),
    keyOf: ({ path, number, action, at }) => `${at} ${action} ${path} ${number}`,
    ...(none !== undefined && { none }),
    paged: 'changes-',
  })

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
