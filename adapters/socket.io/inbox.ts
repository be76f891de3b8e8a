/** Turns the batches of all servers back into messages: discards duplicate batches and reassembles large messages. */
import type { Batch } from './batches.ts'

/**
 * The maximum number of sending servers tracked for deduplication. A server gets a new id each time it restarts, so the
 * number would otherwise grow without bound.
 */
const sendersMax = 10_000

interface Sender {
  batchNumber: number
  /** The received fragments of an incomplete message. */
  parts: Buffer[]
}

export class Inbox {
  /** The senders by server id, least recently active first. */
  readonly #senders = new Map<string, Sender>()

  /**
   * Adds a batch and returns the messages that are now complete, in sequence order. An array element is undefined if
   * earlier fragments of that message were missed. Returns undefined instead of an array if the batch is a duplicate.
   */
  accept({ sender: id, number, continuesAt, fragments }: Batch): (Buffer | undefined)[] | undefined {
    const sender = this.#senders.get(id) ?? { batchNumber: 0, parts: [] }
    if (number <= sender.batchNumber) return undefined
    // An incomplete message cannot be completed if its sender has dropped it, or if a batch was missed.
    if (continuesAt === 0 || number > sender.batchNumber + 1) sender.parts = []
    sender.batchNumber = number
    this.#senders.delete(id)
    this.#senders.set(id, sender)
    if (this.#senders.size > sendersMax) this.#senders.delete(this.#senders.keys().next().value as string)

    const messages: (Buffer | undefined)[] = []
    for (const [index, { messageLength, bytes }] of fragments.entries()) {
      sender.parts.push(bytes)
      if ((index === 0 ? continuesAt : 0) + bytes.length < messageLength) break
      // This is a copy, so a message in the history does not keep its whole batch in memory.
      const message = Buffer.concat(sender.parts)
      sender.parts = []
      messages.push(message.length === messageLength ? message : undefined)
    }
    return messages
  }
}
