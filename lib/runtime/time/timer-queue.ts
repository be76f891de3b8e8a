/** A priority queue of timers, ordered by deadline and then by creation order. */
import { Heap } from '../../base/heap.ts'

export interface QueuedTimer {
  readonly at: number
  readonly number: number
  /** Undefined once the timer has been cancelled. */
  callback: (() => void) | undefined
  isRemoved: boolean
}

const isBefore = (a: QueuedTimer, b: QueuedTimer): boolean => a.at < b.at || (a.at === b.at && a.number < b.number)
const isLive = ({ isRemoved }: QueuedTimer): boolean => !isRemoved

export class TimerQueue {
  /**
   * The timers, with lazy deletion: the heap may contain removed timers, but never at the top. It is compacted when
   * removed timers outnumber live timers.
   */
  readonly #heap = new Heap(isBefore)
  #count = 0
  #size = 0

  /** The timer that is due next. */
  get first(): QueuedTimer | undefined {
    return this.#heap.first
  }

  add(at: number, callback: () => void): QueuedTimer {
    this.#count += 1
    this.#size += 1
    const timer = { at, number: this.#count, callback, isRemoved: false }
    this.#heap.push(timer)
    return timer
  }

  /** Removes the next timer and returns its callback. */
  shift(): (() => void) | undefined {
    const { first } = this
    if (first !== undefined) this.remove(first)
    return first?.callback
  }

  remove(timer: QueuedTimer): void {
    if (timer.isRemoved) return
    timer.isRemoved = true
    this.#size -= 1
    this.#heap.compact(this.#size, isLive)
    while (this.#heap.first?.isRemoved === true) this.#heap.pop()
  }
}
