/**
 * Buffers the changes that open watch streams have not delivered yet. Streams with the same path and options share one
 * buffer, and each stream has a cursor into it. The cost of a write therefore does not grow with the number of slow
 * streams, and writes to other paths never displace a buffered change.
 *
 * A buffer releases a change as soon as every cursor has passed it. When a limit is reached, the oldest changes are
 * evicted, which invalidates the cursors that still needed them. An invalid cursor retains no memory.
 */
import { lastingBytesOf } from '../../base/received-bytes.ts'
import type { Zxid } from '../../base/zxid.ts'
import type { TreeChange } from '../../core/tree/operation.ts'
import { parentOf } from '../../core/tree/path.ts'
import { erase, insert, PathIndex } from '../../core/tree/path-index.ts'
import type { StreamRequest } from '../../ports/session-link.ts'

export interface BufferLimits {
  /** The maximum number of changes by which a stream may lag. */
  readonly changes: number
  /** The maximum total size of a member's buffers. */
  readonly bytes: number
}

interface BufferedChange extends TreeChange {
  readonly zxid: Zxid
}

type Selector = Pick<StreamRequest, 'path' | 'recursive' | 'includeData' | 'createdWith'>

/** A node of a buffer's linked list. The last slot is empty and receives the next change. */
export interface Slot {
  change: BufferedChange | undefined
  next: Slot | undefined
  /** The number of stream cursors that point at this slot. */
  cursors: number
  isEvicted: boolean
}

/** The estimated size of a buffered change without its path and data. */
const bytesPerChange = 256
/**
 * Buffers are indexed by this many final characters of `createdWith`. Every client of a job queue has its own suffix, so
 * a job's outcome would otherwise wake the streams of all clients.
 */
const suffixLength = 8

const emptySlot = (): Slot => ({ change: undefined, next: undefined, cursors: 0, isEvicted: false })
const changeSize = ({ path, data }: TreeChange): number => bytesPerChange + path.length + (data?.length ?? 0)
const selectorKeyOf = ({ path, recursive, includeData, createdWith = '' }: Selector): string =>
  `${Number(recursive)}${Number(includeData)}${JSON.stringify(createdWith)}${path}`

/** The undelivered changes for one path and set of options, shared by all matching streams. `S` is the stream type. */
export class StreamBuffer<S> {
  readonly selector: Selector
  /** The streams that have consumed the whole buffer and are waiting for the next change. */
  waiting: Set<S> | undefined
  /** The number of open streams that use this buffer. */
  users = 0
  length = 0
  bytes = 0
  readonly #total: { bytes: number }
  #head = emptySlot()
  #tail = this.#head

  constructor(selector: Selector, total: { bytes: number }) {
    this.selector = selector
    this.#total = total
  }

  /** Returns a cursor at the end of the buffer. */
  openCursor(): Slot {
    this.#tail.cursors += 1
    return this.#tail
  }

  /** Advances a cursor to the next slot and returns that slot. */
  advance(cursor: Slot): Slot {
    const next = cursor.next as Slot
    next.cursors += 1
    this.closeCursor(cursor)
    return next
  }

  closeCursor(cursor: Slot): void {
    cursor.cursors -= 1
    this.#releaseConsumed()
  }

  append(zxid: Zxid, { type, path, acl, parentAcl, data }: TreeChange): void {
    const slot = this.#tail
    if (slot === this.#head && slot.cursors === 0) return
    // The tree may reuse the data's memory, and a pooled copy would keep more than the buffer counts.
    const kept = this.selector.includeData && data !== undefined ? lastingBytesOf(data) : undefined
    slot.change = { zxid, type, path, acl, parentAcl, data: kept }
    this.#tail = emptySlot()
    slot.next = this.#tail
    this.#account(slot.change, 1)
  }

  /** Evicts the oldest changes, which invalidates the slowest cursors. The buffer must not be empty. */
  evictSlowest(): void {
    this.#shift()
    this.#releaseConsumed()
  }

  /** Invalidates every cursor. */
  clear(): void {
    while (this.length > 0) this.#shift()
    this.#tail.isEvicted = true
    this.#tail = emptySlot()
    this.#head = this.#tail
  }

  #releaseConsumed(): void {
    while (this.length > 0 && this.#head.cursors === 0) this.#shift()
  }

  #shift(): void {
    const slot = this.#head
    this.#account(slot.change as BufferedChange, -1)
    this.#head = slot.next as Slot
    slot.change = undefined
    slot.next = undefined
    slot.isEvicted = true
  }

