/**
 * Answers a session's questions about a queue from the dispatcher's index: its groups, the jobs of one group, and what
 * holds a job back. The tree could answer them too, but only by reading every job.
 */
import { Heap } from '../../base/heap.ts'
import type { DataTree } from '../tree/data-tree.ts'
import type { Znode } from '../tree/znode.ts'
import type { DispatchIndex } from './dispatch-index.ts'
import { type LimitsRecord, limitNameOf, limitsIn } from './records/limit-records.ts'
import { recordIn } from './records/records.ts'

export interface IndexRead {
  readonly type: 'getJobIndex'
  /** The path of the queue's root. */
  readonly path: string
  /** `items` and `failed` list the nodes of the group in `names`. `groups` describes that group, or else all groups. */
  readonly view: 'items' | 'failed' | 'groups' | 'blockers'
  /** For `blockers`, the names of jobs. Otherwise at most one group. */
  readonly names: readonly string[]
  readonly after?: string | undefined
  readonly limit?: number | undefined
}

/** What holds back a waiting job. A pause or a rate without a `group` is that of the whole queue. */
export type JobBlocker =
  | {
      /** An earlier job with the same `orderKey`, which is waiting, running or failed. */
      readonly type: 'job'
      /** That job's id. */
      readonly id: string
    }
  | {
      /** A pause or a rate. */
      readonly type: 'pause' | 'rate'
      /** The group that is paused or at its rate. */
      readonly group?: string
    }
  | {
      /** A job of the group has called `run.retryAfter`. */
      readonly type: 'retryAfter'
      /** The group that waits. */
      readonly group: string
      /** When the wait ends, in Unix milliseconds. */
      readonly until: number
    }

export interface GroupEntry {
  readonly name: string
  readonly waiting: number
  readonly running: number
  readonly failed: number
  readonly pause: { readonly since: number; readonly record: Readonly<Record<string, unknown>> } | undefined
  readonly heldUntil: number | undefined
  readonly limits: LimitsRecord
}

/** The entries of each view. In `blockers`, the `id` of a job is still its node's name. */
export interface IndexEntries {
  readonly items: string
  readonly failed: string
  readonly groups: GroupEntry
  readonly blockers: JobBlocker | null
}

/** A page can be shorter than its `limit` although it is not the last. */
export interface IndexPage<T = IndexEntries[keyof IndexEntries]> {
  readonly entries: readonly T[]
  readonly hasMore: boolean
}

/** The limits of one page: its number of entries, and the length of their JSON. */
const entriesMax = 1000
const pageLengthMax = 0x2_0000

export class IndexReader {
  readonly #tree: DataTree
  readonly #index: DispatchIndex
  readonly #clockMs: number
  readonly #mayRead: (node: Znode) => boolean
  /** The number of names that the reader has looked at. */
  visited = 0

  constructor(tree: DataTree, index: DispatchIndex, clockMs: number, mayRead: (node: Znode) => boolean) {
    this.#tree = tree
    this.#index = index
    this.#clockMs = clockMs
    this.#mayRead = mayRead
  }

