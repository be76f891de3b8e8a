import { replaceAfterMsDefault } from '../api/options/join-option-checks.ts'
import type { JoinOptions } from '../api/options/join-options.ts'
import type { CoordParts } from '../coord/coord.ts'
import { defaultLimits, type MemberLimits } from '../runtime/limits.ts'

/** Derives the coord settings that are the same in every deployment mode. */
export function partsOf(
  options: JoinOptions,
): Omit<CoordParts, 'member' | 'sessionFactory' | 'clock' | 'entropy' | 'life' | 'pid'> {
  const timeoutMs = options.sessionTimeoutMs ?? Math.min(10_000, sessionTimeoutMaxOf(options))
  const { requestTimeoutMs = 10_000, readOnly = false, strictOrder, recipeAcl } = options
  const root = options.namespace === undefined || options.namespace === '/' ? '' : options.namespace
  return { timeoutMs, requestTimeoutMs, readOnly, strictOrder, root, recipeAcl }
}

/**
 * Returns how long the bootstrap lease may go without renewal before a new ensemble can replace the current ensemble
 * (`replaceAfterMs`). Returns undefined if the member uses no bootstrap lease.
 */
export function replaceAfterMsOf({ bootstrap, replaceAfterMs }: JoinOptions): number | undefined {
  return replaceAfterMs ?? (bootstrap === undefined ? undefined : replaceAfterMsDefault)
}

/**
 * Returns the maximum allowed session timeout, which is at most half of `replaceAfterMs` if a bootstrap lease is used.
 *
 * A new ensemble may replace this ensemble once the lease has not been renewed for `replaceAfterMs`, and all sessions
 * must have expired by then. The old leader may keep renewing sessions during the first half of that period, so the
 * session timeout must fit into the second half (rule R5 in core/lease/README.md).
 */
function sessionTimeoutMaxOf(options: JoinOptions): number {
  const { max } = defaultLimits.session.timeoutMs
  return Math.min(max, Math.floor((replaceAfterMsOf(options) ?? Number.POSITIVE_INFINITY) / 2))
}

/**
 * The lower bound for the default ping interval. A `syncLimitMs` below twice this value is rejected unless
 * `pingIntervalMs` is set too.
 */
const pingIntervalMinMs = 250

export function limitsOf(options: JoinOptions): MemberLimits {
  const { timing } = options
  const { session } = defaultLimits
  const syncLimitMs = timing?.syncLimitMs ?? defaultLimits.timing.syncLimitMs
  // By default, send four pings per `syncLimitMs`, so that a single late ping does not cause a timeout.
  const pingIntervalDefault = Math.min(
    defaultLimits.timing.pingIntervalMs,
    Math.max(pingIntervalMinMs, syncLimitMs / 4),
  )
  const pingIntervalMs = timing?.pingIntervalMs ?? pingIntervalDefault
  if (syncLimitMs < 2 * pingIntervalMs) {
    throw new RangeError(
      `timing.syncLimitMs (${syncLimitMs}) must be at least twice timing.pingIntervalMs (${pingIntervalMs})`,
    )
  }
  return {
    ...defaultLimits,
    session: { ...session, timeoutMs: { ...session.timeoutMs, max: sessionTimeoutMaxOf(options) } },
    timing: { ...defaultLimits.timing, pingIntervalMs, syncLimitMs },
    link: { ...defaultLimits.link, silenceMaxMs: syncLimitMs },
  }
}
