/** Reports the member's status and diagnostics from the member's thread to the main thread. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Clock } from '../../ports/clock.ts'
import type { DurationName } from '../../ports/metrics.ts'
import type { Channel } from '../../remote/protocol/channel.ts'
import type { DiagnosticName } from '../../runtime/diagnostics.ts'
import type { Member, MemberInfo } from '../../runtime/member.ts'
import { CoalescedTask, every } from '../../system/coalesced-task.ts'
import { type MemberView, memberViewOf } from '../member-proxy/member-view.ts'
import type { ThreadReport } from './messages.ts'

/**
 * The interval between periodic status updates, which refresh the metrics. Status changes are reported sooner, at the
 * end of the current event-loop turn.
 */
const viewMs = 1000

/**
 * The diagnostics channels that are forwarded to the main thread. Role changes are excluded, because the main thread
 * derives them from the status updates.
 */
const followed: Readonly<Record<Exclude<DiagnosticName, 'embedded-coord:role' | 'embedded-coord:write'>, true>> = {
  'embedded-coord:election': true,
  'embedded-coord:session': true,
  'embedded-coord:expiry': true,
  'embedded-coord:warning': true,
  'embedded-coord:member': true,
  'embedded-coord:storage': true,
}

export class Reporter {
  readonly #channel: Channel
  readonly #clock: Clock
  #member: Member | undefined
  #members: readonly MemberInfo[] = []
  readonly #nextView: CoalescedTask
  #durations: (readonly [name: DurationName, seconds: number])[] = []

  constructor(clock: Clock, channel: Channel) {
    this.#clock = clock
    this.#channel = channel
    this.#nextView = new CoalescedTask(
      (run) => clock.defer(run),
      () => this.view(),
    )
    for (const name of Object.keys(followed)) subscribe(name, this.#onDiagnosed)
  }

  report(report: ThreadReport): void {
    this.#channel.send(report)
  }

  follow(member: Member): void {
    this.#member = member
    member.metrics.onDuration((name, seconds) => this.#durations.push([name, seconds]))
    every(this.#clock, viewMs, () => this.view())
  }

  /** Schedules a status update for the end of this event-loop turn. */
  viewSoon(members: readonly MemberInfo[] = this.#members): void {
    this.#members = members
    this.#nextView.schedule()
  }

  view(): void {
    const member = this.#member
    if (member === undefined) return
    const { written, isVolatile, damage } = member
    const { leaderChanges, sessionsLost, stalledSeconds, deadLettersRemoved } = member.read()
    const view = memberViewOf(process.pid, member, this.#members)
    this.#channel.send({
      ...view,
      // Clear `majorityLost`. This thread has already warned that a majority lost its state, and the main thread would
      // repeat the warning.
      status: view.status && { ...view.status, majorityLost: false },
      own: {
        written,
        isVolatile,
        damage: damage && { message: damage.message },
        reading: { leaderChanges, sessionsLost, stalledSeconds, deadLettersRemoved },
        durations: this.#durations.splice(0),
      },
    } satisfies MemberView)
  }

  audit(isWanted: boolean): void {
    if (isWanted) subscribe('embedded-coord:write', this.#onDiagnosed)
    else unsubscribe('embedded-coord:write', this.#onDiagnosed)
  }

  readonly #onDiagnosed = (message: unknown, name: string | symbol): void =>
    this.report({ kind: 'diagnosed', name: name as DiagnosticName, message: message as object })
}
