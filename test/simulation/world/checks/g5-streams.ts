/**
 * G5, for streams: a stream first emits the exact state at one zxid, then every later change in log order. After a
 * `gap` it emits the state again. If a session was lost partway through a multi's events, the next session may repeat
 * them. By the end of the run, a stream has reported every change.
 */
import type { StreamedEvent } from '../../../../lib/api/watches/watch.ts'
import type { Stretch } from '../history.ts'
import { textOf } from '../model/text.ts'
import type { LoggedChange, Replay } from '../replay.ts'
import { Violation } from '../violation.ts'

type NodeEvent = Exclude<StreamedEvent, { type: 'gap' | 'synced' }>

/** Larger initial states are emitted in steps, interleaved with changes. */
const statedAtOnceMax = 250

export function streams(replay: Replay): void {
  for (const stretch of replay.history.stretches) new Follower(replay, stretch).check()
}

class Follower {
  readonly #replay: Replay
  readonly #stretch: Stretch
  /** Every event expected for the stream, starting at the first entry. */
  readonly #all: readonly NodeEvent[]
  /** The initial state received so far, or `undefined` once the stream is reporting changes. */
  #stated: NodeEvent[] | undefined
  #next: number

  constructor(replay: Replay, stretch: Stretch) {
    this.#replay = replay
    this.#stretch = stretch
    this.#all = replay.changes.flatMap((change) => eventsOf(change, stretch))
    this.#stated = stretch.from === undefined ? [] : undefined
    this.#next = this.#behind(stretch.from ?? 0n)
  }

  check(): void {
    const { events, isOpen } = this.#stretch
    for (const { event, order } of events) {
      if ('path' in event && isReserved(event.path)) continue
      if (event.type === 'gap') this.#stated = []
      else if (event.type === 'synced') this.#onSynced(event.zxid, order)
      else if (this.#stated === undefined) this.#onChange(event, order)
      else if (event.type === 'created') this.#stated.push(event)
      else this.#fail(`told of ${shown(event)} while it stated what exists`, order)
    }
    const missing = this.#all[this.#next]
    if (isOpen && this.#stated !== undefined) this.#fail('never stated what exists', undefined)
    if (isOpen && missing !== undefined) this.#fail(`never told of ${shown(missing)}`, undefined)
  }

  #onSynced(zxid: bigint, order: number): void {
    const { path, recursive } = this.#stretch
    const stated = this.#stated ?? this.#fail(`was synced at ${zxid} without having stated anything`, order)
    this.#stated = undefined
    this.#next = this.#behind(zxid)
    if (stated.length >= statedAtOnceMax) return
    const wanted = [...(this.#replay.stated(path, recursive, zxid) ?? [])]
      .filter(([at]) => !isReserved(at))
      .map(([at, node]) => ({ ...node, path: at, type: 'created' as const }))
    // A node may change or be deleted between opening a stream and its first pull. That change is reported later.
    const isLater = (node: NodeEvent): boolean =>
      node.zxid > zxid && this.#all.some(({ path, zxid: at }) => path === node.path && at === node.zxid)
    const isGone = ({ path }: NodeEvent): boolean =>
      !stated.some((node) => node.path === path) &&
      this.#all.some((event) => event.type === 'deleted' && event.path === path && event.zxid > zxid)
    const different = new Set([...stated.filter(isLater), ...wanted.filter(isGone)].map((node) => node.path))
    const ofThen = (nodes: readonly NodeEvent[]): string[] =>
      nodes.filter((node) => !different.has(node.path)).map(this.#shown)
    const [found, expected] = [ofThen(stated).sort(), ofThen(wanted).sort()]
    if (textOf(found) !== textOf(expected))
      this.#fail(`stated ${textOf(found)} instead of ${textOf(expected)} at ${zxid}`, order)
  }

  #onChange(event: NodeEvent, order: number): void {
    const expected = this.#all[this.#next]
    if (expected !== undefined && this.#shown(event) === this.#shown(expected)) {
      this.#next += 1
      return
    }
    // A redelivery must start at the first event of the last entry.
    const last = this.#all[this.#next - 1]
    const again = last === undefined ? -1 : this.#all.findIndex(({ zxid }) => zxid === last.zxid)
    const first = this.#all[again]
    if (first === undefined || this.#shown(event) !== this.#shown(first))
      this.#fail(`told of ${shown(event)} instead of ${expected === undefined ? 'nothing' : shown(expected)}`, order)
    this.#next = again + 1
  }

  /** Formats an event for comparison, including its data only if requested and present. */
  readonly #shown = (event: NodeEvent): string => {
    const { type, path, zxid } = event
    const carries = this.#stretch.includeData && (type === 'created' || type === 'changed')
    return `${type} ${path} ${zxid}${carries && 'data' in event && event.data !== undefined ? ` ${event.data.join()}` : ''}`
  }

  #behind(zxid: bigint): number {
    const index = this.#all.findIndex((event) => event.zxid > zxid)
    return index === -1 ? this.#all.length : index
  }

  #fail(what: string, order: number | undefined): never {
    const { path, recursive, life } = this.#stretch
    throw new Violation('G5', `the ${recursive ? 'recursive ' : ''}stream of ${life} on ${path} ${what}`, order)
  }
}

/** Whether a path is a system node. System nodes exist from the start, without a log entry. */
export const isReserved = (path: string): boolean => path === '/zookeeper' || path.startsWith('/zookeeper/')

/**
 * The events that a stream emits for a change: a node event and, unless recursive, a `children` event for the parent.
 */
export function eventsOf(
  change: LoggedChange,
  { path: root, recursive }: Pick<Stretch, 'path' | 'recursive'>,
): NodeEvent[] {
  const { type, path, zxid, isReadable, isParentReadable, data } = change
  if (isReserved(path)) return []
  const isAbout = path === root || (recursive && path.startsWith(root === '/' ? '/' : `${root}/`))
  const parent = path.slice(0, Math.max(1, path.lastIndexOf('/')))
  const tellsOfChildren = !recursive && type !== 'changed' && parent === root
  return [
    ...(isAbout && isReadable ? [{ type, path, zxid, data }] : []),
    ...(tellsOfChildren && isParentReadable ? [{ type: 'children' as const, path: root, zxid }] : []),
  ]
}

const shown = ({ type, path, zxid }: NodeEvent): string => `${type} ${path} at ${zxid}`
