/** Determines and describes the probable cause of a lost session. `SessionLoss` documents the causes. */
import type { SessionLoss } from '../../ports/session-link.ts'

export const abandonedReason = 'the session was abandoned, for example because close() timed out'

/** The member's observations from the period before a session was lost. */
interface LossEvidence {
  readonly by: SessionLoss['by']
  readonly timeoutMs: number
  /** Whether the session's remote client had stopped sending messages. */
  readonly isSilent: boolean
  /** The longest recent stall of this process. */
  readonly stallMs: number
  /** How long this member was without a quorum. */
  readonly outageMs: number
}

export function probableLoss({ by, timeoutMs, isSilent, stallMs, outageMs }: LossEvidence): SessionLoss {
  // The client disappeared (a closed tab, a sleeping laptop), so neither this member nor its network is at fault.
  if (isSilent) return { cause: 'expired', by, durationMs: undefined }
  // A stall of less than a third of the timeout cannot delay a heartbeat enough to lose the session.
  if (stallMs >= timeoutMs / 3) return { cause: 'stall', by, durationMs: Math.round(stallMs) }
  if (outageMs > 0) return { cause: 'partition', by, durationMs: Math.round(outageMs) }
  return { cause: by === 'leader' ? 'expired' : 'partition', by, durationMs: undefined }
}

/** Returns a suffix for the loss message that states the duration of the stall or outage. */
export function textOfLoss({ cause, durationMs }: SessionLoss): string {
  if (durationMs === undefined) return ''
  const seconds = (durationMs / 1000).toFixed(1)
  return cause === 'stall'
    ? `; its event loop was blocked for ${seconds} s`
    : `; its member had no quorum for ${seconds} s`
}
