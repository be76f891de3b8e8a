/**
 * The total order of changes, assembled from the streams of all clients. A _position_ numbers the transactions in that
 * order, starting at 1. A read's result is then a set of positions, and each rule is a statement about positions.
 */
import { nameOf, parentOf } from '../../../lib/core/tree/path.ts'
import { type ClientRecord, directories, groupPath, type RecordOf } from './records.ts'

export interface PositionedChange {
  readonly change: string
  readonly path: string
  readonly position: number
  readonly data?: string | undefined
}

/** The state of a node, or of its list of children, from a position on. */
export interface State {
  readonly from: number
  /** The event that reports the start of this state. */
  readonly change?: string
  readonly isMissing?: boolean
  readonly data?: string | undefined
  readonly version?: number
  readonly children?: readonly string[]
}

/** The positions through which a state lasts, and the state that follows. */
export interface Span {
  readonly from: number
  readonly to: number
  readonly next?: State | undefined
}

/** Reports that a rule is broken. */
export type Report = (rule: string, example: unknown) => void

/** Returns the last index at which `holds` is true, or 0. It must be true for a prefix of the items. */
export function lastIndexWhere<T>(items: readonly T[], holds: (item: T) => boolean): number {
  let [low, high] = [0, items.length - 1]
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if (holds(items[middle] as T)) low = middle
    else high = middle - 1
  }
  return low
}

export const spanOf = (states: readonly State[], index: number): Span => ({
  from: (states[index] as State).from,
  to: (states[index + 1]?.from ?? Number.POSITIVE_INFINITY) - 1,
  next: states[index + 1],
})

export const indexAt = (states: readonly State[], position: number): number =>
  lastIndexWhere(states, ({ from }) => from <= position)

export class History {
  readonly changes: PositionedChange[] = []
  /** The positions at which each token was written. */
  readonly tokens: Map<string, Set<number>> = new Map()
  /** The position of each path's last deletion. */
  readonly deletions: Map<string, number> = new Map()
  readonly #zxids: bigint[]
  readonly #positions: Map<bigint, number>
  readonly #nodes = new Map<string, State[]>()
  readonly #lists = new Map<string, State[]>()

  constructor(logs: readonly (readonly ClientRecord[])[], report: Report) {
    const transactions = transactionsOf(logs)
    this.#zxids = [0n, ...transactions.keys()].sort((a, b) => (a < b ? -1 : 1))
    this.#positions = new Map(this.#zxids.map((zxid, position) => [zxid, position]))
    for (const [position, zxid] of this.#zxids.entries())
      for (const { change, path, data } of transactions.get(zxid)?.values() ?? [])
        this.#add({ change, path, data, position }, report)
  }

  get paths(): Iterable<string> {
    return this.#nodes.keys()
  }

  statesOf(path: string): State[] {
    return timelineOf(this.#nodes, path, { from: 0, isMissing: true })
  }

  listsOf(path: string): State[] {
    return timelineOf(this.#lists, path, { from: 0, children: [] })
  }

  /** The position of the transaction with this zxid, if it has changed anything. */
  exactly(zxid: bigint | undefined): number | undefined {
    return zxid === undefined ? undefined : this.#positions.get(zxid)
  }

  /** The position of the last transaction at or before this zxid. */
  positionOf(zxid: bigint): number {
    return this.exactly(zxid) ?? lastIndexWhere(this.#zxids, (known) => known <= zxid)
  }

  positionOfToken(token: string | undefined): number | undefined {
    return token === undefined ? undefined : this.tokens.get(token)?.values().next().value
  }

  /** The events that a watch or stream must report. */
  eventsFor(watched: 'all' | 'recursive' | 'persistent'): PositionedChange[] {
    if (watched === 'all') return this.changes
    if (watched === 'recursive') return this.changes.filter(({ path }) => `${path}/`.startsWith('/t/r/'))
    return this.changes.flatMap((event) => {
      if (event.path === '/t/p') return [event]
      const isOfChild = parentOf(event.path) === '/t/p' && event.change !== 'changed'
      return isOfChild ? [{ change: 'children', path: '/t/p', position: event.position }] : []
    })
  }

  #add(added: PositionedChange, report: Report): void {
    const { change, path, data, position } = added
    this.changes.push(added)
    const states = this.statesOf(path)
    const { isMissing = false, version = 0 } = states.at(-1) as State
    if ((change === 'created') !== isMissing) report('history is impossible', added)
    append(states, {
      from: position,
      change,
      data,
      isMissing: change === 'deleted',
      version: isMissing ? 0 : version + 1,
    })
    if (change === 'deleted') this.deletions.set(path, position)
    // A cache keeps copies of its earlier values.
    if (data !== undefined && /^[\w.]+:m?\d+$/.test(data) && !path.includes('/.history'))
      this.tokens.set(data, (this.tokens.get(data) ?? new Set<number>()).add(position))
    if (change === 'changed' || ![...directories, groupPath].includes(parentOf(path))) return
    const lists = this.listsOf(parentOf(path))
    const others = (lists.at(-1)?.children ?? []).filter((name) => name !== nameOf(path))
    append(lists, {
      from: position,
      change: 'children',
      children: change === 'created' ? [...others, nameOf(path)].sort() : others,
    })
  }
}

/** No reader sees the intermediate states of a transaction. */
function append(states: State[], state: State): void {
  if (states.at(-1)?.from === state.from) states.pop()
  states.push(state)
}

function timelineOf(timelines: Map<string, State[]>, path: string, first: State): State[] {
  const states = timelines.get(path) ?? [first]
  timelines.set(path, states)
  return states
}

/** Collects the changes that any client has streamed, by zxid. */
function transactionsOf(logs: readonly (readonly ClientRecord[])[]): Map<bigint, Map<string, RecordOf<'stream'>>> {
  const transactions = new Map<bigint, Map<string, RecordOf<'stream'>>>()
  for (const records of logs) {
    let isListing = true
    for (const record of records) {
      if (record.type !== 'stream' || record.stream !== 'all') continue
      const { change, path, zxid } = record
      if (change === 'gap' || change === 'synced') isListing = change === 'gap'
      else if (!isListing)
        transactions.set(zxid, (transactions.get(zxid) ?? new Map()).set(`${change} ${path}`, record))
    }
  }
  return transactions
}
