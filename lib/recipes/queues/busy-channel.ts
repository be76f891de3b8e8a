/**
 * The consumers of a channel that has just served their client quickly. The next value usually follows at once, and a
 * place in the wait queue would cost more than the hand-over. These consumers therefore share one watch on the offers,
 * and take their values with one `handOver` operation (core/queues/hand-overs.ts), in the order of their calls.
 *
 * Invariant: a consumer never passes the wait queue. It joins that queue once it finds other waiters there, or once its
 * client has received no value for `busyMs`, so no consumer starves.
 */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { handOversMax } from '../../core/queues/protocol.ts'
import type { Timer } from '../../ports/clock.ts'
import { whenAborted } from '../../system/aborts.ts'
import { unlessUnavailable } from '../common/failures.ts'
import { usesLevel12 } from '../common/inheritance.ts'
import { childCount, listChildren } from '../common/parents.ts'
import { below } from '../common/paths.ts'
import { Shared } from '../common/shared.ts'
import { stopWatching } from '../common/watch-until.ts'

/** A value that a consumer has taken, with the name of its offer. */
export interface Offer {
  readonly name: string
  readonly data?: Uint8Array | undefined
}

interface Consumer {
  readonly resolve: (offer: Offer | undefined) => void
  readonly reject: (error: unknown) => void
  readonly signal: AbortSignal | undefined
  /** Whether an operation in flight may take a value for this consumer, which must then wait for the answer. */
  isSent: boolean
}

const isAborted = ({ signal }: Consumer): boolean => signal?.aborted === true

/** How long a channel counts as busy after a hand-over. */
const busyMs = 100
/** The most races in a row that a client loses before its consumers join the wait queue. */
const lostRacesMax = 3

const channels = new Shared<RecipeContext, BusyChannel>()
const runningCalls = new Shared<RecipeContext, { count: number }>()

export class BusyChannel {
  readonly #context: RecipeContext
  readonly #session: RecipeSession
  readonly #root: string
  readonly #consumers = new Set<Consumer>()
  /** What the client knows of the offers. They are `absent` only while they are watched. */
  #offers: 'unknown' | 'absent' | 'present' = 'unknown'
  /** Whether consumers may join. A closed channel stays registered until its timer fires, which delays the next try. */
  #isOpen = true
  #isServing = false
  #lostRaces = 0
  #busyUntil = 0
  #timer: Timer
  readonly #end: () => void

  /** Runs a `take` call. If it receives its value quickly, the channel becomes busy. */
  static async track<T>(context: RecipeContext, root: string, take: () => Promise<T>): Promise<T> {
    const { value: calls, leave } = runningCalls.enter(context, root, () => ({ count: 0 }))
    const began = context.clock.now()
    calls.count += 1
    try {
      const value = await take()
      const [channel, now] = [channels.find(context, root), context.clock.now()]
      if (channel !== undefined) channel.#noteServed(now)
      else if (now - began < busyMs && context.state === 'connected' && usesLevel12(context.session))
        new BusyChannel(context, root).#noteServed(now)
      return value
    } finally {
      calls.count -= 1
      leave()
      const channel = BusyChannel.find(context, root)
      if (channel !== undefined) channel.#wake()
    }
  }

  static find(context: RecipeContext, root: string): BusyChannel | undefined {
    const channel = channels.find(context, root)
    return channel === undefined || !channel.#isOpen ? undefined : channel
  }

  private constructor(context: RecipeContext, root: string) {
    this.#context = context
    this.#session = context.session
    this.#root = root
    const { leave } = channels.enter(context, root, () => this)
    const unsubscribe = context.onState(() => this.#end())
    this.#end = () => {
      unsubscribe()
      this.#timer.cancel()
      leave()
      this.#close()
    }
    this.#timer = context.clock.setTimer(busyMs, this.#endIfIdle)
  }

