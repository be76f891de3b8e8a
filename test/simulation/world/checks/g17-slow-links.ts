/** G17: on healthy links with limited bandwidth, no session is lost and no call times out. */
import type { History } from '../history.ts'
import { Violation } from '../violation.ts'

export function slowIsNotBroken({ streams, calls }: History): void {
  for (const { session, lossReason, ended } of streams)
    if (lossReason !== undefined) throw new Violation('G17', `session ${session} was lost: ${lossReason}`, ended)
  for (const { id, reply } of calls) {
    if (reply?.result.type !== 'error') continue
    const { code } = reply.result
    if (code === 'COORD_NO_QUORUM' || code === 'COORD_CONNECTION_LOSS')
      throw new Violation('G17', `call ${id} failed with ${code}`, reply.order)
  }
}
