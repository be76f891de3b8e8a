/**
 * The consumers of one session that wait on a queue or channel, with the `take` operation (core/queues/takes.ts).
 *
 * Each consumer has a node in the wait queue, but only the session reads and watches. It gives a consumer its *turn* once
 * more is free than earlier waiters need, and the consumer then sends the operation. The first session in the wait queue
 * reads the supply after every change. The others watch their predecessor, and read the supply at most once per
 * `neglectedMs`, which is enough to share a burst and to pass a stalled process.
 *
 * Invariant: a waiter's node is deleted by the operation that serves it, or else in the background.
 */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { crowdMin } from '../../core/queues/protocol.ts'
import type { Timer } from '../../ports/clock.ts'
import { isOutage } from '../common/failures.ts'
import { isAlive } from '../common/lifetime.ts'
import { below } from '../common/paths.ts'
import { longQueueMin } from '../locks/wait-queue-order.ts'
import { OtherWaiters, type Place } from './other-waiters.ts'
import { type Available, type Supply, type SupplyOf, Watcher } from './supply.ts'

/** How long the first waiter may leave an item free. A passed waiter stays first, so a distant one must have time. */
const neglectedMs = 700
/** The wait after a read that an outage has failed. */
const retryMs = 200

/** The permission to send a `take` operation. */
export interface Turn {
  /** The number of earlier waiters, for which enough must remain. */
  readonly reserved?: number | undefined
  readonly hasMovedDue: boolean
  /** The name of the session's waiter that has given up, and whose node the operation deletes. */
  readonly leaver?: string | undefined
}

/** One call of `take`. */
export interface Consumer {
  readonly signal: AbortSignal | undefined
  place?: Place | undefined
  /** Set from the consumer's turn until the answer to its operation. */
  turn?: Turn | undefined
  /** Set if the consumer must go on with ordinary reads and writes. */
  isDeclined?: boolean
  /** A result that an aborted consumer has passed on. */
  inherited?: unknown
  wake: () => void
}

export class WaitingConsumers {
  readonly #context: RecipeContext
  readonly #session: RecipeSession
  readonly #line: string
  readonly #supply: Supply
  readonly #others: OtherWaiters
  readonly #watcher: Watcher
  /** The consumers that have a place, in the order of the wait queue. */
  readonly #waiting = new Set<Consumer>()
  #isReading = false
  #isOutdated = false
  #available: Available | undefined
  /** The first free item of the read that gave the first consumer a turn in vain. */
  #missed: string | undefined
  /** Whether the last read has found a crowded wait queue, and an item that none of its waiters had taken. */
  #isStuck = false
  /** The first waiter of the wait queue, and since when it has left an item free. */
  #suspect: { readonly name: string; readonly since: number } | undefined
  #waitingSince = 0
  #patienceMs = neglectedMs
  #quietUntil = 0
  #timer: { readonly at: number; readonly timer: Timer } | undefined
  #predecessor: string | undefined

