/** What a deployment mode or a test supplies to a member, besides the application's options. */
import type { WaitListener } from '../api/waiting/report-waiting.ts'
import type { Clock } from '../ports/clock.ts'
import type { Entropy } from '../ports/entropy.ts'
import type { Hosting } from '../ports/hosting.ts'
import type { SessionFactory } from '../ports/session-link.ts'
import type { MemberLimits } from '../runtime/limits.ts'
import type { Member, MemberInfo, Status } from '../runtime/member.ts'
import type { MemberDependencies } from '../runtime/member-options.ts'

export interface JoinContext extends MemberDependencies {
  /**
   * Called periodically with the reason why the member is still waiting for a quorum. By default nothing is reported.
   */
  readonly onWaiting?: WaitListener | undefined
  /** The process id that other processes see. Defaults to the operating system's process id. */
  readonly pid?: number | undefined
  /** Overrides the member's default limits. Tests use this option to trigger rare edge cases more often. */
  readonly limits?: Partial<MemberLimits> | undefined
  /**
   * The member's name if neither `name` nor `advertise` is set. Replaces the default that is derived from the host
   * name.
   */
  readonly hostName?: string | undefined
  /** Whether servers for remote clients are about to start. Set by a caller that runs `serve` itself. */
  readonly startsServers?: boolean | undefined
  /** Called with the member as soon as it exists. */
  readonly onMember?: ((member: Member) => void) | undefined
  /** Receives the same status updates as the coord. `onMembers` does the same for membership updates. */
  readonly onStatus?: ((status: Status) => void) | undefined
  readonly onMembers?: ((members: readonly MemberInfo[]) => void) | undefined
  /**
   * Creates the session factory through which the `Coord` instance opens its sessions. By default, sessions are opened
   * directly on the in-process member.
   */
  readonly sessionFactoryFor?: ((joinContext: SessionFactoryContext) => SessionFactory) | undefined
}

export interface SessionFactoryContext {
  readonly clock: Clock
  readonly entropy: Entropy
  readonly member: Member
  /** Returns the member's API for serving remote clients. Must not be called before the first session is opened. */
  readonly hosting: () => Hosting
}