  #account(change: BufferedChange, sign: 1 | -1): void {
    const bytes = sign * changeSize(change)
    this.length += sign
    this.bytes += bytes
    this.#total.bytes += bytes
  }
}

type BufferIndex<S> = Pick<PathIndex<Set<StreamBuffer<S>>>, 'get' | 'set' | 'delete'>

/** The buffers of all streams of a member. */
export class StreamBuffers<S> {
  readonly #limits: BufferLimits
  readonly #byKey = new Map<string, StreamBuffer<S>>()
  readonly #byPath = new Map<string, Set<StreamBuffer<S>>>()
  readonly #bySubtree = new PathIndex<Set<StreamBuffer<S>>>()
  readonly #bySuffix = new Map<string, Set<StreamBuffer<S>>>()
  readonly #total = { bytes: 0 }

  constructor(limits: BufferLimits) {
    this.#limits = limits
  }

  get bytes(): number {
    return this.#total.bytes
  }

  /**
   * Returns the shared buffer for this selector and increments its reference count. The caller must call `release`
   * exactly once.
   */
  acquire({ path, recursive, includeData, createdWith }: Selector): StreamBuffer<S> {
    const selector = { path, recursive, includeData, createdWith }
    const key = selectorKeyOf(selector)
    let buffer = this.#byKey.get(key)
    if (buffer === undefined) {
      buffer = new StreamBuffer(selector, this.#total)
      this.#byKey.set(key, buffer)
      insert(...this.#placeOf(selector), buffer)
    }
    buffer.users += 1
    return buffer
  }

  release(buffer: StreamBuffer<S>): void {
    buffer.users -= 1
    if (buffer.users > 0) return
    const { selector } = buffer
    this.#byKey.delete(selectorKeyOf(selector))
    erase(...this.#placeOf(selector), buffer)
  }

  #placeOf({ path, recursive, createdWith = '' }: Selector): [index: BufferIndex<S>, key: string] {
    if (createdWith.length >= suffixLength) return [this.#bySuffix, createdWith.slice(-suffixLength)]
    return [recursive ? this.#bySubtree : this.#byPath, path]
  }

  /** Appends each change to the buffers whose path matches. Returns the streams that were waiting on those buffers. */
  append(zxid: Zxid, changes: readonly TreeChange[]): readonly S[] {
    const woken: S[] = []
    if (this.#byKey.size === 0) return woken
    for (const change of changes) {
      const append = (buffer: StreamBuffer<S>): void => {
        buffer.append(zxid, change)
        if (buffer.length > this.#limits.changes) buffer.evictSlowest()
        takeWaiting(buffer, woken)
      }
      const { type, path } = change
      this.#byPath.get(path)?.forEach(append)
      if (type !== 'changed' && path !== '/' && this.#byPath.size > 0) this.#byPath.get(parentOf(path))?.forEach(append)
      for (const buffers of this.#bySubtree.above(path)) buffers.forEach(append)
      if (type === 'created' && this.#bySuffix.size > 0)
        for (const buffer of this.#bySuffix.get(path.slice(-suffixLength)) ?? [])
          if (path.startsWith(buffer.selector.path)) append(buffer)
      if (this.#total.bytes > this.#limits.bytes) this.#shrink()
    }
    return woken
  }

  /** Invalidates every cursor. Returns the streams that were waiting. */
  clear(): readonly S[] {
    const woken: S[] = []
    for (const buffer of this.#byKey.values()) {
      buffer.clear()
      takeWaiting(buffer, woken)
    }
    return woken
  }

  /**
   * Evicts changes until the total size is 75% of the limit. The largest buffers are trimmed first, so that a stalled
   * stream does not cause a gap in a stream that keeps up. Freeing extra space amortizes the cost of visiting every
   * buffer.
   */
  #shrink(): void {
    const target = 0.75 * this.#limits.bytes
    for (let bytesMax = target; this.#total.bytes > target; bytesMax /= 2) {
      for (const buffer of this.#byKey.values())
        while (buffer.bytes > bytesMax && this.#total.bytes > target) buffer.evictSlowest()
    }
  }
}

function takeWaiting<S>(buffer: StreamBuffer<S>, woken: S[]): void {
  if (buffer.waiting === undefined) return
  for (const stream of buffer.waiting) woken.push(stream)
  buffer.waiting = undefined
}