  /** Resolves with undefined if the consumer must join the wait queue, or if `signal` aborts and it has no value. */
  take(signal: AbortSignal | undefined): Promise<Offer | undefined> {
    let release = (): void => {}
    const taken = new Promise<Offer | undefined>((resolve, reject) => {
      const consumer: Consumer = { resolve, reject, isSent: false, signal }
      this.#consumers.add(consumer)
      release = whenAborted(signal, () => consumer.isSent || this.#settle(consumer, undefined))
    })
    this.#wake()
    return signal === undefined ? taken : taken.finally(release)
  }

  readonly #onChange = (): void => {
    this.#offers = 'present'
    this.#wake()
  }

  /**
   * Whether there is a request to send. The client's earlier calls, which list the offers or are in the wait queue, must
   * finish first. New calls wait here instead of joining them, or the wait queue would never drain.
   */
  get #hasWork(): boolean {
    if (!this.#isOpen || this.#offers === 'absent') return false
    return runningCalls.find(this.#context, this.#root)?.count === this.#consumers.size
  }

  #wake(): void {
    // The loop never rejects.
    if (!this.#isServing && this.#hasWork) void this.#serve()
  }

  async #serve(): Promise<void> {
    this.#isServing = true
    // Concurrent calls share the operation.
    await Promise.resolve()
    while (this.#hasWork) {
      const first = this.#offers === 'present' ? this.#handOver() : this.#isLineEmpty()
      if ((await Promise.all([first, this.#watch()])).includes(false)) this.#isOpen = false
    }
    this.#isServing = false
    if (!this.#isOpen) this.#close()
  }

  /** Like `#watch` and `#handOver`, resolves with false if the consumers must join the wait queue. */
  #isLineEmpty(): Promise<boolean> {
    return childCount(this.#session, below(this.#root, 'line')).then(
      (count) => count === 0,
      () => false,
    )
  }

  async #watch(): Promise<boolean> {
    try {
      const names = await listChildren(this.#session, below(this.#root, 'offers'), { watch: this.#onChange, limit: 1 })
      this.#offers = names.length > 0 ? 'present' : 'absent'
      return true
    } catch {
      // The wait queue meets the error again, and retries or reports it.
      return false
    }
  }

  async #handOver(): Promise<boolean> {
    const [session, root] = [this.#session, this.#root]
    const batch: Consumer[] = []
    for (const consumer of this.#consumers) {
      consumer.isSent = true
      if (batch.push(consumer) === handOversMax) break
    }
    try {
      const answer = await unlessUnavailable(session.decide(root, { of: 'handOver', count: batch.length }, session.acl))
      const { isDeclined = true, offers = [] } = answer ?? {}
      // The caller of an aborted consumer may no longer be waiting, so the others get the values first.
      batch.sort((left, right) => Number(isAborted(left)) - Number(isAborted(right)))
      for (const [index, consumer] of batch.entries()) {
        consumer.isSent = false
        const offer = offers[index]
        // The answer's bytes may belong to the replica.
        if (offer !== undefined) this.#settle(consumer, { ...offer, data: offer.data && new Uint8Array(offer.data) })
        else if (isAborted(consumer)) this.#settle(consumer, undefined)
      }
      if (offers.length === 0) return !isDeclined && ++this.#lostRaces < lostRacesMax
      this.#lostRaces = 0
      return true
    } catch (error) {
      for (const consumer of batch) if (this.#consumers.delete(consumer)) consumer.reject(error)
      return false
    }
  }

  #noteServed(now: number): void {
    if (this.#isOpen) this.#busyUntil = now + busyMs
  }

  readonly #endIfIdle = (): void => {
    const { clock } = this.#context
    const leftMs = this.#busyUntil - clock.now()
    if (leftMs > 0) this.#timer = clock.setTimer(Math.ceil(leftMs), this.#endIfIdle)
    else this.#end()
  }

  #settle(consumer: Consumer, offer: Offer | undefined): void {
    this.#consumers.delete(consumer)
    consumer.resolve(offer)
  }

  /** Sends the consumers to the wait queue, in their order, once no request is in flight. */
  #close(): void {
    this.#isOpen = false
    if (this.#isServing) return
    for (const consumer of this.#consumers) this.#settle(consumer, undefined)
    // The removal never rejects.
    void stopWatching({ session: this.#session, clock: this.#context.clock }, this.#onChange)
  }
}
