/**
 * Serves the main thread's sessions from the member's thread. While the application's event loop is blocked, the server
 * answers pings on the application's behalf for up to `stallAllowanceMs`. The server also writes the session lease to
 * shared memory, because a blocked application cannot receive messages.
 *
 * The lease's expiry time must be converted from the member's clock to the main thread's clock. The server reads the
 * main thread's clock first, then the member's clock, and adds the remaining lease time to the first reading. A stall
 * between the two readings can shorten the lease, but never extend it.
 */
import type { Clock } from '../../ports/clock.ts'
import type { Channel, ChannelHandlers } from '../../remote/protocol/channel.ts'
import type { ItemFrame, MemberMessage } from '../../remote/protocol/protocol.ts'
import { fullGrant } from '../../remote/server/grant.ts'
import { RemoteHost } from '../../remote/server/remote-host.ts'
import { type ClientHosting, localServedLimits } from '../../remote/server/serving.ts'
import type { GuardRegistry } from './guard-registry.ts'
import { type MainClock, toMicros } from './main-clock.ts'
import { isSessionNote, type SessionNote } from './session-notes.ts'
import { SharedGuard } from './shared-guard.ts'

interface SessionServerOptions {
  readonly hosting: ClientHosting
  readonly main: Pick<MainClock, 'now' | 'hasTurned'>
  /** How long an application with a blocked event loop keeps its sessions. */
  readonly stallAllowanceMs: number
  readonly guards: Pick<GuardRegistry, 'add' | 'delete'>
}

export class SessionServer {
  readonly #options: SessionServerOptions
  readonly #host: RemoteHost
  /**
   * The main thread's time, sampled just before the member's clock was last read. The two readings are used to convert
   * lease expiry times between the clocks.
   */
  #mainTime = 0

  constructor(options: SessionServerOptions) {
    this.#options = options
    const { door, clock: own } = options.hosting
    const clock: Clock = {
      now: () => {
        this.#mainTime = options.main.now()
        return own.now()
      },
      wallNow: () => own.wallNow(),
      setTimer: (delayMs, callback) => own.setTimer(delayMs, callback),
      defer: (callback) => own.defer(callback),
      afterMicrotasks: (callback) => own.afterMicrotasks(callback),
      setRef: (isHeld) => own.setRef(isHeld),
    }
    const { hosting } = options
    this.#host = new RemoteHost(
      {
        door,
        clock,
        get serving(): boolean {
          return hosting.serving
        },
        get lastZxid() {
          return hosting.lastZxid
        },
      },
      localServedLimits,
    )
  }

  serve(channel: Channel): void {
    this.#host.serve(new ApplicationChannel(channel, this.#options, () => this.#mainTime), () => fullGrant)
  }
}

/**
 * Wraps a session channel to the main thread. The wrapper converts session lease times to the main thread's clock,
 * answers pings while the main thread is blocked, and handles the main thread's requests to track znodes in shared
 * memory.
 */
class ApplicationChannel implements Channel {
  readonly #channel: Channel
  readonly #options: SessionServerOptions
  readonly #mainTime: () => number
  #sharedLease: BigInt64Array | undefined
  #isOver = false
  /** The number of session items (replies and events) that the application has acknowledged. */
  #received = 0

  constructor(channel: Channel, options: SessionServerOptions, mainTime: () => number) {
    this.#channel = channel
    this.#options = options
    this.#mainTime = mainTime
  }

  open(handlers: ChannelHandlers): void {
    this.#sendOnBehalf = () => {
      const frame = { kind: 'calls', calls: [], received: this.#received, sentAt: this.#options.main.now() }
      handlers.message(frame)
    }
    this.#channel.open({
      message: (message) => {
        if (isSessionNote(message)) {
          this.#note(message)
          return
        }
        this.#received = (message as { readonly received?: number }).received ?? 0
        handlers.message(message)
      },
      closed: (reason) => {
        this.#isOver = true
        handlers.closed(reason)
      },
      clock: this.#options.hosting.clock,
    })
  }

  send(message: MemberMessage): void {
    if (message.kind === 'welcome' && !message.resumed) this.#received = 0
    this.#channel.send(message.kind === 'items' ? this.#timed(message) : message)
  }

  close(reason?: string): void {
    this.#isOver = true
    this.#channel.close(reason)
  }

  /** Keeps the session alive by injecting an empty request frame, as if the application had sent it. */
  #sendOnBehalf: () => void = () => {}

  #timed(frame: ItemFrame): ItemFrame {
    const { items, confirmedMs, isPing } = frame
    const heardAt = this.#mainTime()
    const isEnd = items.some((item) => item.kind === 'state' && (item.state === 'lost' || item.state === 'closed'))
    if (isEnd) this.#end()
    else if (confirmedMs !== undefined) this.#confirm(heardAt + confirmedMs)
    if (isPing) this.#answerSoon()
    return { ...frame, heardAt }
  }

  #end(): void {
    this.#isOver = true
    if (this.#sharedLease !== undefined) Atomics.store(this.#sharedLease, 0, 0n)
  }

  #confirm(until: number): void {
    if (this.#isOver || this.#sharedLease === undefined) return
    if (toMicros(until) > Atomics.load(this.#sharedLease, 0)) Atomics.store(this.#sharedLease, 0, toMicros(until))
  }

  /**
   * Answers a ping on the application's behalf, unless its event loop has been blocked for longer than the stall
   * allowance.
   */
  #answerSoon(): void {
    const { main, stallAllowanceMs, hosting } = this.#options
    if (!main.hasTurned(stallAllowanceMs)) return
    hosting.clock.afterMicrotasks(() => {
      if (!this.#isOver) this.#sendOnBehalf()
    })
  }

  #note(note: SessionNote): void {
    if (note.kind === 'lease') this.#sharedLease = new BigInt64Array(note.memory)
    else if (note.kind === 'unguard') this.#options.guards.delete(note.path, note.czxid)
    else if (note.kind === 'guardBarrier') this.#channel.send(note)
    else {
      const shared = new SharedGuard(note.memory)
      this.#options.guards.add(note, shared)
      shared.markRegistered()
    }
  }
}
