/** A responsive table component with pagination. A page has one search, which applies to all of its tables. */
import type { ComponentChild } from 'preact'
import { useEffect } from 'preact/hooks'
import { finderOf } from '../../../lib/operator/search.ts'
import { Buttons } from './action.ts'
import { type Action, AsOf, usePage } from './context.ts'
import { clock, count, sentence } from './format.ts'
import { html } from './html.ts'
import { isMissing, type Polled, type Query, usePolled } from './server.ts'
import { elementsIn, shownText } from './shown-text.ts'

/** The cells of a row, keyed by column title. An undefined cell is rendered as a dash. */
export type Cells = Readonly<Record<string, ComponentChild | Amount>>

/** A cell that is aligned like a number, such as a duration. */
interface Amount {
  readonly amount: ComponentChild
}

export const amount = (text: ComponentChild): Amount => ({ amount: text })

const isAmount = (cell: Cells[string]): cell is Amount => typeof cell === 'object' && cell !== null && 'amount' in cell

export function written(cell: Cells[string]): ComponentChild {
  if (isAmount(cell)) return cell.amount ?? '–'
  return typeof cell === 'number' ? count(cell) : (cell ?? '–')
}

export interface TableProps<T> {
  readonly rows: readonly T[]
  /** Returns the cells of a row. Every row must have the same keys, because the keys are used as column titles. */
  readonly cells: (row: T, now: number) => Cells
  /** Returns the operator actions that are available for a row. */
  readonly actions?: (row: T) => readonly Action[]
  /** Returns a line to show below a row. */
  readonly noteAfter?: (row: T) => string | undefined
  /** Returns the unique key of a row. */
  readonly keyOf: (row: T) => string
  /** The message for an empty table. Without it, an empty table renders nothing. */
  readonly none?: string
  /**
   * Set if the table paginates by itself, because `rows` is not just one page. The value is the prefix of the table's
   * parameter in the address.
   */
  readonly paged?: string
  /** The number of rows on such a page. */
  readonly size?: number
  /** The length of the whole list, if `rows` is only its beginning. */
  readonly total?: number
  /** Set if the member has applied the search. Any other table finds the text of its cells. */
  readonly isSearched?: boolean
  /** Returns the content of a row's own page, whose tables the search also covers. */
  readonly pageOf?: (row: T) => ComponentChild
}

export const idOf = ({ id }: { readonly id: string }): string => id

/** Creates a `Table` element. Unlike an `html` template, this function type-checks the props. */
export const table = <T>(props: TableProps<T>): ComponentChild => html`<${Table} ...${props} />`

/** Returns the texts of a row, and of the tables on its page. */
function textsOf<T>({ cells, pageOf }: TableProps<T>, row: T, now: number): readonly string[] {
  const tables = elementsIn(pageOf?.(row)).flatMap(({ type, props }) =>
    type === Table ? [props as unknown as TableProps<unknown>] : [],
  )
  return [
    ...Object.values(cells(row, now)).map((cell) => shownText(written(cell))),
    ...tables.flatMap((inner) => inner.rows.flatMap((item) => textsOf(inner, item, now))),
  ]
}

function Table<T>(props: TableProps<T>): ComponentChild {
  const { rows, none, paged, size = pageRows, total = rows.length, isSearched = false, keyOf } = props
  const { now } = usePage()
  const position = usePosition(paged)
  const { search, from } = position
  const isSought = finderOf(search)
  const isExact = (row: T): number => Number(keyOf(row) === search)
  const isFound = (row: T): boolean => isExact(row) === 1 || textsOf(props, row, now).some((text) => isSought(text))
  const matches = search === '' || isSearched ? rows : rows.filter(isFound).sort((a, b) => isExact(b) - isExact(a))
  const page = paged === undefined ? matches : matches.slice(from, from + size)
  const empty = search !== '' && (rows.length > 0 || (isSearched && none !== undefined)) ? 'No matches.' : none
  return html`
    ${page.length === 0 ? empty && html`<p class="empty">${empty}</p>` : html`<${Rows} ...${props} rows=${page} />`}
    ${search !== '' && total > rows.length && html`<p class="soft">The search covers the first ${count(rows.length)} of ${count(total)}.</p>`}
    ${paged !== undefined && html`<${Pages} list=${position} size=${size} total=${search === '' ? total : matches.length} />`}
  `
}

/** Cells up to this many characters are never wrapped or truncated. */
const uncutMax = 24

function Rows<T>({ rows, cells, actions, noteAfter, keyOf, isSearched }: TableProps<T>): ComponentChild {
  const { now } = usePage()
  const shown = rows.map((row) => Object.entries(cells(row, now)))
  const classOf = (cell: Cells[string]): string => (typeof cell === 'number' || isAmount(cell) ? 'number' : '')
  return html`<table data-searched=${isSearched}>
    <thead><tr>
      ${shown[0]?.map(([title, cell]) => html`<th class=${classOf(cell)}>${title}</th>`)}
      ${actions !== undefined && html`<th class="do"></th>`}
    </tr></thead>
    <tbody>${rows.flatMap((row, at) => [
      html`<tr key=${keyOf(row)}>
        ${shown[at]?.map(([title, cell], index) => {
          const text = written(cell)
          const isLong = typeof text === 'string' && text.length > uncutMax
          // Keep short cells on one line, or the browser would wrap names to make room for long cells.
          const isShort = typeof text === 'string' && !isLong
          return html`<td class=${`${classOf(cell)} ${isShort ? 'whole' : ''}`} data-label=${index === 0 ? undefined : title}>${isLong ? html`<span class="cut">${text}</span>` : text}</td>`
        })}
        ${actions !== undefined && html`<td class="do"><${Buttons} of=${actions(row)} /></td>`}
      </tr>`,
      noteAfter?.(row) &&
        html`<tr class="note"><td class="soft" colspan=${shown[at]?.length}>${noteAfter(row)}</td></tr>`,
    ])}</tbody>
  </table>`
}

