/**
 * The retention of dead letters from feature level 12 on. A dead letter is a persistent node, unless its job has
 * `failedKeptMs`. Once it is a week old, it is removed if the queue's dead letters are too large, or a budget or a
 * hard quota runs low, oldest first. A dead letter with an order key is never removed, because that would let the later
 * jobs overtake it.
 *
 * The numbers in this file are part of the log format.
 */
import { Heap } from '../../base/heap.ts'
import type { ZnodeFields } from '../tree/packed-node.ts'
import { deadLetterKeptMs } from './records/outcome-records.ts'

/** The size up to which a queue keeps its old dead letters, and how much each counts in addition to its data. */
const keptBytesMax = 10 * 2 ** 20
const bytesPerDeadLetter = 1024

/** The share of a hard quota above which old dead letters are removed. */
export const quotaShareMax = 0.9

interface Removable {
  readonly name: string
  /** When the dead letter is a week old, on the log clock. */
  readonly oldAt: number
  readonly bytes: number
}

const isOlder = (a: Removable, b: Removable): boolean => (a.oldAt === b.oldAt ? a.name < b.name : a.oldAt < b.oldAt)

export const oldAtOf = ({ touchedClockMs }: ZnodeFields): number => touchedClockMs + deadLetterKeptMs

/** The dead letters of one queue that may be removed, now or later. Derived from the tree. */
export class RemovableDeadLetters {
  readonly #current = new Map<string, Removable>()
  /** Deleted entries are removed lazily. */
  readonly #heap = new Heap(isOlder)
  #bytes = 0

  get size(): number {
    return this.#current.size
  }

  get areTooLarge(): boolean {
    return this.#bytes > keptBytesMax
  }

  get oldest(): Removable | undefined {
    while (this.#heap.first !== undefined && !this.#isCurrent(this.#heap.first)) this.#heap.pop()
    return this.#heap.first
  }

  add(name: string, node: ZnodeFields): void {
    const letter = { name, oldAt: oldAtOf(node), bytes: bytesPerDeadLetter + (node.data?.length ?? 0) }
    this.#current.set(name, letter)
    this.#heap.push(letter)
    this.#bytes += letter.bytes
  }

  delete(name: string): void {
    const letter = this.#current.get(name)
    if (letter === undefined) return
    this.#current.delete(name)
    this.#bytes -= letter.bytes
    this.#heap.compact(this.#current.size, (other) => this.#isCurrent(other))
  }

  #isCurrent(letter: Removable): boolean {
    return this.#current.get(letter.name) === letter
  }
}
