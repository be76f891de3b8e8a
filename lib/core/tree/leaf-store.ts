/**
 * A slab allocator for packed leaves. Each leaf's fields (packed-node.ts) and name are stored outside the JavaScript
 * heap, so the garbage collector never scans them.
 *
 * Each block is divided into slots of one size, and a leaf takes the smallest size that fits. A freed slot is reused by
 * the next leaf of that size, leaves are never moved, and an empty block is released as a whole.
 */
import { Scratch } from '../../base/bytes.ts'
import type { Acl } from './acl.ts'
import { type EncodedLeaf, plainNameMax, type StoredLeaf } from './encoded-leaf.ts'
import { hashOfNameAt } from './name-hash.ts'
import { dataLengthOf } from './packed-node.ts'

/** The location of a packed leaf: a block number and a slot index, combined into one integer. */
export type Address = number

interface Block {
  readonly number: number
  readonly bytes: Scratch
  readonly size: Size
  readonly slots: number
  /** The high-water mark: slots from this index on have never been used. */
  used: number
  /** The head of the free list: a slot index plus 1, or 0 if the list is empty. Each free slot stores the next link. */
  free: number
  taken: number
}

/** A size class: all blocks with the same slot size. */
interface Size {
  readonly slotBytes: number
  /** The blocks with a free slot. The last one is filled first. */
  readonly open: Block[]
  /** The number of slots in the next block. It doubles with each block, up to the maximum block size. */
  slots: number
}

/**
 * The byte offsets of the fields in a slot. `frozen` is the number of the last snapshot that captured the leaf,
 * `length` is the length of the packed node, and `nameLength` is the length of its name. The packed node starts at
 * `bytes` and is followed by the name.
 */
const slotHead = { frozen: 0, length: 4, nameLength: 6, bytes: 7 } as const
/** The difference in bytes between adjacent size classes. */
const slotStep = 16
const slotsMin = 16
const blockBytesMax = 0x1_0000
/** The number of low bits of an address that hold the slot index. */
const slotBits = 12
const slotMask = blockBytesMax / slotStep - 1

export class LeafStore {
  readonly #sizes: (Size | undefined)[] = []
  readonly #blocks: (Block | undefined)[] = []
  /** The numbers of released blocks, available for reuse. */
  readonly #gone: number[] = []
  /** The ACLs by address. Most leaves have the open ACL and need no entry. */
  readonly #acls = new Map<Address, Acl>()
  /** The number of leaves. */
  count = 0
  /** The size of the leaves' fields, without their names and data. */
  fieldBytes = 0
  #unnamed = 0

  /** The number of ACLs and names that stay on the heap. */
  get extrasCount(): number {
    return this.#acls.size + this.#unnamed
  }

  /** The total size of the blocks in bytes. */
  get bytes(): number {
    return this.#blocks.reduce((sum, block) => sum + (block === undefined ? 0 : block.slots * block.size.slotBytes), 0)
  }

  /**
   * Stores a leaf and returns its address. `frozen` is the sequence number of the last snapshot that has captured the
   * leaf or must skip it (frozen-state.ts).
   */
  add(packed: string, name: string, frozen: number, acl?: Acl): Address {
    const kept = isNarrow(name) ? name : ''
    const address = this.#take(packed.length, kept.length, frozen)
    const { bytes, size } = this.#blockAt(address)
    const start = startOf(address, size) + slotHead.bytes
    bytes.write(packed, start)
    for (let index = 0; index < kept.length; index += 1)
      bytes.view.setUint8(start + packed.length + index, kept.charCodeAt(index))
    if (acl !== undefined) this.#acls.set(address, acl)
    this.fieldBytes += packed.length - this.dataLengthAt(address)
    return address
  }

  /** Copies a leaf from a snapshot into the store. Its name starts at offset `nameStart` in `source`. */
  addLeaf({ source, pathEnd, packedStart, packedEnd }: EncodedLeaf, nameStart: number): Address {
    const length = packedEnd - packedStart
    const address = this.#take(length, pathEnd - nameStart, 0)
    const { bytes, size } = this.#blockAt(address)
    const start = startOf(address, size) + slotHead.bytes
    bytes.set(source.subarray(packedStart, packedEnd), start)
    const shift = start + length - nameStart
    for (let index = nameStart; index < pathEnd; index += 1) bytes.view.setUint8(index + shift, source[index] as number)
    this.fieldBytes += length - this.dataLengthAt(address)
    return address
  }