/**
 * Renders a polled value with `show`, or a placeholder or an error if there is no value. If the last request has failed,
 * the value is marked as old.
 */
export function answered<T>(polled: Polled<T>, show: (value: T) => ComponentChild): ComponentChild {
  const { value, error } = polled
  if (value === undefined)
    return html`<p class=${error === undefined || isMissing(error) ? 'empty' : 'bad'}>${error === undefined ? 'Loading…' : sentence(error.message)}</p>`
  return html`<${Answer} of=${polled}>${show(value)}<//>`
}

function Answer({ of: { error, at, asOf }, children }: { of: Polled<unknown>; children: ComponentChild }) {
  // If the member does not respond at all, the page already says so.
  const isOld = !usePage().isStale && error !== undefined
  return html`<${AsOf.Provider} value=${asOf}>
    ${isOld && html`<p class="bad">Not updated since ${clock(at as number)}: ${error.message}</p>`}
    <div class=${isOld ? 'answer stale' : 'answer'}>${children}</div>
  <//>`
}

export const pageRows = 100
/** The number of rows that are fetched for a search in the browser. */
export const searchedMax = 10_000

/** The search and the page of a list, which the address holds. */
export interface Position {
  /** The text of the search field. `search` is the same text without surrounding spaces. */
  readonly typed: string
  readonly search: string
  readonly from: number
  /** Sets the search string, and returns to the first page of every list. */
  readonly find: (search: string) => void
  readonly go: (from: number) => void
}

/** Lists that share a page share its search, but need different prefixes for their positions. */
export function usePosition(prefix: string = ''): Position {
  const { params, setParams } = usePage()
  const typed = params.get('search') ?? ''
  const from = Number(params.get(`${prefix}from`))
  const pages = [...params.keys()].filter((name) => name.endsWith('from') || name === 'start')
  const firstPages = Object.fromEntries(pages.map((name) => [name, 0]))
  return {
    typed,
    search: typed.trim(),
    from: Number.isSafeInteger(from) && from > 0 ? from : 0,
    find: (text) => setParams({ ...firstPages, search: text }),
    go: (to) => setParams({ [`${prefix}from`]: Math.max(0, to) }),
  }
}

/** Polls a list that the server searches and paginates. `of` holds additional query parameters. */
export function useList<T>(method: string, of: Query = {}): Polled<T> & Position {
  const position = usePosition()
  const { search, from } = position
  return { ...usePolled<T>(method, 2000, { search: search || undefined, from, limit: pageRows, ...of }), ...position }
}

interface FieldProps {
  readonly list: Pick<Position, 'typed' | 'find'>
  readonly hint: string
}

export const Search = (): ComponentChild => html`<${Field} list=${usePosition()} hint="Search this page" />`

export function Field({ list: { typed, find }, hint }: FieldProps): ComponentChild {
  return html`<input type="search" class="search" placeholder=${hint} aria-label=${hint} value=${typed}
    onInput=${(event: InputEvent) => find((event.target as HTMLInputElement).value)} />`
}

interface PagesProps {
  /** With `query`, the request that has produced `total`. */
  readonly list: Position & Pick<Polled<unknown>, 'query'>
  readonly total: number
  /** Whether the list is at least `total` long, because the member has not counted the rest. */
  readonly isOpen?: boolean
  /** The number of rows on a page. */
  readonly size?: number
}

/** Renders the pagination controls and the current range, such as `101–200 of 5,000`. */
export function Pages({ list, total, isOpen = false, size = pageRows }: PagesProps): ComponentChild {
  const { from, go, search, query } = list
  const last = Math.min(total, from + size)
  const lastPage = Math.floor((total - 1) / size) * size
  // A list that has shrunk moves to its last page.
  const isBeyond = from > 0 && from >= total && (query === undefined || (query['search'] ?? '') === search)
  useEffect(() => void (isBeyond && go(lastPage)), [isBeyond, lastPage])
  if (total <= size && from === 0) return undefined
  return html`<nav class="pages" aria-label="Pages">
    <button disabled=${from === 0} onClick=${() => go(Math.min(from - size, lastPage))}>Previous</button>
    <span>${from >= total ? 'none' : `${count(from + 1)}–${count(last)}`}${!(isOpen && last < total) && ` of ${count(total)}`}</span>
    <button disabled=${last >= total} onClick=${() => go(from + size)}>Next</button>
  </nav>`
}

/**
 * The position in a list that is sorted by name. `typed` is the name at which the page starts, and `after` is the
 * member's cursor for it.
 */
export function useStart(): Pick<Position, 'typed' | 'find'> & { readonly after: string | undefined } {
  const { params, setParams } = usePage()
  const typed = params.get('start') ?? ''
  const characters = Array.from(typed.trim())
  const last = characters.pop()?.codePointAt(0)
  // The cursor is exclusive, so it must sort just before the name.
  const after =
    last === undefined ? undefined : `${characters.join('')}${String.fromCodePoint(Math.max(1, last - 1))}\u{10FFFD}`
  return { typed, after, find: (start) => setParams({ start }) }
}

/** Renders the pagination controls of a list that is sorted by name. `next` is the first name of the next page. */
export function NamePages({ list, next }: { list: FieldProps['list']; next: string | undefined }): ComponentChild {
  if (list.typed === '' && next === undefined) return undefined
  return html`<nav class="pages" aria-label="Pages">
    <button disabled=${list.typed === ''} onClick=${() => list.find('')}>First</button>
    <button disabled=${next === undefined} onClick=${() => list.find(next as string)}>Next</button>
  </nav>`
}