  /** Returns undefined if the session may not list the queue. */
  read(read: IndexRead): IndexPage | undefined {
    const folders = read.view === 'groups' ? ['items', 'failed'] : read.view === 'blockers' ? [] : [read.view]
    const nodes = folders.map((folder) => this.#tree.find(`${read.path}/${folder}`))
    if (nodes.some((node) => node !== undefined && !this.#mayRead(node))) return undefined
    const entries: IndexEntries[keyof IndexEntries][] = []
    const limit = Math.min(read.limit ?? entriesMax, entriesMax)
    let length = 0
    for (const entry of this.#entriesOf(read, limit + 1)) {
      if (entries.length === limit || length > pageLengthMax) return { entries, hasMore: true }
      entries.push(entry)
      length += JSON.stringify(entry).length
    }
    return { entries, hasMore: false }
  }

  *#entriesOf({ view, names, after }: IndexRead, count: number): Generator<IndexEntries[keyof IndexEntries]> {
    const { groups, waiting } = this.#index
    const [group] = names
    if (view === 'blockers') for (const name of names) yield this.#blockerOf(name) ?? null
    else if (view !== 'groups') {
      const nodes = groups.nodesOf(group ?? '', view) ?? []
      for (const name of this.#sorted(nodes, after, count)) if (this.#find(view, name) !== undefined) yield name
    } else {
      const all = group === undefined ? new Set([...groups.names(), ...waiting.throttle.groups]) : [group]
      for (const name of this.#sorted(all, after, count)) if (this.#isVisible(name)) yield this.#describe(name)
    }
  }

  /** Yields the names after `after` in order. Sorts only `count` of them at first, because most callers stop there. */
  *#sorted(names: Iterable<string>, after: string | undefined, count: number): Generator<string> {
    const lowest = new Heap<string>((a, b) => a > b)
    for (const name of names) {
      this.visited += 1
      if ((after !== undefined && name <= after) || (lowest.size === count && name > (lowest.first as string))) continue
      lowest.push(name)
      if (lowest.size > count) lowest.pop()
    }
    const first = Array.from({ length: lowest.size }, () => lowest.pop() as string).reverse()
    yield* first
    if (first.length === count) yield* [...names].filter((name) => name > (first.at(-1) as string)).sort()
  }

  #find(folder: string, name: string): Znode | undefined {
    const node = this.#tree.find(`${this.#index.root}/${folder}/${name}`)
    return node !== undefined && this.#mayRead(node) ? node : undefined
  }

  #findLimit(kind: Parameters<typeof limitNameOf>[0], group: string): Znode | undefined {
    return this.#find('limits', limitNameOf(kind, group))
  }

  /** A group's name is part of its jobs' data, so only a session that may read one of its nodes learns it. */
  #isVisible(group: string): boolean {
    for (const folder of ['items', 'failed'] as const)
      for (const name of this.#index.groups.nodesOf(group, folder) ?? []) {
        this.visited += 1
        if (this.#find(folder, name) !== undefined) return true
      }
    return (['limits', 'pause', 'hold'] as const).some((kind) => this.#findLimit(kind, group) !== undefined)
  }

  #describe(name: string): GroupEntry {
    const { groups, waiting } = this.#index
    const running = waiting.runningIn(name)
    const pause = this.#findLimit('pause', name)
    const { rate, sizeMax } = limitsIn(this.#findLimit('limits', name)?.data)
    return {
      name,
      waiting: Math.max(0, (groups.nodesOf(name, 'items')?.size ?? 0) - running),
      running,
      failed: groups.nodesOf(name, 'failed')?.size ?? 0,
      pause: pause && { since: pause.ctime, record: recordIn(pause.data) },
      heldUntil: this.#heldUntil(name),
      limits: { rate, sizeMax },
    }
  }

  #heldUntil(group: string): number | undefined {
    const hold = this.#tree.find(`${this.#index.root}/limits/${limitNameOf('hold', group)}`)
    return hold && hold.mtime + hold.ttlMs
  }

  #blockerOf(name: string): JobBlocker | undefined {
    const { root, groups, waiting } = this.#index
    if (this.#find('items', name) === undefined) return undefined
    const id = groups.blockerOf(name)
    if (id !== undefined && id !== name) return { type: 'job', id }
    const group = groups.groupOf(name)
    if (waiting.throttle.isPaused(group)) return { type: 'pause', group }
    if (this.#tree.find(`${root}/paused`) !== undefined) return { type: 'pause' }
    const until = group === '' ? undefined : this.#heldUntil(group)
    if (until !== undefined) return { type: 'retryAfter', group, until }
    if (!waiting.isDue(name)) return undefined
    if (waiting.throttle.blockedUntil(group) > this.#clockMs) return { type: 'rate', group }
    return waiting.throttle.blockedUntil(null) > this.#clockMs ? { type: 'rate' } : undefined
  }
}
