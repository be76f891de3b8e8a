/** Logs the prolonged outages of a coord, with their cause. */
import { reportOutages } from '../api/waiting/report-waiting.ts'
import type { Coord } from '../coord/coord.ts'
import type { NoLeader } from '../runtime/explanation.ts'

/** The states of a member that do not indicate a missing quorum. */
const otherCauses: readonly (NoLeader | undefined)[] = [undefined, 'synchronizing', 'diverged', 'storeFailed']

export function logOutages(coord: Coord<unknown>): void {
  const context = coord.recipeContext()
  const describe = (): string => {
    const { noLeader, reason } = coord.explain()
    return noLeader === undefined ? 'its member has a leader now, so a link or disk may be slow' : reason
  }
  const hasOtherCause = (): boolean => otherCauses.includes(coord.explain().noLeader)
  reportOutages(
    { clock: context.clock, onState: (listener) => context.onState(listener), hasOtherCause },
    { by: 'quorum', whom: 'process' },
    describe,
  )
}
