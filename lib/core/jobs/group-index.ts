/**
 * Indexes a queue's jobs and dead letters by group, and keeps the order of each *lane*: the jobs that have the same group
 * and `orderKey`. Only the first job of a lane may start, and only while the lane has neither an assignment nor a dead
 * letter. The other jobs never enter the `PendingJobQueue`, so they cost the dispatcher no time.
 *
 * All state is derived from the tree. A job that has neither a group nor an order key is not indexed.
 */
import { Heap } from '../../base/heap.ts'
import { heapBytesOf } from '../../base/text-bytes.ts'
import { type SubmittedJob, wasSubmittedBefore } from './group-order.ts'
import { ListedNames } from './listed-names.ts'
import { type Placed, unplaced } from './ready-order.ts'
import type { JobLabels } from './records/records.ts'

export interface IndexedJob extends SubmittedJob, JobLabels {
  readonly isRetried: boolean
  /** The size of the job's node. */
  readonly bytes: number
}

/** What counts against a size limit. Only jobs that have an order key add to `bytes`. */
export interface Backlog {
  count: number
  bytes: number
}

interface Group {
  readonly name: string
  /** The names of the group's nodes in each folder. They stay undefined for the jobs without a group. */
  items: ListedNames | undefined
  failed: ListedNames | undefined
  lanes: Map<string, Lane> | undefined
  orderedBytes: number
}

interface Member extends SubmittedJob, Placed {
  readonly lane: Lane
  readonly bytes: number
}

interface Lane {
  readonly orderKey: string
  readonly group: Group
  first: Member | undefined
  /** The other jobs. Most lanes have none, and a heap is large. Removed jobs are deleted from it lazily. */
  rest: (Backlog & { readonly jobs: Heap<Member> }) | undefined
  /** The names of the lane's assignments and dead letters, if it has any. */
  holders: string[] | undefined
}

interface LaneListener {
  onFreed(name: string): void
  onBlocked(name: string): void
}

/** `indexSize` includes short texts. */
const longBytesOf = (text: string): number => (text.length > 16 ? heapBytesOf(text) : 0)

const freeJobOf = ({ first, holders }: Lane): Member | undefined => (holders === undefined ? first : undefined)

export class GroupIndex {
  readonly #groups = new Map<string, Group>()
  readonly #jobs = new Map<string, Group | Member>()
  readonly #deadLetters = new Map<string, JobLabels>()
  /** Undefined until the groups are first listed. */
  #names: ListedNames | undefined
  #laneCount = 0
  #memberCount = 0
  /** The heap of long group names and order keys. Each job and dead letter has its own copy. */
  textBytes = 0
  readonly #listener: LaneListener

  constructor(listener: LaneListener) {
    this.#listener = listener
  }

  get hasLanes(): boolean {
    return this.#laneCount > 0
  }

  /** The memory of the index, in units of one due job. */
  get indexSize(): number {
    const nodes = this.#jobs.size + 2 * this.#deadLetters.size + this.#memberCount
    return Math.ceil(nodes / 3) + this.#laneCount + 2 * this.#groups.size
  }

