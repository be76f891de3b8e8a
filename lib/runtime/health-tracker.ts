/**
 * Tracks whether this member's replica matches the other replicas (core/zab/divergence.ts). The status survives
 * restarts of the consensus core.
 *
 * If the replicas diverge and no majority agrees on a state, the member rebuilds its state by replaying the stored log,
 * which repairs any in-memory corruption.
 *
 * Invariant: sessions receive no events from the start of the rebuild until the replica is healthy again. They are then
 * notified of every difference between the state that they last saw (`lastSeen`) and the new state.
 */
import type { ReplicatedState } from '../core/state/apply.ts'
import type { ReplicaHealth } from '../core/zab/message.ts'
import type { Timer } from '../ports/clock.ts'
import { SeenState } from './sessions/seen-state.ts'
import type { SessionFeed } from './sessions/session-feed.ts'
import type { MemberStore } from './store/member-store.ts'

interface HealthContext {
  readonly store: Pick<MemberStore, 'committer' | 'checkpoints'>
  readonly feed: Pick<SessionFeed, 'isHeld' | 'seen' | 'onInstalled'>
  /** Schedules rebuilding the state from the store. Returns undefined if the store does not support that. */
  scheduleReadBack(): Timer | undefined
}

export class HealthTracker {
  readonly #context: HealthContext
  #current: ReplicaHealth = 'sound'
  #lastSeen: SeenState | undefined
  #readBackTimer: Timer | undefined

  constructor(context: HealthContext) {
    this.#context = context
  }

  get current(): ReplicaHealth {
    return this.#current
  }

  /**
   * The replicated state as the sessions last saw it, saved before the member rebuilds a possibly diverged replica from
   * its store. Reset to undefined once the replicas agree again.
   */
  get lastSeen(): SeenState | undefined {
    return this.#lastSeen
  }

  onCoreStarted(health: ReplicaHealth): void {
    this.#current = health
    this.#context.feed.isHeld = this.#lastSeen !== undefined
  }

  /** Records the replica health that the core reports. Returns whether it changed. */
  update(health: ReplicaHealth, state: ReplicatedState): boolean {
    const { store } = this.#context
    const previous = this.#current
    if (health === previous) return false
    this.#current = health
    // Abandon any checkpoint of a suspect state, so that a restart cannot load it. Once a diverged state has been
    // replaced, checkpoint the new state immediately.
    if (health !== 'sound') store.committer.abandonCheckpoint()
    if (previous === 'diverged') store.checkpoints.demand()
    this.cancelReadBack()
    if (health === 'doubtful') this.#readBackTimer = this.#context.scheduleReadBack()
    else if (health === 'sound') this.#resolveDoubt(state)
    return true
  }

  /** `state` is undefined if the member has dropped it. The feed then has what the sessions have seen. */
  onOutage(state: ReplicatedState | undefined): void {
    if (this.#current !== 'sound')
      this.#lastSeen ??= state === undefined ? this.#context.feed.seen : new SeenState(state)
  }

  /**
   * Discards `lastSeen`, the saved state from before an unresolved divergence between replicas. Called when the member
   * is about to replace its whole state, either to repair a damaged store or to join a new ensemble.
   */
  discardDoubt(): void {
    this.#lastSeen = undefined
  }

  cancelReadBack(): void {
    this.#readBackTimer?.cancel()
  }

  #resolveDoubt(state: ReplicatedState): void {
    const { feed } = this.#context
    const lastSeen = this.#lastSeen
    this.#lastSeen = undefined
    feed.isHeld = false
    if (lastSeen !== undefined) feed.onInstalled(lastSeen, state)
  }
}
