/**
 * Splits a large reply or stream batch into fragments, so that session renewals can travel between them. Fragments are
 * numbered, acknowledged and retransmitted like other items.
 */
import type { SessionItem } from '../../ports/session-link.ts'
import { sessionItem } from './member-messages.ts'
import type { Fragment } from './protocol.ts'
import { concatenate, valueFromBytes, valueToBytes } from './value-bytes.ts'
import { frameWeightMax } from './weight.ts'

/** Two fragments fit into a frame. */
const fragmentBytes = frameWeightMax / 2 - 256

export function fragmentsOf(item: SessionItem): Fragment[] {
  const bytes = valueToBytes(item)
  const isReply = item.kind === 'reply'
  const fragments: Fragment[] = []
  for (let start = 0; start < bytes.length; start += fragmentBytes) {
    const end = start + fragmentBytes
    // A view would keep the whole reply in memory until its last fragment is acknowledged.
    fragments.push({ kind: 'fragment', bytes: bytes.slice(start, end), isReply, isLast: end >= bytes.length })
  }
  return fragments
}

export class Reassembly {
  readonly #parts: Uint8Array[] = []

  /** Returns the item after its last fragment. Throws if the item is malformed. */
  add({ bytes, isLast }: Fragment): SessionItem | undefined {
    this.#parts.push(bytes)
    if (!isLast) return undefined
    const item = valueFromBytes(concatenate(this.#parts.splice(0)))
    if (!sessionItem.accepts(item)) throw new TypeError('the fragments form no valid item')
    return item as SessionItem
  }
}