  /** The names of the groups that have jobs or dead letters. */
  get names(): ListedNames {
    if (this.#names !== undefined) return this.#names
    this.#names = new ListedNames()
    for (const { name, items, failed } of this.#groups.values())
      if ((items ?? failed) !== undefined) this.#names.add(name)
    return this.#names
  }

  nodesOf(group: string, folder: 'items' | 'failed'): ListedNames | undefined {
    return this.#groups.get(group)?.[folder]
  }

  /** Measures a job's group or, if it has none, its lane. */
  backlogOf({ group: name, orderKey }: JobLabels): Backlog {
    const group = this.#groups.get(name)
    if (name !== '')
      return { count: (group?.items?.size ?? 0) + (group?.failed?.size ?? 0), bytes: group?.orderedBytes ?? 0 }
    const { first, rest } = group?.lanes?.get(orderKey) ?? {}
    return { count: Number(first !== undefined) + (rest?.count ?? 0), bytes: (first?.bytes ?? 0) + (rest?.bytes ?? 0) }
  }

  /** Whether a job's group or, if it has none, its lane has only dead letters and jobs behind them. */
  isBlocked({ group: name, orderKey }: JobLabels): boolean {
    const group = this.#groups.get(name)
    const hasFailed = (lane: Lane | undefined): boolean =>
      lane?.holders?.some((job) => this.#deadLetters.has(job)) === true
    if (name === '') return hasFailed(group?.lanes?.get(orderKey))
    if (group?.failed === undefined) return false
    let blocked = 0
    for (const lane of group.lanes?.values() ?? [])
      if (lane.first !== undefined && hasFailed(lane)) blocked += 1 + (lane.rest?.count ?? 0)
    return blocked === (group.items?.size ?? 0)
  }

  groupOf(job: string): string {
    const found = this.#jobs.get(job)
    return found === undefined ? '' : 'lane' in found ? found.lane.group.name : found.name
  }

  orderKeyOf(job: string): string {
    return this.memberOf(job)?.lane.orderKey ?? ''
  }

  /** Returns the name of the job or dead letter that keeps this job from starting. */
  blockerOf(job: string): string | undefined {
    const member = this.memberOf(job)
    if (member === undefined || freeJobOf(member.lane) === member) return undefined
    return member.lane.holders?.[0] ?? member.lane.first?.name
  }

  addJob({ name, czxid, key, group: groupName, orderKey, isRetried, bytes }: IndexedJob): void {
    if (groupName === '' && orderKey === '') return
    const group = this.#openGroup(groupName)
    this.textBytes += longBytesOf(groupName)
    if (groupName !== '') this.#joinGroup(group, 'items', name)
    if (orderKey === '') {
      this.#jobs.set(name, group)
      return
    }
    const lane = this.#openLane(group, orderKey)
    // A retried dead letter has a new czxid. It was the first of its lane when it failed, and becomes the first again.
    const member = { name, czxid: isRetried ? 0n : czxid, key, lane, bytes, position: unplaced }
    this.#jobs.set(name, member)
    this.#memberCount += 1
    group.orderedBytes += bytes
    const [free, { first }] = [freeJobOf(lane), lane]
    if (first === undefined || wasSubmittedBefore(member, first)) lane.first = member
    if (first !== undefined) {
      const later = lane.first === member ? first : member
      lane.rest ??= { jobs: new Heap<Member>(wasSubmittedBefore), count: 0, bytes: 0 }
      lane.rest.jobs.push(later)
      lane.rest.count += 1
      lane.rest.bytes += later.bytes
    }
    this.#settle(lane, free)
  }

  removeJob(name: string): void {
    const found = this.#jobs.get(name)
    if (found === undefined) return
    this.textBytes -= longBytesOf(this.groupOf(name))
    this.#jobs.delete(name)
    if (!('lane' in found)) {
      this.#leaveGroup(found, 'items', name)
      return
    }
    const { lane, bytes } = found
    const { group, rest } = lane
    const free = freeJobOf(lane)
    this.#memberCount -= 1
    group.orderedBytes -= bytes
    const wasFirst = lane.first === found
    if (wasFirst) {
      do lane.first = rest?.jobs.pop()
      while (lane.first !== undefined && !this.#isCurrent(lane.first))
    }
    if (rest !== undefined) {
      rest.count -= 1
      rest.bytes -= wasFirst ? (lane.first as Member).bytes : bytes
      if (rest.count === 0) lane.rest = undefined
      else rest.jobs.compact(rest.count, (member) => this.#isCurrent(member))
    }
    this.#settle(lane, free)
    this.#leaveGroup(group, 'items', name)
  }

  addDeadLetter(name: string, labels: JobLabels): void {
    if (labels.group === '' && labels.orderKey === '') return
    this.#deadLetters.set(name, labels)
    this.textBytes += longBytesOf(labels.group) + longBytesOf(labels.orderKey)
    this.hold(name, labels)
    if (labels.group === '') return
    this.#joinGroup(this.#openGroup(labels.group), 'failed', name)
  }

  removeDeadLetter(name: string): void {
    const labels = this.#deadLetters.get(name)
    if (labels === undefined) return
    this.#deadLetters.delete(name)
    this.textBytes -= longBytesOf(labels.group) + longBytesOf(labels.orderKey)
    this.#leaveGroup(this.#openGroup(labels.group), 'failed', name)
    this.release(name, labels)
  }

  /** Blocks a lane for an assignment or a dead letter. A cancelled job keeps its assignment until its function settles. */
  hold(name: string, { group, orderKey }: JobLabels): void {
    if (orderKey === '') return
    const lane = this.#openLane(this.#openGroup(group), orderKey)
    const free = freeJobOf(lane)
    if (lane.holders === undefined) lane.holders = [name]
    else lane.holders.push(name)
    this.#settle(lane, free)
  }

  release(name: string, { group, orderKey }: JobLabels): void {
    if (orderKey === '') return
    const lane = this.#openLane(this.#openGroup(group), orderKey)
    const holders = lane.holders as string[]
    holders.splice(holders.indexOf(name), 1)
    if (holders.length === 0) lane.holders = undefined
    this.#settle(lane, undefined)
  }

  /** Returns the entry of a job that has an order key. */
  memberOf(job: string): Member | undefined {
    const found = this.#laneCount === 0 ? undefined : this.#jobs.get(job)
    return found !== undefined && 'lane' in found ? found : undefined
  }

  #isCurrent(member: Member): boolean {
    return this.#jobs.get(member.name) === member
  }

  #openGroup(name: string): Group {
    const known = this.#groups.get(name)
    if (known !== undefined) return known
    const group = { name, items: undefined, failed: undefined, lanes: undefined, orderedBytes: 0 }
    this.#groups.set(name, group)
    return group
  }

  #openLane(group: Group, orderKey: string): Lane {
    const known = group.lanes?.get(orderKey)
    if (known !== undefined) return known
    const lane = { orderKey, group, first: undefined, rest: undefined, holders: undefined }
    group.lanes = (group.lanes ?? new Map()).set(orderKey, lane)
    this.#laneCount += 1
    this.textBytes += longBytesOf(orderKey)
    return lane
  }

  #joinGroup(group: Group, folder: 'items' | 'failed', name: string): void {
    if (group[folder] === undefined) this.#names?.add(group.name)
    group[folder] = (group[folder] ?? new ListedNames()).add(name)
  }

  #leaveGroup(group: Group, folder: 'items' | 'failed', name: string): void {
    group[folder]?.delete(name)
    if (group[folder]?.size === 0) group[folder] = undefined
    if ((group.items ?? group.failed) === undefined) this.#names?.delete(group.name)
    this.#forgetIfEmpty(group)
  }

  #forgetIfEmpty({ name, items, failed, lanes }: Group): void {
    if ((items ?? failed ?? lanes) === undefined) this.#groups.delete(name)
  }

  /** Ends a change of a lane, before which `previous` was the job that could start. */
  #settle(lane: Lane, previous: Member | undefined): void {
    const { group, first, holders } = lane
    if (first === undefined && holders === undefined) {
      this.#laneCount -= 1
      this.textBytes -= longBytesOf(lane.orderKey)
      group.lanes?.delete(lane.orderKey)
      if (group.lanes?.size === 0) group.lanes = undefined
      this.#forgetIfEmpty(group)
    }
    const free = freeJobOf(lane)
    if (free === previous) return
    if (previous !== undefined) this.#listener.onBlocked(previous.name)
    if (free !== undefined) this.#listener.onFreed(free.name)
  }
}
