/**
 * Orders a queue's waiting jobs by the time at which they became ready, or will, so that monitoring finds the oldest ones
 * without reading the backlog. The times are Unix times, and no decision of the dispatcher depends on them.
 *
 * Each group has a heap of its jobs, and the groups are in a heap by their first job. The items are the objects that the
 * dispatcher has anyway, so a job costs a field and two array elements.
 */
import { Heap } from '../../base/heap.ts'

/** An item of a heap. */
export interface Placed {
  readonly name: string
  /** The item's index in its heap, or `unplaced`. */
  position: number
}

export const unplaced = -1

export interface ReadyJob {
  /** The name of the job's node. */
  readonly name: string
  /** In Unix milliseconds. `DueJob` in recipes/jobs/overview.ts has the definition. */
  readonly readyAt: number
}

const isBefore = (time: number, name: string, otherTime: number, otherName: string): boolean =>
  time === otherTime ? name < otherName : time < otherTime

export const isReadyBefore = (a: ReadyJob, b: ReadyJob): boolean => isBefore(a.readyAt, a.name, b.readyAt, b.name)

/**
 * A binary min-heap that deletes eagerly, unlike `Heap`, so that a read never meets obsolete items. The times have their
 * own array, because a field would take three times the memory.
 */
interface TimeHeap<T extends Placed> {
  readonly items: T[]
  readonly times: number[]
}

/** Moves an item up or down from the index `start`, whose previous item it replaces. */
function place<T extends Placed>(heap: TimeHeap<T>, item: T, time: number, start: number): void {
  const { items, times } = heap
  const { name } = item
  let at = start
  for (let above = (at - 1) >> 1; at > 0; at = above, above = (at - 1) >> 1) {
    if (!isBefore(time, name, times[above] as number, (items[above] as T).name)) break
    put(heap, items[above] as T, times[above] as number, at)
  }
  for (let left = 2 * at + 1; left < items.length; left = 2 * at + 1) {
    const right = left + 1
    const isRight =
      right < items.length &&
      isBefore(times[right] as number, (items[right] as T).name, times[left] as number, (items[left] as T).name)
    const child = isRight ? right : left
    if (!isBefore(times[child] as number, (items[child] as T).name, time, name)) break
    put(heap, items[child] as T, times[child] as number, at)
    at = child
  }
  put(heap, item, time, at)
}

function put<T extends Placed>({ items, times }: TimeHeap<T>, item: T, time: number, at: number): void {
  items[at] = item
  times[at] = time
  item.position = at
}

function remove<T extends Placed>(heap: TimeHeap<T>, item: T): void {
  const [last, time] = [heap.items.pop() as T, heap.times.pop() as number]
  if (last !== item) place(heap, last, time, item.position)
  item.position = unplaced
}

interface Group extends TimeHeap<Placed>, Placed {
  readonly group: string
  /** The name of the first job. */
  name: string
}

/** A subtree of a heap that a traversal has yet to visit, and its first job. */
interface Subtree extends ReadyJob {
  readonly heap: TimeHeap<Placed>
  readonly at: number
}

export class ReadyOrder {
  readonly #groups = new Map<string, Group>()
  readonly #firsts: TimeHeap<Group> = { items: [], times: [] }
  #size = 0

  /** The memory of the index, in units of one due job. */
  get indexSize(): number {
    return Math.floor(this.#size / 7) + 2 * this.#groups.size
  }

  add(group: string, job: Placed, readyAt: number): void {
    this.#size += 1
    const known = this.#groups.get(group)
    if (known !== undefined) {
      place(known, job, readyAt, known.items.length)
      if (job.position === 0) this.#moveGroup(known)
      return
    }
    job.position = 0
    const created = { group, name: job.name, position: this.#groups.size, items: [job], times: [readyAt] }
    this.#groups.set(group, created)
    this.#moveGroup(created)
  }

  /** Does nothing if the job is not in the order. */
  delete(group: string, job: Placed): void {
    if (job.position === unplaced) return
    this.#size -= 1
    const known = this.#groups.get(group) as Group
    const wasFirst = job.position === 0
    remove(known, job)
    if (known.items.length === 0) {
      this.#groups.delete(group)
      remove(this.#firsts, known)
    } else if (wasFirst) this.#moveGroup(known)
  }

  #moveGroup(group: Group): void {
    group.name = (group.items[0] as Placed).name
    place(this.#firsts, group, group.times[0] as number, group.position)
  }

  /**
   * Yields, in order, the jobs that follow `after` in one group, or in all groups that a predicate accepts. The cost
   * depends on the jobs that are yielded or precede `after`, and on the rejected groups among them. `onSkip` is called
   * for each job or group that precedes `after`. The index must not change meanwhile.
   */
  *jobs(
    groups: string | ((group: string) => boolean),
    after?: ReadyJob,
    onSkip?: () => void,
  ): Generator<ReadyJob, void, undefined> {
    const subtrees = new Heap<Subtree>(isReadyBefore)
    const enter = (heap: TimeHeap<Placed> | undefined, at: number): void => {
      if (heap === undefined || at >= heap.items.length) return
      const subtree = { name: (heap.items[at] as Placed).name, readyAt: heap.times[at] as number, heap, at }
      if (after === undefined || isReadyBefore(after, subtree)) subtrees.push(subtree)
      else {
        onSkip?.()
        split(subtree)
      }
    }
    const split = ({ heap, at }: Subtree): void => {
      enter(heap, 2 * at + 1)
      enter(heap, 2 * at + 2)
      const group = heap === this.#firsts ? this.#firsts.items[at] : undefined
      if (group !== undefined && typeof groups !== 'string' && groups(group.group)) enter(group, 0)
    }
    enter(typeof groups === 'string' ? this.#groups.get(groups) : this.#firsts, 0)
    for (let first = subtrees.pop(); first !== undefined; first = subtrees.pop()) {
      if (first.heap !== this.#firsts) yield { name: first.name, readyAt: first.readyAt }
      split(first)
    }
  }
}
