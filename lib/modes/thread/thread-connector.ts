/**
 * The session factory for a member that runs in a worker thread. Its sessions work like remote sessions, except that
 * the session lease and the existence of lock nodes are read from shared memory. This keeps a lock's `held` property
 * correct during long synchronous work, when no message can be delivered.
 *
 * Each session and each lock has its own shared memory, which is never reused and is freed by the garbage collector.
 */
import type { NodeGuard, SessionItem, SessionLink, SessionOpening } from '../../ports/session-link.ts'
import { RemoteConnector, type RemoteConnectorOptions } from '../../remote/client/connector.ts'
import { RemoteLink } from '../../remote/client/remote-link.ts'
import type { Channel, ChannelHandlers } from '../../remote/protocol/channel.ts'
import type { Hello } from '../../remote/protocol/protocol.ts'
import { toMs } from './main-clock.ts'
import { type Guard, guardBarrier, isSessionNote } from './session-notes.ts'
import { SharedGuard } from './shared-guard.ts'

const newMemory = (): BigInt64Array => new BigInt64Array(new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT))

export class ThreadConnector extends RemoteConnector {
  /** The reason why the thread exited, or `undefined` while it is running. */
  #end: string | undefined

  constructor({ clock, entropy, dial }: Pick<RemoteConnectorOptions, 'clock' | 'entropy' | 'dial'>) {
    const unlessEnded: typeof dial = async (...args) => {
      if (this.#end !== undefined) throw new Error(this.#end)
      return new ThreadChannel(await dial(...args))
    }
    super({ clock, entropy, dial: unlessEnded, isOnlyMember: true }, ThreadLink)
  }

  override open(opening: SessionOpening, deliver: (item: SessionItem) => void): SessionLink {
    return super.open(opening, (item) => {
      const isOver = item.kind === 'state' && (item.state === 'lost' || item.state === 'closed')
      deliver(isOver && this.#end !== undefined ? { ...item, reason: this.#end, loss: threadEnded } : item)
    })
  }

  /** Ends all sessions, because the thread has ended. */
  close(reason: string): void {
    this.#end = reason
    for (const link of [...this.links]) link.abandon()
  }
}

const threadEnded = { cause: 'stopped', by: 'host', durationMs: undefined } as const

/**
 * Wraps a channel to the member's thread. It consumes the `guardBarrier` echoes, which confirm that the thread is
 * tracking a znode, and forwards all client protocol messages.
 */
class ThreadChannel implements Channel {
  onBarrier: () => void = () => {}
  readonly #channel: Channel

  constructor(channel: Channel) {
    this.#channel = channel
  }

  get bufferedBytes(): number | undefined {
    return this.#channel.bufferedBytes
  }

  open(handlers: ChannelHandlers): void {
    this.#channel.open({
      ...handlers,
      message: (message) => (isSessionNote(message) ? this.onBarrier() : handlers.message(message)),
    })
  }

  send(message: unknown): void {
    this.#channel.send(message)
  }

  close(reason?: string): void {
    this.#channel.close(reason)
  }
}

class ThreadLink extends RemoteLink {
  #sharedLease = newMemory()
  readonly #guards = new Set<Guard>()
  /**
   * The shared-memory flags of the znodes that the member's thread has not started tracking yet. Each flag maps to the
   * resolver of the promise that waits for tracking to start.
   */
  readonly #awaited = new Map<SharedGuard, () => void>()
  #channel: Channel | undefined

  /**
   * Sends the shared memory for the session lease and for all tracked znodes to the member's thread, and returns the
   * `hello` message. The shared memory must be resent on every new channel.
   */
  protected override greeting(channel: ThreadChannel): Hello {
    channel.onBarrier = () => this.#onBarrier()
    this.#channel = channel
    // Allocate new shared memory for the session lease. An earlier connection attempt may have opened a session whose
    // reply never arrived, and the member's thread could still write that session's lease to the old memory.
    if (this.isOpening) this.#sharedLease = newMemory()
    channel.send({ kind: 'lease', memory: this.#sharedLease.buffer })
    for (const guard of this.#guards) channel.send(guard)
    if (this.#awaited.size > 0) channel.send(guardBarrier)
    return super.greeting(channel)
  }

  /**
   * The end of the session lease, read from shared memory. The shared value is ignored once the session has ended in
   * this thread.
   */
  override get confirmedUntil(): number {
    const until = Atomics.load(this.#sharedLease, 0)
    const hasLease = until !== 0n && super.confirmedUntil !== Number.NEGATIVE_INFINITY
    return hasLease ? toMs(until) : Number.NEGATIVE_INFINITY
  }

  guard(path: string, czxid: bigint): NodeGuard {
    const shared = new SharedGuard()
    const guard: Guard = { kind: 'guard', path, czxid, memory: shared.memory }
    this.#guards.add(guard)
    this.#channel?.send(guard)
    let registered: Promise<void> | undefined
    return {
      get isGone() {
        return shared.isGone
      },
      get isPending() {
        return shared.isPending
      },
      registered: () => {
        registered ??= this.#guards.has(guard) ? this.#awaitRegistration(shared) : Promise.resolve()
        return registered
      },
      tryStart: () => shared.tryStart(),
      release: () => {
        if (!this.#guards.delete(guard)) return
        this.#endWait(shared)
        // Keep tracking a started job until its assignment node is deleted. Otherwise the member's thread could requeue
        // the job during a stall, before its result is written.
        if (!shared.isStarted) this.#channel?.send({ kind: 'unguard', path, czxid })
      },
    }
  }

  /**
   * Resolves once the member's thread is tracking the znode. Confirmation requests are batched, with one `guardBarrier`
   * message in flight at a time, so a burst of job assignments costs only two round trips.
   */
  #awaitRegistration(shared: SharedGuard): Promise<void> {
    if (this.#awaited.size === 0) this.#channel?.send(guardBarrier)
    return new Promise((resolve) => this.#awaited.set(shared, resolve))
  }

  #onBarrier(): void {
    for (const shared of this.#awaited.keys()) if (!shared.isPending) this.#endWait(shared)
    if (this.#awaited.size > 0) this.#channel?.send(guardBarrier)
  }

  #endWait(shared: SharedGuard): void {
    this.#awaited.get(shared)?.()
    this.#awaited.delete(shared)
  }
}
