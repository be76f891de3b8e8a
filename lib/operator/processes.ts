/** Aggregates sessions, locks and ephemeral nodes by process, because a few processes may own thousands of sessions. */
import { inSlices, yieldIfNeeded } from '../api/events/slices.ts'
import { formatSessionId } from '../core/tree/session-id.ts'
import type { Operating } from '../ports/operating.ts'
import { lockOf, staleness } from './locks.ts'
import { finderOf, type Part, partOf } from './parts.ts'
import { processName } from './process-name.ts'
import type { ProcessList, ProcessSum } from './shapes.ts'

type Sum = { -readonly [K in keyof ProcessSum]: ProcessSum[K] }

export async function processesOf(operating: Operating, part: Part): Promise<ProcessList> {
  const { clock } = operating
  const sums = new Map<string, Sum>()
  const isSought = finderOf(part)
  for (const { id, owner, ephemeralCount } of operating.sessions()) {
    const time = yieldIfNeeded(clock)
    if (time !== undefined) await time
    const name = processName(owner)
    if (!isSought(`${formatSessionId(id)} ${name}`)) continue
    const { member, pid, address, since = Number.POSITIVE_INFINITY } = owner ?? {}
    const sum = sums.get(name) ?? { member, pid, address, sessions: 0, nodes: 0, locks: 0, since: undefined }
    sums.set(name, sum)
    sum.sessions += 1
    sum.nodes += ephemeralCount
    if (owner !== undefined) sum.since = Math.min(sum.since ?? since, since)
    await inSlices(clock, operating.ephemerals(id), (node) => {
      if (lockOf(node) !== undefined) sum.locks += 1
    })
  }
  const processes = await partOf(clock, sums.values(), isBefore, part)
  return { total: sums.size, processes, ...staleness(operating) }
}

/** Sorts processes by descending session count, so that a session leak appears first. */
const isBefore = (a: Sum, b: Sum): boolean =>
  a.sessions > b.sessions ||
  (a.sessions === b.sessions && (a.nodes > b.nodes || (a.nodes === b.nodes && processName(a) < processName(b))))
