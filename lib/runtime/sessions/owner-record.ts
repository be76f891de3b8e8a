/** The description of a session's owner that is written to the log. */
import type { SessionOwner, SessionOwnerView } from '../../core/tree/operation.ts'
import type { Clock } from '../../ports/clock.ts'
import type { SessionOpening } from '../../ports/session-link.ts'
import type { EventSource } from '../diagnostics.ts'

/** The maximum length of the client address that is shown to operators. */
const addressLengthMax = 256

/**
 * Builds the record that identifies a session's owner. This function is separate from `SessionHost.open` to avoid a memory leak.
 * The in-memory log can retain the record long after the session has ended, and a `view` getter defined inside `open`
 * would keep the session and its connection alive through its closure.
 */
export function ownerOf(
  { source, options: { clock } }: { readonly source: () => EventSource; readonly options: { readonly clock: Clock } },
  owner: Omit<SessionOwner, 'view'>,
  { pid, clientPid, address, operator }: Pick<SessionOpening, 'pid' | 'clientPid' | 'address' | 'operator'>,
): SessionOwner {
  const client = clientPid === undefined ? address : `process ${clientPid}`
  const where = (operator === undefined ? client : `operator ${operator}`.trimEnd())?.slice(0, addressLengthMax)
  return {
    ...owner,
    get view(): SessionOwnerView {
      const process = operator === undefined ? pid : undefined
      return { member: source().name, pid: process, address: where, since: clock.wallNow() }
    },
  }
}
