/**
 * Publishes a server's messages in order and in batches.
 *
 * One batch is in flight at a time, and it is retried until it commits. Receivers discard duplicates by the batch
 * number. When the buffer is full, the oldest messages are dropped and the next batch reports the loss. Replies are
 * counted separately, so that they never cause a loss.
 */

import type { RecipeContext } from '../../lib/api/recipe-context.ts'
import { dataBytesMax } from '../../lib/api/znodes.ts'
import { IdQueue } from '../../lib/base/id-queue.ts'
import type { Timer } from '../../lib/ports/clock.ts'
import { DeduplicatedWarning } from '../../lib/recipes/common/deduplicated-warning.ts'
import { isTransient } from '../../lib/recipes/common/failures.ts'
import { hasEnded } from '../../lib/recipes/common/lifetime.ts'
import { backOff } from '../../lib/recipes/common/waiting.ts'
import { emitWarning } from '../../lib/system/warnings.ts'
import { encodeBatch, type Fragment, fragmentSize } from './batches.ts'

const batchBytesMax = dataBytesMax / 2
/** The approximate memory overhead of a buffered message, which counts towards the buffer limits. */
export const bytesPerMessage = 200

interface OutboxSettings {
  readonly serverId: string
  readonly batchMs: number
  readonly bufferBytes: number
  readonly publish: (batch: Buffer) => Promise<unknown>
  readonly onDropped: (sequence: number) => void
}

export class Outbox {
  /** The part of the queued bytes that belongs to replies. */
  replyBytes = 0
  readonly #context: RecipeContext
  readonly #settings: OutboxSettings
  readonly #queue = new IdQueue<{ readonly bytes: Buffer; readonly isReply: boolean }>()
  readonly #warning = new DeduplicatedWarning(
    'COORD_WARN_SOCKET_IO',
    'The Socket.IO adapter cannot publish to the other servers; retrying',
  )
  #queuedBytes = 0
  #lastSequence = 0
  /**
   * The byte offset at which the next batch resumes the oldest queued message. Nonzero if that message is split across
   * batches.
   */
  #continuesAt = 0
  #batchNumber = 0
  #hasDropped = false
  /** Queued messages up to this sequence number do not wait for the batch interval. */
  #urgentThrough = 0
  #lastSentAt = Number.NEGATIVE_INFINITY
  #isSending = false
  #isClosed = false
  #timer: Timer | undefined
  /** The pending `flush` calls, with the sequence numbers that they wait for. */
  readonly #flushes = new IdQueue<{ readonly through: number; readonly resolve: () => void }>()

  constructor(context: RecipeContext, settings: OutboxSettings) {
    this.#context = context
    this.#settings = settings
  }

  get hasUnpublished(): boolean {
    return this.#isSending || this.#queue.length > 0
  }

  /** Queues a message and returns its sequence number. */
  add(bytes: Buffer, isUrgent: boolean, isReply: boolean): number {
    this.#queuedBytes += bytes.length + bytesPerMessage
    if (isReply) this.replyBytes += bytes.length + bytesPerMessage
    // Drop the oldest messages until the buffer is within its limit. Always keep the new message, so that there is a
    // next batch in which to notify the other servers of the loss.
    while (!isReply && this.#queuedBytes - this.replyBytes > this.#settings.bufferBytes && this.#queue.length > 0) {
      if (!this.#hasDropped)
        emitWarning(
          'COORD_WARN_SOCKET_IO',
          `The Socket.IO adapter is dropping messages for the other servers, because its unpublished messages exceed bufferBytes (${this.#settings.bufferBytes}). Check that the ensemble has a quorum.`,
        )
      this.#settings.onDropped(this.#firstSequence)
      this.#removeOldest()
      this.#hasDropped = true
    }
    this.#queue.push({ bytes, isReply })
    this.#lastSequence += 1
    if (isUrgent) this.#urgentThrough = this.#lastSequence
    this.#schedule()
    return this.#lastSequence
  }

  /** Publishes the queued messages without waiting for the batch interval. Resolves once those messages have committed. */
  flush(): Promise<void> {
    return new Promise((resolve) => {
      this.#urgentThrough = this.#lastSequence
      this.#flushes.push({ through: this.#lastSequence, resolve })
      this.#schedule()
    })
  }

  /** Stops publishing, and discards the queued messages. */
  close(): void {
    this.#isClosed = true
    this.#isSending = false
    this.#timer?.cancel()
    while (this.#queue.length > 0) this.#removeOldest()
    this.#schedule()
  }

  get #firstSequence(): number {
    return this.#lastSequence - this.#queue.length + 1
  }

  #removeOldest(): void {
    const oldest = this.#queue.shift()
    const size = (oldest?.bytes.length ?? 0) + bytesPerMessage
    this.#queuedBytes -= size
    if (oldest?.isReply === true) this.replyBytes -= size
    this.#continuesAt = 0
  }

  /**
   * Schedules the next batch. If a message is urgent, the batch is full or the batch interval has already elapsed, the
   * batch is sent as soon as the pending microtasks have run.
   */
  #schedule(): void {
    if (this.#isSending) return
    while ((this.#flushes.first?.through ?? Number.POSITIVE_INFINITY) < this.#firstSequence)
      this.#flushes.shift()?.resolve()
    if (this.#queue.length === 0) return
    const { clock } = this.#context
    const isUrgent = this.#urgentThrough >= this.#firstSequence || this.#queuedBytes >= batchBytesMax
    if (!isUrgent && this.#timer !== undefined) return
    const waitMs = isUrgent ? 0 : this.#lastSentAt + this.#settings.batchMs - clock.now()
    if (waitMs > 0) {
      this.#timer = clock.setTimer(waitMs, () => void this.#send())
      return
    }
    this.#timer?.cancel()
    this.#isSending = true
    clock.afterMicrotasks(() => void this.#send())
  }

  async #send(): Promise<void> {
    const context = this.#context
    this.#isSending = true
    this.#timer = undefined
    this.#lastSentAt = context.clock.now()
    const batch = this.#takeBatch()
    for (let failures = 1; !this.#isClosed; failures += 1) {
      try {
        await this.#settings.publish(batch)
        this.#warning.reset()
        break
      } catch (error) {
        if (this.#isClosed || hasEnded(context)) return
        if (!isTransient(error)) this.#warning.warn(error)
        await backOff(context, failures)
      }
    }
    this.#isSending = false
    this.#schedule()
  }

  #takeBatch(): Buffer {
    this.#batchNumber += 1
    const fragments: Fragment[] = []
    const batch = {
      followsLoss: this.#hasDropped,
      sender: this.#settings.serverId,
      number: this.#batchNumber,
      firstSequence: this.#firstSequence,
      continuesAt: this.#continuesAt,
      fragments,
    }
    this.#hasDropped = false
    for (let space = batchBytesMax; space > 0 && this.#queue.length > 0; ) {
      const message = this.#queue.first?.bytes as Buffer
      const fragment = {
        messageLength: message.length,
        bytes: message.subarray(this.#continuesAt, this.#continuesAt + space),
      }
      fragments.push(fragment)
      space -= fragmentSize(fragment)
      this.#continuesAt += fragment.bytes.length
      if (this.#continuesAt === message.length) this.#removeOldest()
    }
    return encodeBatch(batch)
  }
}
