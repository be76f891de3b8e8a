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

export const isReadyBefore = (a: ReadyJob, b: ReadyJob): boolean =>
  a.readyAt === b.readyAt ? a.name < b.name : a.readyAt < b.readyAt

const isNameBefore = (a: Placed, b: Placed): boolean => a.name < b.name

function setPosition(item: Placed, index: number): void {
  item.position = index
}

/** A group's jobs, ranked by their ready time. They are deleted eagerly, so that a read never meets obsolete ones. */
class Group extends Heap<Placed> implements Placed {
  readonly group: string
  /** The name of the first job. */
  name = ''
  position: number = unplaced

  constructor(group: string) {
    super(isNameBefore, setPosition)
    this.group = group
  }
}

/** A subtree of a heap that a traversal has yet to visit, and its first job. */
interface Subtree extends ReadyJob {
  readonly heap: Heap<Placed> | Heap<Group>
  readonly at: number
}

export class ReadyOrder {
  readonly #groups = new Map<string, Group>()
  readonly #firsts = new Heap<Group>(isNameBefore, setPosition)
  #size = 0

  /** The memory of the index, in units of one due job. */
  get indexSize(): number {
    return Math.floor(this.#size / 7) + 2 * this.#groups.size
  }

  add(group: string, job: Placed, readyAt: number): void {
    this.#size += 1
    const known = this.#groups.get(group) ?? new Group(group)
    if (known.size === 0) this.#groups.set(group, known)
    known.push(job, readyAt)
    if (job.position === 0) this.#moveGroup(known)
  }

  /** Does nothing if the job is not in the order. */
  delete(group: string, job: Placed): void {
    if (job.position === unplaced) return
    this.#size -= 1
    const known = this.#groups.get(group) as Group
    const wasFirst = job.position === 0
    known.removeAt(job.position)
    job.position = unplaced
    if (known.size === 0) {
      this.#groups.delete(group)
      this.#firsts.removeAt(known.position)
    } else if (wasFirst) this.#moveGroup(known)
  }

  #moveGroup(group: Group): void {
    group.name = (group.first as Placed).name
    if (group.position === unplaced) this.#firsts.push(group, group.rankAt(0))
    else this.#firsts.replaceAt(group.position, group, group.rankAt(0))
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
    const enter = (heap: Subtree['heap'] | undefined, at: number): void => {
      if (heap === undefined || at >= heap.size) return
      const subtree = { name: (heap.at(at) as Placed).name, readyAt: heap.rankAt(at), heap, at }
      if (after === undefined || isReadyBefore(after, subtree)) subtrees.push(subtree)
      else {
        onSkip?.()
        split(subtree)
      }
    }
    const split = ({ heap, at }: Subtree): void => {
      enter(heap, 2 * at + 1)
      enter(heap, 2 * at + 2)
      const group = heap === this.#firsts ? this.#firsts.at(at) : undefined
      if (group !== undefined && typeof groups !== 'string' && groups(group.group)) enter(group, 0)
    }
    enter(typeof groups === 'string' ? this.#groups.get(groups) : this.#firsts, 0)
    for (let first = subtrees.pop(); first !== undefined; first = subtrees.pop()) {
      if (first.heap !== this.#firsts) yield { name: first.name, readyAt: first.readyAt }
      split(first)
    }
  }
}
