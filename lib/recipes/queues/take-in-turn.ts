/** One call that takes from a queue or channel with the `take` operation (core/queues/takes.ts). */
import type { DecisionAnswer, RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import type { WriteWatch } from '../../api/session-calls.ts'
import { isImmediate } from '../../api/waiting/wait-options.ts'
import { hasLevel13 } from '../../core/features.ts'
import { unlessUnavailable } from '../common/failures.ts'
import { ownedBy } from '../common/holder-data.ts'
import { deleteOwn } from '../common/nodes.ts'
import { sharedLength } from '../common/parents.ts'
import { below } from '../common/paths.ts'
import { untilResumed } from '../common/quorum.ts'
import { Shared } from '../common/shared.ts'
import { unshareRecipePath } from '../common/shared-ancestors.ts'
import { watchUntil } from '../common/watch-until.ts'
import { trackCleanup } from '../locks/cleanups.ts'
import { deleteByPrefix } from '../locks/waiter-nodes.ts'
import type { SupplyOf } from './supply.ts'
import { type Consumer, type Turn, WaitingConsumers } from './waiting-consumers.ts'

export type { Turn }

/** The part of the operation that the recipe chooses. */
interface Sending {
  readonly id: string
  readonly passed?: readonly string[]
  /** Set if the operation must take nothing, and only join the wait queue. */
  readonly onlyJoins?: boolean
  readonly signal?: AbortSignal
  readonly watch?: WriteWatch
}

/** Sends the operation. Resolves with undefined if it has taken nothing. */
export type Send = (sending: Sending) => Promise<DecisionAnswer<'take'> | undefined>

/** What distinguishes queues and channels. */
export interface Source<T> {
  readonly root: string
  readonly isChannel: boolean
  readonly supplyOf: SupplyOf
  /** Calls `send` at most once. `turn` is undefined if the consumer is not in the wait queue. */
  take(session: RecipeSession, turn: Turn | undefined, send: Send): Promise<T | undefined>
  /** Whether a result should go to another consumer, because this caller has stopped waiting. */
  isUnwanted?(result: T): boolean
}

const sessions = new Shared<RecipeSession, WaitingConsumers>(({ isWorthKeeping }) => isWorthKeeping)

/**
 * Takes an item or a value, and waits for its turn if necessary. Resolves with undefined if the caller must use ordinary
 * reads and writes instead. `taker` is the consumer's context, which closes before `context`.
 */
export async function takeInTurn<T>(
  context: RecipeContext,
  taker: RecipeContext,
  source: Source<T>,
  signal: AbortSignal | undefined,
): Promise<T | undefined> {
  const { session } = taker
  if (session.state !== 'connected' || !hasLevel13(session.level) || isImmediate(signal)) return undefined
  const { root, isChannel, supplyOf } = source
  const make = (): WaitingConsumers => new WaitingConsumers(context, session, root, supplyOf)
  const { value: consumers, leave } = sessions.enter(session, `${isChannel} ${root}`, make)
  const call = new Call(context, session, source, consumers, signal)
  try {
    // An abort right after the call must still prevent the write.
    await Promise.resolve()
    const result = await watchUntil(taker, (current, wake) => call.proceed(current, wake), signal)
    return result === 'declined' ? (call.inherited as T | undefined) : result
  } catch (error) {
    if (call.inherited === undefined) throw error
    return call.inherited as T
  } finally {
    call.end()
    leave()
  }
}

class Call<T> implements Consumer {
  readonly #context: RecipeContext
  readonly #session: RecipeSession
  readonly #source: Source<T>
  readonly #consumers: WaitingConsumers
  readonly #line: string
  /** Whether the operation of the current turn is in flight. */
  #isSending = false
  #hasEnded = false
  readonly signal: AbortSignal | undefined
  place: Consumer['place']
  turn: Consumer['turn']
  isDeclined = false
  inherited: unknown
  wake = (): void => {}

  constructor(
    context: RecipeContext,
    session: RecipeSession,
    source: Source<T>,
    consumers: WaitingConsumers,
    signal: AbortSignal | undefined,
  ) {
    this.#context = context
    this.#session = session
    this.#source = source
    this.#consumers = consumers
    this.#line = below(source.root, 'line')
    this.signal = signal
  }

  /** Resolves with undefined if the call must wait until `wake` is called. */
  async proceed(session: RecipeSession, wake: () => void): Promise<T | 'declined' | undefined> {
    this.wake = wake
    if (session !== this.#session || this.isDeclined || this.inherited !== undefined) return 'declined'
    if (this.place !== undefined && this.turn === undefined) return undefined
    if (session.state === 'suspended') await untilResumed(this.#context, session, this.#line, this.signal)
    const isHeir = this.turn?.leaver !== undefined
    const result = await this.#source.take(session, this.turn, (sending) => this.#send(sending))
    const isUnwanted = result !== undefined && isHeir && this.#source.isUnwanted?.(result) === true
    if (result !== undefined && !(isUnwanted && this.#consumers.passResult(result))) return result
    if (this.place === undefined || this.isDeclined) wake()
    return undefined
  }

  async #send({ id, passed = [], onlyJoins, signal, watch }: Sending): Promise<DecisionAnswer<'take'> | undefined> {
    const [context, session, line] = [this.#context, this.#session, this.#line]
    const { root, isChannel } = this.#source
    const { place, turn } = this
    const request = {
      of: 'take',
      isChannel,
      id,
      data: place === undefined ? ownedBy(context, this.signal && { hasLimit: true }) : undefined,
      containersAfter: sharedLength(context, line),
      hasMovedDue: turn?.hasMovedDue === true,
      passed,
      reserved: onlyJoins === true ? 2 ** 31 : turn?.reserved,
      waiter: place?.name,
      leaver: turn?.leaver,
    } as const
    // It never rejects.
    if (place === undefined) void unshareRecipePath(context, session, line)
    const began = context.clock.now()
    let answer: DecisionAnswer<'take'> | undefined
    this.#isSending = true
    try {
      answer = await unlessUnavailable(session.decide(root, request, session.acl, { signal }, watch))
      // An operation with a leaver also declines if that node is gone.
      this.isDeclined ||= answer === undefined || (answer.outcome === 'declined' && turn?.leaver === undefined)
    } catch (error) {
      if (place === undefined) trackCleanup(session, deleteByPrefix(context, session, line, id), line)
      throw error
    } finally {
      this.#isSending = false
      this.#settle(answer, turn, context.clock.now() - began)
    }
    return answer?.outcome === 'taken' ? answer : undefined
  }

  /** Updates the consumer's place after its operation. */
  #settle(answer: DecisionAnswer<'take'> | undefined, turn: Turn | undefined, writeMs: number): void {
    const outcome = answer?.outcome ?? 'declined'
    if (outcome === 'declined') this.#delete(turn?.leaver)
    if (outcome === 'taken' || outcome === 'lost') this.#consumers.remove(this)
    this.turn = undefined
    if (answer?.outcome === 'joined') {
      if (this.#hasEnded) this.#delete(answer.name)
      else this.#consumers.add(this, answer.name as string, answer, writeMs)
    } else if (this.place !== undefined && turn !== undefined) this.#consumers.noteMissed(this, turn)
  }

  end(): void {
    this.#hasEnded = true
    if (!this.#isSending) this.#delete(this.turn?.leaver)
    if (this.place === undefined) return
    const hasGivenUp = this.signal?.aborted === true
    if (!(hasGivenUp && this.#consumers.passTurn(this))) this.#delete(this.place.name)
    this.#consumers.remove(this)
  }

  #delete(name: string | undefined): void {
    if (name === undefined) return
    trackCleanup(this.#session, deleteOwn(this.#context, this.#session, below(this.#line, name)), this.#line)
  }
}
