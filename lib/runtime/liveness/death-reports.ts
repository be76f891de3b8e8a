/**
 * Reports dead processes to the leader, so that their sessions end without waiting for a timeout. Each member watches
 * the session-owning processes on its machine. The member repeats a report until no session refers to the dead process,
 * because a report can be lost and a new leader has no record of earlier reports.
 *
 * A process may have sent requests to another system, such as a database, just before it died. To let those requests
 * finish before its locks are released, reports start only after the delay that the process configured
 * (`crashDelayMs`).
 */
import type { SessionId } from '../../core/tree/session-id.ts'
import type { SessionView } from '../../core/tree/sessions.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import { Conditions } from '../conditions.ts'
import type { LivenessProbe, LivenessState } from './liveness-probe.ts'

/** The interval between repeated reports of the same death. */
const repeatMs = 1000

/**
 * The delay by which members on the same machine stagger their reports of a dead process. All of them detect the death,
 * but the first report is usually enough.
 */
const staggerMs = 25
const rankMax = 40

type SessionOwners = Pick<SessionView, 'owner' | 'earlier'>

interface WatchedIncarnation {
  /** The ids of the sessions whose current or previous owner is the watched process. */
  readonly sessions: Set<SessionId>
  state: LivenessState | undefined
  stop: () => void
  report: Timer | undefined
}

interface DeathReportsOptions {
  readonly liveness: LivenessProbe
  /** The incarnation (unique id of this process run) that is recorded in this member's own sessions. */
  readonly own: string | undefined
  readonly clock: Clock
  /** Reports the death to the leader, if there is one. */
  readonly report: (incarnation: string) => void
}

export class DeathReports {
  readonly #options: DeathReportsOptions
  readonly #incarnations = new Map<string, WatchedIncarnation>()
  readonly #incarnationsBySession = new Map<SessionId, readonly string[]>()
  readonly #conditions = new Conditions()
  #closed = false

  constructor(options: DeathReportsOptions) {
    this.#options = options
  }

  /**
   * Updates the set of processes that are monitored for crashes after a session was opened, closed or handed over to
   * another owner. `view` contains the session's current and previous owners, and is undefined for a closed session.
   */
  note(session: SessionId, view: SessionOwners | undefined): void {
    if (this.#closed) return
    const before = this.#incarnationsBySession.get(session) ?? []
    const after = incarnationsOf(view)
    if (before.length === 0 && after.length === 0) return
    if (after.length === 0) this.#incarnationsBySession.delete(session)
    else this.#incarnationsBySession.set(session, after)
    for (const incarnation of after) this.#watch(incarnation).sessions.add(session)
    for (const incarnation of before) if (!after.includes(incarnation)) this.#unwatch(incarnation, session)
  }

  /**
   * Resynchronizes the tracked sessions with `sessions`. Called after the replicated state has been replaced, for
   * example by a snapshot.
   */
  reset(sessions: readonly (SessionOwners & { readonly id: SessionId })[]): void {
    const gone = new Set(this.#incarnationsBySession.keys())
    for (const session of sessions) {
      gone.delete(session.id)
      this.note(session.id, session)
    }
    for (const session of gone) this.note(session, undefined)
  }

  /**
   * Resolves when every process currently known to be dead has no sessions left. A restarted process awaits this
   * promise so that it does not see the ephemeral nodes from its previous run.
   */
  async settled(signal: AbortSignal): Promise<void> {
    const known = [...this.#incarnations.values()]
    const isSettled = (): boolean =>
      known.every(({ state, sessions }) => (state !== undefined && state !== 'dead') || sessions.size === 0)
    await this.#conditions.until(isSettled, signal)
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    const { own, liveness } = this.#options
    if (own !== undefined && !this.#incarnations.has(own)) liveness.leave()
    for (const incarnation of this.#incarnations.values()) {
      incarnation.stop()
      incarnation.report?.cancel()
    }
    this.#incarnations.clear()
    this.#conditions.close()
  }

  #watch(incarnation: string): WatchedIncarnation {
    const known = this.#incarnations.get(incarnation)
    if (known !== undefined) return known
    const added: WatchedIncarnation = { sessions: new Set(), state: undefined, stop: () => {}, report: undefined }
    this.#incarnations.set(incarnation, added)
    added.stop = this.#options.liveness.watch(incarnation, (state) => this.#onFound(incarnation, added, state))
    return added
  }

  #onFound(incarnation: string, known: WatchedIncarnation, state: LivenessState): void {
    known.state = state
    if (state === 'dead') this.#reportIn(this.#options.liveness.crashDelayMsOf(incarnation), incarnation, known)
    this.#conditions.recheck()
  }

  #reportIn(delayMs: number, incarnation: string, known: WatchedIncarnation): void {
    known.report = this.#options.clock.setTimer(delayMs + this.#rank * staggerMs, () => {
      this.#options.report(incarnation)
      this.#reportIn(repeatMs, incarnation, known)
    })
  }

  /**
   * This member's rank among the live local processes, ordered by incarnation id and capped at `rankMax`. Lower ranks
   * report a dead process to the leader sooner, which staggers the reports.
   */
  get #rank(): number {
    const { own = '' } = this.#options
    let before = 0
    for (const [incarnation, { state }] of this.#incarnations) if (state === 'alive' && incarnation < own) before += 1
    return Math.min(before, rankMax)
  }

  #unwatch(incarnation: string, session: SessionId): void {
    const known = this.#incarnations.get(incarnation)
    known?.sessions.delete(session)
    if (known === undefined || known.sessions.size > 0) return
    this.#incarnations.delete(incarnation)
    known.stop()
    known.report?.cancel()
    this.#conditions.recheck()
  }
}

/**
 * Returns the incarnation ids (unique ids of process runs) to monitor for this session. If the current owner dies, the
 * session ends. If the previous owner dies, a pending takeover of the session can complete.
 */
function incarnationsOf(view: SessionOwners | undefined): readonly string[] {
  const own = view?.owner?.endsWithLife === true ? view.owner.life : undefined
  const previous = view?.earlier?.owner?.life
  return [...new Set([own, previous].filter((incarnation) => incarnation !== undefined))]
}
