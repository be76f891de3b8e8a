/**
 * Answers a session's questions about a queue from the dispatcher's index: its groups, the jobs of one group, the oldest
 * jobs, and what holds a job back. The tree could answer them too, but only by reading every job.
 */
import { Heap } from '../../base/heap.ts'
import type { DataTree } from '../tree/data-tree.ts'
import type { Znode } from '../tree/znode.ts'
import type { DispatchIndex } from './dispatch-index.ts'
import { findLimit } from './group-limits.ts'
import { type ListedNames, union } from './listed-names.ts'
import { isReadyBefore, type ReadyJob } from './ready-order.ts'
import { type LimitKind, type LimitsRecord, limitsIn } from './records/limit-records.ts'
import { recordIn, startOptionsOf } from './records/records.ts'

export interface IndexRead {
  readonly type: 'getJobIndex'
  /** The path of the queue's root. */
  readonly path: string
  /**
   * `items` and `failed` list the nodes of the group in `names`. `groups` describes that group, or else all groups.
   * `waiting` lists the waiting jobs of that group, or else of the queue, by their ready time. `oldest` lists all unfinished
   * jobs outside paused groups in that order. `counts` has one entry, and saves a client the round trips of counting.
   */
  readonly view: keyof IndexEntries
  /** For `blockers`, the names of jobs. Otherwise at most one group. */
  readonly names: readonly string[]
  readonly after?: string | undefined
  /** For `waiting` and `oldest`, the ready time of the job `after`. */
  readonly afterTime?: number | undefined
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

/** The number of jobs in each state. */
export interface JobCounts {
  /** The number of jobs that are waiting, including delayed jobs and jobs in backoff. */
  readonly waiting: number
  /** The number of jobs that are assigned to a worker. */
  readonly running: number
  /** The number of dead letters. */
  readonly failed: number
}

/** The entries of each view. In `blockers`, the `id` of a job is still its node's name. */
export interface IndexEntries {
  readonly items: string
  readonly failed: string
  readonly groups: GroupEntry
  readonly blockers: JobBlocker | null
  readonly waiting: ReadyJob
  readonly oldest: ReadyJob
  readonly counts: JobCounts
}

/** A page can be shorter than its `limit` although it is not the last. */
export interface IndexPage<T = IndexEntries[keyof IndexEntries]> {
  readonly entries: readonly T[]
  readonly hasMore: boolean
  /**
   * Set for `waiting` and `oldest` if the queue has no index yet, or if too many of its jobs are unreadable for the
   * session. The caller must then read the jobs.
   */
  readonly isMissing?: true
}

export const missingPage: IndexPage = { entries: [], hasMore: false, isMissing: true }

/** The limits of one page: its number of entries, and the length of their JSON. */
const entriesMax = 1000
const pageLengthMax = 0x2_0000
/** The most unreadable jobs that one read skips in the order of ready times, because a read takes a single turn. */
const unreadableMax = 1000

/** Serializes a page, and cuts it off where it becomes too long for a reply. */
export function encodePage({ entries, hasMore, isMissing }: IndexPage): string {
  let [json, count] = ['', 0]
  for (; count < entries.length && json.length <= pageLengthMax; count += 1)
    json += `${count === 0 ? '' : ','}${JSON.stringify(entries[count])}`
  return `{"entries":[${json}],"hasMore":${hasMore || count < entries.length}${isMissing ? ',"isMissing":true' : ''}}`
}

/** Answers the view `counts`, which needs only the tree. */
export function countJobsIn(
  tree: DataTree,
  root: string,
  mayRead: (node: Znode) => boolean,
): { readonly page: IndexPage; readonly visited: number } {
  const [items, failed, inbox] = foldersOf.counts.map((name) => tree.find(`${root}/${name}`))
  let running = 0
  for (const [, own] of inbox?.parentsBelow() ?? []) if (mayRead(own)) running += own.numChildren
  const counts = {
    waiting: Math.max(0, (items?.numChildren ?? 0) - running),
    running,
    failed: failed?.numChildren ?? 0,
  }
  return { page: { entries: [counts], hasMore: false }, visited: inbox?.numChildren ?? 0 }
}

/** The folders that a session must be allowed to list. */
const foldersOf: Readonly<Record<IndexRead['view'], readonly string[]>> = {
  items: ['items'],
  failed: ['failed'],
  groups: ['items', 'failed'],
  blockers: [],
  waiting: ['items'],
  oldest: ['items'],
  counts: ['items', 'failed', 'inbox'],
}

export function mayList(tree: DataTree, { path, view }: IndexRead, mayRead: (node: Znode) => boolean): boolean {
  return foldersOf[view]
    .map((name) => tree.find(`${path}/${name}`))
    .every((node) => node === undefined || mayRead(node))
}

export class IndexReader {
  readonly #tree: DataTree
  readonly #index: DispatchIndex
  readonly #clockMs: number
  readonly #mayRead: (node: Znode) => boolean
  /** The number of names that the reader has looked at. */
  visited = 0
  #unreadable = 0