  constructor(context: RecipeContext, session: RecipeSession, root: string, supplyOf: SupplyOf) {
    this.#context = context
    this.#session = session
    this.#line = below(root, 'line')
    this.#supply = supplyOf(session, (isArrival) => this.#onSupply(isArrival))
    this.#others = new OtherWaiters(session, this.#line)
    this.#watcher = new Watcher(context, ({ path }) => {
      if (path !== this.#predecessor) return
      this.#predecessor = undefined
      this.#read()
    })
  }

  get isWorthKeeping(): boolean {
    return this.#suspect !== undefined || this.#supply.isWatching
  }

  get #first(): Consumer | undefined {
    return this.#waiting.values().next().value
  }

  /** Adds a consumer whose operation has joined the wait queue, and has taken `writeMs`. */
  add(consumer: Consumer, name: string, { free, waiters }: { free: number; waiters: number }, writeMs: number): void {
    consumer.place = this.#others.placeOf(name, Math.max(0, waiters - this.#waiting.size), waiters + 1)
    if (this.#waiting.size === 0) this.#waitingSince = this.#context.clock.now()
    this.#waiting.add(consumer)
    // On a slow ensemble, a healthy waiter needs longer.
    this.#patienceMs = Math.max(neglectedMs, Math.min(200 + 10 * writeMs, 3000))
    if (free > waiters) this.#give(consumer, { reserved: consumer.place.ahead, hasMovedDue: false })
    else if (this.#waiting.size === 1) this.#read()
  }

  /** Records that a consumer's turn has yielded nothing. */
  noteMissed(consumer: Consumer, { reserved, hasMovedDue }: Turn): void {
    if (consumer === this.#first && reserved === 0 && hasMovedDue) this.#missed = this.#available?.first
    this.#read()
  }

  /** Removes a consumer, and leaves its node to the caller. */
  remove(consumer: Consumer): void {
    const matters = consumer === this.#first || consumer.turn !== undefined
    if (!this.#waiting.delete(consumer)) return
    consumer.place = undefined
    this.#missed = undefined
    if (this.#waiting.size === 0) this.#rest()
    else if (matters) this.#read()
  }

  /**
   * In a surge, lets a later consumer delete the node of one that gives up, and so use the turn that the node may have got
   * meanwhile. Returns whether it does. A consumer without a limit needs no help, because it stays until it is first.
   */
  passTurn(leaver: Consumer): boolean {
    const heir = this.#isStuck ? this.#nextIdle(leaver) : undefined
    if (heir?.signal === undefined) return false
    this.#isStuck = false
    this.#give(heir, { hasMovedDue: false, leaver: leaver.place?.name })
    return true
  }

  /** Gives a result to the first consumer that still waits, and returns whether there is any. */
  passResult(result: unknown): boolean {
    const heir = this.#nextIdle()
    if (heir === undefined) return false
    heir.inherited = result
    this.#give(heir, { hasMovedDue: false })
    return true
  }

  #nextIdle(after?: Consumer): Consumer | undefined {
    let [count, isBehind] = [0, after === undefined]
    for (const consumer of this.#waiting) {
      if (isBehind && consumer.turn === undefined && consumer.signal?.aborted !== true) return consumer
      isBehind ||= consumer === after
      if (++count === longQueueMin) break
    }
    return undefined
  }

  #give(consumer: Consumer, turn: Turn): void {
    consumer.turn ??= turn
    consumer.wake()
  }

  #onSupply(isArrival: boolean): void {
    const first = this.#first
    // A consumer's own operation causes events too, and a turn in vain leads to a read anyway.
    if (first === undefined || (first.turn !== undefined && this.#waiting.size === 1)) return
    const wasEmpty = this.#available?.isEmpty === true && !this.#isReading
    this.#available = undefined
    if (this.#others.countBefore(first.place as Place) > 0) {
      const now = this.#context.clock.now()
      if (now < this.#quietUntil) return this.#readAt(this.#quietUntil)
      this.#quietUntil = now + neglectedMs
    } else if (isArrival && wasEmpty) {
      this.#give(first, { reserved: 0, hasMovedDue: false })
      if (this.#waiting.size === 1) return
    }
    this.#read()
  }

  #readAt(at: number): void {
    if (this.#timer !== undefined && this.#timer.at <= at) return
    this.#timer?.timer.cancel()
    const { clock } = this.#context
    const timer = clock.setTimer(Math.max(0, at - clock.now()), () => {
      this.#timer = undefined
      this.#read()
    })
    this.#timer = { at, timer }
  }

  #read(): void {
    this.#isOutdated = true
    // It never rejects.
    if (!this.#isReading) void this.#readWhileOutdated()
  }

  async #readWhileOutdated(): Promise<void> {
    this.#isReading = true
    // The answers of one frame share a read.
    await Promise.resolve()
    while (this.#isOutdated && this.#waiting.size > 0 && isAlive(this.#session)) {
      this.#isOutdated = false
      try {
        await this.#giveTurns((this.#first as Consumer).place as Place)
      } catch (error) {
        if (isOutage(error)) this.#readAt(this.#context.clock.now() + retryMs)
        else for (const consumer of this.#waiting) this.#decline(consumer)
      }
    }
    this.#isReading = false
    if (this.#waiting.size === 0) this.#rest()
  }

  #decline(consumer: Consumer): void {
    consumer.isDeclined = true
    consumer.wake()
  }

  async #giveTurns(place: Place): Promise<void> {
    const others = this.#others
    const ahead = others.countBefore(place)
    const [available] = await Promise.all([
      ahead < longQueueMin ? this.#supply.read() : undefined,
      ahead > 0 ? this.#updateOthers(place, ahead) : undefined,
    ])
    const free = available?.free ?? 0
    if (ahead === 0 && free > 1 && this.#waiting.size > 1 && others.mayExist)
      await this.#updateOthers(place, Math.min(free, longQueueMin))
    this.#available = available
    const first = this.#first
    // Only the first consumer's predecessors are up to date.
    if (first === undefined || (first.place !== place && others.mayExist)) {
      this.#isOutdated = true
      this.#isStuck = free > 0 && others.length >= crowdMin
      return
    }
    const before = others.countBefore(first.place as Place)
    if (available === undefined && before < longQueueMin) this.#isOutdated = true
    // The operation counts the children of a folder, so another program's node can hide an item from it.
    if (this.#missed !== undefined && this.#missed === available?.first) this.#decline(first)
    this.#missed = undefined
    const passes = this.#isNeglected(free, before)
    let index = 0
    for (const consumer of this.#waiting) {
      const reserved = passes ? 0 : others.countBefore(consumer.place as Place)
      if (reserved + index++ >= free) break
      this.#give(consumer, { reserved, hasMovedDue: true })
    }
    this.#isStuck = free > 0 && others.length >= crowdMin
    if (available?.nextMs !== undefined)
      this.#readAt(this.#context.clock.now() + available.nextMs + (before > 0 ? neglectedMs : 0))
    if (before > 0 && first.turn === undefined) await this.#watchPredecessor(first.place as Place)
  }

  async #updateOthers(first: Place, count: number): Promise<void> {
    if (await this.#others.prune(first, count)) return
    const consumers = [...this.#waiting]
    const lost = await this.#others.list(consumers.map(({ place }) => place as Place))
    for (const consumer of consumers) {
      if (consumer.turn !== undefined || !lost.has(consumer.place as Place)) continue
      this.remove(consumer)
      consumer.wake()
    }
  }

  /** Whether the earlier waiters have stalled or crashed, because the first of them has long left an item free. */
  #isNeglected(free: number, before: number): boolean {
    if (free === 0 || before === 0) this.#suspect = undefined
    if (free === 0 || before === 0) return false
    const [name, now] = [this.#others.firstName, this.#context.clock.now()]
    if (this.#suspect?.name !== name) this.#suspect = { name, since: Math.max(now, this.#waitingSince + neglectedMs) }
    const dueAt = this.#suspect.since + this.#patienceMs
    if (now < dueAt) this.#readAt(dueAt)
    return now >= dueAt
  }

  async #watchPredecessor(place: Place): Promise<void> {
    const name = this.#others.predecessorOf(place)
    const path = below(this.#line, name)
    if (path === this.#predecessor) return
    const stat = await this.#session.exists(path, { watch: this.#watcher.listener })
    if (stat !== undefined) {
      this.#predecessor = path
      return
    }
    // The watch on a missing node would never fire.
    this.#session.removeWatches(path, 'any', this.#watcher.listener).catch(() => {})
    this.#others.forget(name)
    this.#isOutdated = true
  }

  /** Removes the timer and the watches. A read in flight calls it again when it ends. */
  #rest(): void {
    this.#timer?.timer.cancel()
    this.#timer = undefined
    this.#predecessor = undefined
    this.#available = undefined
    this.#isStuck = false
    this.#quietUntil = 0
    if (this.#isReading) return
    this.#watcher.stop()
    this.#supply.rest()
  }
}
