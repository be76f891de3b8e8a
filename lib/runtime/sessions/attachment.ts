/**
 * The attach protocol: how a member becomes the host of a session, by creating it or by taking it over. The replicated
 * half of the protocol is in core/tree/sessions.ts.
 *
 * ```
 * detached --request--> requested --attached--> attached
 *                         |   ^                    |
 *               displaced v   | request            | displaced
 *                       displaced <----------------+
 * ```
 *
 * Only a takeover that has not opened yet can be displaced. Any other session is lost when another owner attaches it.
 *
 * Invariant: a session opens only while the log names its generation as the current one and no previous owner may still
 * rely on the session. A request keeps its generation when it is resent, and a displaced takeover chooses a higher one,
 * so the log never contains two attachments with the same generation.
 *
 * This class only decides. It reads no clock and submits nothing: `HostedSession` performs the effects.
 */
import type { AttachSessionRequest, CreateSessionRequest, RequestResult } from '../../core/tree/operation.ts'

/** The log entries that attach a session to its host. */
export type OpeningRequest = CreateSessionRequest | AttachSessionRequest

type AttachmentState = 'detached' | 'requested' | 'attached' | 'displaced'

/** The session's state in the local replica. */
export interface LoggedSession {
  readonly generation: number
  /** Whether a previous owner has neither released the session nor timed out. */
  readonly awaitsRelease: boolean
}

/** The outcome, for this member, of applying a `createSession` or `attachSession` log entry. */
type AttachOutcome =
  | { readonly kind: 'ignored' }
  | { readonly kind: 'attached'; readonly nextCxid: number }
  /**
   * Another client's concurrent takeover of the session won. This takeover is retried with a higher generation when
   * `nextStep` returns `request`.
   */
  | { readonly kind: 'outbid' }
  /** The session does not exist, or the password is wrong. */
  | { readonly kind: 'rejected' }
  /** Another owner has taken over the session since this member attached it. */
  | { readonly kind: 'superseded' }

/** The generation of a new session. */
const firstGeneration = 1
const noGeneration = 0

export class Attachment {
  readonly #takesOver: boolean
  #state: AttachmentState = 'detached'
  #generation = noGeneration
  #requestedAt: number | undefined

  constructor(takesOver: boolean) {
    this.#takesOver = takesOver
  }

  get state(): AttachmentState {
    return this.#state
  }

  /**
   * The generation number of this member's pending or completed attachment to the session, or 0 if there is none. A
   * session's generation increases each time the session is attached to a member.
   */
  get generation(): number {
    return this.#generation
  }

  /**
   * When the first create or attach request was submitted. This is a lower bound on when the leader started the
   * session's expiry timer.
   */
  get requestedAt(): number | undefined {
    return this.#requestedAt
  }

  /**
   * Records that a `createSession` or `attachSession` request is being submitted. When taking over an existing session,
   * calls `chooseGeneration` to pick the session's next generation number. A resent request keeps the number that was
   * already chosen.
   */
  request(now: () => number, chooseGeneration: () => number): void {
    this.#requestedAt ??= now()
    if (this.#state === 'detached' || this.#state === 'displaced')
      this.#enter('requested', this.#takesOver ? chooseGeneration() : noGeneration)
  }

  /**
   * Whether to resubmit the create or attach request after a leader change. Returns false for a pending takeover while
   * the previous owner still holds the session. If competing clients all resubmitted during that wait, they would keep
   * preempting each other.
   */
  shouldRequestOnResume(logged: LoggedSession | undefined): boolean {
    const isCompeting = this.#takesOver && (this.#state === 'requested' || this.#state === 'displaced')
    return !isCompeting || logged?.awaitsRelease !== true
  }

  /**
   * Returns the next action for a session that has not opened yet. Before acting on `open`, the caller must also check
   * the session lease.
   */
  nextStep(logged: LoggedSession | undefined): 'wait' | 'request' | 'open' {
    if (logged?.awaitsRelease === true) return 'wait'
    if (this.#state === 'displaced') return 'request'
    // Check the generation, because a replica that was just rebuilt from the store may not include this attachment yet.
    const isCurrent = logged === undefined || logged.generation === this.#generation
    return this.#state === 'attached' && isCurrent ? 'open' : 'wait'
  }

  /**
   * Processes an applied entry that creates or attaches this session. The entry may have been submitted by another
   * owner.
   */
  onApplied(
    request: OpeningRequest,
    result: RequestResult,
    session: { readonly isOpening: boolean; readonly isLogged: boolean },
  ): AttachOutcome {
    if (!this.#isForThisAttachment(request)) {
      const isNewer = result.type === 'attached' && result.generation > this.#generation
      return { kind: this.#state === 'attached' && isNewer ? 'superseded' : 'ignored' }
    }
    // Ignore the duplicate entry of a resent request if the session has already opened.
    if (!session.isOpening) return { kind: 'ignored' }
    if (result.type === 'error') {
      if (result.code !== 'COORD_SESSION_MOVED' || !session.isLogged || !this.displace()) return { kind: 'rejected' }
      return { kind: 'outbid' }
    }
    if (result.type !== 'attached') return { kind: 'ignored' }
    // A newly created session has the first generation. A higher generation means that another owner took the session
    // over before this member applied the create entry.
    if (!this.#takesOver && result.generation !== firstGeneration) return { kind: 'superseded' }
    this.#enter('attached', result.generation)
    return { kind: 'attached', nextCxid: result.nextCxid }
  }

  /**
   * Records that another client claimed the session before this member could open it. Returns true if this member may
   * retry: an attempt to take over an existing session can be retried, but an attempt to create a session cannot.
   */
  displace(): boolean {
    if (this.#takesOver) this.#enter('displaced', noGeneration)
    return this.#takesOver
  }

  #isForThisAttachment(request: OpeningRequest): boolean {
    if (request.type === 'createSession') return !this.#takesOver
    return this.#takesOver && request.generation === this.#generation
  }

  #enter(state: AttachmentState, generation: number): void {
    this.#state = state
    this.#generation = generation
  }
}