  #take(length: number, nameLength: number, frozen: number): Address {
    const size = this.#sizeFor(length + nameLength)
    const block = size.open.at(-1) ?? this.#newBlock(size)
    const slot = takeSlot(block)
    this.count += 1
    if (nameLength === 0) this.#unnamed += 1
    if (block.taken === block.slots) size.open.pop()
    const at = slot * size.slotBytes
    const { view } = block.bytes
    view.setUint32(at + slotHead.frozen, frozen)
    view.setUint16(at + slotHead.length, length)
    view.setUint8(at + slotHead.nameLength, nameLength)
    return block.number * (slotMask + 1) + slot
  }

  packedAt(address: Address): string {
    const { bytes, size } = this.#blockAt(address)
    const at = startOf(address, size)
    const start = at + slotHead.bytes
    return bytes.text(start, start + bytes.view.getUint16(at + slotHead.length))
  }

  /** Returns the location of a leaf's bytes, which is valid until the store changes. */
  storedAt(address: Address): StoredLeaf {
    const { bytes, size } = this.#blockAt(address)
    const { view } = bytes
    const at = startOf(address, size)
    const nameStart = startOfName(view, at)
    const nameEnd = nameStart + view.getUint8(at + slotHead.nameLength)
    return { source: bytes.buffer, packedStart: at + slotHead.bytes, nameStart, nameEnd }
  }

  aclAt(address: Address): Acl {
    return this.#acls.get(address)
  }

  /** Changes a leaf's ACL in place. `frozen` is as for `add`. */
  replaceAcl(address: Address, acl: Acl, frozen: number): void {
    const { bytes, size } = this.#blockAt(address)
    bytes.view.setUint32(startOf(address, size) + slotHead.frozen, frozen)
    if (acl === undefined) this.#acls.delete(address)
    else this.#acls.set(address, acl)
  }

  /** The length of the leaf's data in bytes. */
  dataLengthAt(address: Address): number {
    const { bytes, size } = this.#blockAt(address)
    const at = startOf(address, size)
    return dataLengthOf(bytes.view.getUint16(at + slotHead.bytes), bytes.view.getUint16(at + slotHead.length))
  }

  /** Whether the slot contains the leaf's name. Long names and names with characters outside Latin-1 are not stored. */
  hasName(address: Address): boolean {
    const { bytes, size } = this.#blockAt(address)
    return bytes.view.getUint8(startOf(address, size) + slotHead.nameLength) > 0
  }

  nameAt(address: Address): string {
    const { bytes, size } = this.#blockAt(address)
    const at = startOf(address, size)
    const start = startOfName(bytes.view, at)
    return bytes.text(start, start + bytes.view.getUint8(at + slotHead.nameLength))
  }

  nameHashAt(address: Address): number {
    const { bytes, size } = this.#blockAt(address)
    const at = startOf(address, size)
    const start = startOfName(bytes.view, at)
    return hashOfNameAt(bytes.view, start, start + bytes.view.getUint8(at + slotHead.nameLength))
  }

  isNamed(address: Address, name: string): boolean {
    const { bytes, size } = this.#blockAt(address)
    const { view } = bytes
    const at = startOf(address, size)
    const { length } = name
    if (view.getUint8(at + slotHead.nameLength) !== length) return false
    const start = startOfName(view, at)
    // Compare backwards, because sibling names usually differ in their last characters.
    for (let index = length - 1; index >= 0; index -= 1)
      if (view.getUint8(start + index) !== name.charCodeAt(index)) return false
    return true
  }

  /** Compares from the end, because siblings often share a prefix. */
  haveSameName(one: Address, other: Address): boolean {
    const { bytes, size } = this.#blockAt(one)
    const { bytes: otherBytes, size: otherSize } = this.#blockAt(other)
    const at = startOf(one, size)
    const otherAt = startOf(other, otherSize)
    const length = bytes.view.getUint8(at + slotHead.nameLength)
    if (otherBytes.view.getUint8(otherAt + slotHead.nameLength) !== length) return false
    const start = startOfName(bytes.view, at)
    const otherStart = startOfName(otherBytes.view, otherAt)
    for (let index = length - 1; index >= 0; index -= 1)
      if (bytes.view.getUint8(start + index) !== otherBytes.view.getUint8(otherStart + index)) return false
    return true
  }

  frozenAt(address: Address): number {
    const { bytes, size } = this.#blockAt(address)
    return bytes.view.getUint32(startOf(address, size) + slotHead.frozen)
  }

  setFrozen(address: Address, frozen: number): void {
    const { bytes, size } = this.#blockAt(address)
    bytes.view.setUint32(startOf(address, size) + slotHead.frozen, frozen)
  }

  remove(address: Address): void {
    this.#acls.delete(address)
    this.count -= 1
    if (!this.hasName(address)) this.#unnamed -= 1
    const block = this.#blockAt(address)
    const { size, bytes } = block
    const slot = address & slotMask
    this.fieldBytes -= bytes.view.getUint16(startOf(address, size) + slotHead.length) - this.dataLengthAt(address)
    if (block.taken === block.slots) size.open.push(block)
    bytes.view.setUint32(slot * size.slotBytes, block.free)
    block.free = slot + 1
    block.taken -= 1
    if (block.taken > 0 || size.open.length === 1) return
    size.open.splice(size.open.indexOf(block), 1)
    this.#blocks[block.number] = undefined
    this.#gone.push(block.number)
  }

  #blockAt(address: Address): Block {
    return this.#blocks[address >>> slotBits] as Block
  }

  #sizeFor(length: number): Size {
    const steps = Math.ceil((slotHead.bytes + length) / slotStep)
    this.#sizes[steps] ??= { slotBytes: steps * slotStep, open: [], slots: slotsMin }
    return this.#sizes[steps]
  }

  #newBlock(size: Size): Block {
    const { slotBytes, slots } = size
    const number = this.#gone.pop() ?? this.#blocks.length
    const block: Block = { number, bytes: new Scratch(slots * slotBytes), size, slots, used: 0, free: 0, taken: 0 }
    this.#blocks[number] = block
    size.open.push(block)
    size.slots = Math.min(2 * slots, Math.floor(blockBytesMax / slotBytes))
    return block
  }
}

/** The byte offset of a slot within its block. */
function startOf(address: Address, { slotBytes }: Size): number {
  return (address & slotMask) * slotBytes
}

/** The byte offset of the name in the slot that starts at `at`. */
function startOfName(view: DataView, at: number): number {
  return at + slotHead.bytes + view.getUint16(at + slotHead.length)
}

function takeSlot(block: Block): number {
  block.taken += 1
  if (block.free === 0) {
    block.used += 1
    return block.used - 1
  }
  const slot = block.free - 1
  block.free = block.bytes.view.getUint32(slot * block.size.slotBytes)
  return slot
}

function isNarrow(name: string): boolean {
  if (name.length > plainNameMax) return false
  for (let index = 0; index < name.length; index += 1) if (name.charCodeAt(index) > 0xff) return false
  return true
}