  constructor(tree: DataTree, index: DispatchIndex, clockMs: number, mayRead: (node: Znode) => boolean) {
    this.#tree = tree
    this.#index = index
    this.#clockMs = clockMs
    this.#mayRead = mayRead
  }

  /** The caller must have checked `mayList`. */
  read(read: IndexRead): IndexPage {
    const entries: IndexEntries[keyof IndexEntries][] = []
    const limit = Math.min(read.limit ?? entriesMax, entriesMax)
    for (const entry of this.#entriesOf(read)) {
      if (entries.length === limit) return { entries, hasMore: true }
      entries.push(entry)
    }
    return this.#unreadable > unreadableMax ? missingPage : { entries, hasMore: false }
  }

  *#entriesOf(read: IndexRead): Generator<IndexEntries[keyof IndexEntries]> {
    const { view, names, after } = read
    const { groups, waiting } = this.#index
    const [group] = names
    if (view === 'blockers') for (const name of names) yield this.#blockerOf(name) ?? null
    else if (view === 'waiting' || view === 'oldest') yield* this.#byReadyTime(read)
    else if (view === 'items' || view === 'failed') {
      const nodes = groups.nodesOf(group ?? '', view)
      for (const name of this.#sorted(nodes, after)) if (this.#find(view, name) !== undefined) yield name
    } else {
      const all =
        group === undefined
          ? union(this.#sorted(groups.names, after), this.#sorted(waiting.throttle.groups, after))
          : [group].filter((name) => after === undefined || name > after)
      for (const name of all) if (this.#isVisible(name)) yield this.#describe(name)
    }
  }

  /** Merges the ordered jobs with those whose name has an assignment, of which the workers' capacity allows only few. */
  *#byReadyTime({ view, names: [group], after: name, afterTime: readyAt = 0 }: IndexRead): Generator<ReadyJob> {
    const { byReadyTime, assignments, root, waiting } = this.#index
    const after = name === undefined ? undefined : { name, readyAt }
    const isSought = (other: string): boolean => {
      this.visited += 1
      return view === 'oldest' ? !waiting.throttle.isPaused(other) : group === undefined || other === group
    }
    const assigned = new Heap(isReadyBefore)
    for (const [name, owners] of assignments) {
      const item = this.#find('items', name)
      // A job waits although its name is assigned if the assignment is that of a cancelled job.
      const isRunning = ({ worker }: (typeof owners)[number]): boolean =>
        (item as Znode).czxid <= (this.#tree.find(`${root}/inbox/${worker}/${name}`)?.czxid ?? 0n)
      if (item === undefined || (view === 'waiting' && owners.some(isRunning))) continue
      const options = startOptionsOf(item.data)
      const run = this.#tree.childOf(item, 'run')
      const job = { name, readyAt: this.#index.readyAtOf(this.#tree, name, item, run, options) }
      if (isSought(options.group) && (after === undefined || isReadyBefore(after, job))) assigned.push(job)
    }
    this.visited += assignments.size
    const groups = view === 'waiting' && group !== undefined ? group : isSought
    for (const job of byReadyTime.jobs(groups, after, () => (this.visited += 1))) {
      while (assigned.first !== undefined && isReadyBefore(assigned.first, job)) yield assigned.pop() as ReadyJob
      this.visited += 1
      if (this.#find('items', job.name) !== undefined) yield job
      else this.#unreadable += 1
      if (this.#unreadable > unreadableMax) return
    }
    while (assigned.first !== undefined) yield assigned.pop() as ReadyJob
  }

  *#sorted(names: ListedNames | undefined, after: string | undefined): Generator<string> {
    for (const name of names?.after(after, (count) => (this.visited += count)) ?? []) {
      this.visited += 1
      yield name
    }
  }

  #find(folder: string, name: string): Znode | undefined {
    const node = this.#tree.find(`${this.#index.root}/${folder}/${name}`)
    return node !== undefined && this.#mayRead(node) ? node : undefined
  }

  #findLimit(kind: LimitKind, group: string): Znode | undefined {
    const node = findLimit(this.#tree, this.#index.root, kind, group)
    return node !== undefined && this.#mayRead(node) ? node : undefined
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
    const hold = findLimit(this.#tree, this.#index.root, 'hold', group)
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
