/** Aggregates sessions, locks and ephemeral nodes by process, because a few processes may own thousands of sessions. */
import { inSlices, yieldIfNeeded } from '../api/events/slices.ts'
import { formatSessionId } from '../core/tree/session-id.ts'
import type { Operating } from '../ports/operating.ts'
import { withoutGeneratedNames } from './generated-names.ts'
import { lockOf, staleness } from './locks.ts'
import { type Part, partOf } from './parts.ts'
import { processName } from './process-name.ts'
import { finderOf } from './search.ts'
import type { ProcessList, ProcessSum } from './shapes.ts'

type Sum = { -readonly [K in keyof ProcessSum]: ProcessSum[K] }

export async function processesOf(operating: Operating, part: Part): Promise<ProcessList> {
  const { clock } = operating
  const sums = new Map<string, Sum>()
  const isSought = finderOf(part.search)
  const found = new Set<Sum>()
  for (const { id, owner, ephemeralCount } of operating.sessions()) {
    const time = yieldIfNeeded(clock)
    if (time !== undefined) await time
    const name = processName(owner)
    const { member, pid, address, since = Number.POSITIVE_INFINITY } = owner ?? {}
    const sum = sums.get(name) ?? { member, pid, address, sessions: 0, nodes: 0, locks: 0, since: undefined }
    sums.set(name, sum)
    if (isSought(formatSessionId(id), name)) found.add(sum)
    sum.sessions += 1
    sum.nodes += ephemeralCount
    if (owner !== undefined) sum.since = Math.min(sum.since ?? since, since)
    await inSlices(clock, operating.ephemerals(id), (node) => {
      if (lockOf(node) !== undefined) sum.locks += 1
      if (!found.has(sum) && isSought(withoutGeneratedNames(node))) found.add(sum)
    })
  }
  const processes = await partOf(clock, found, isBefore, part)
  return { total: found.size, processes, ...staleness(operating) }
}

/** Sorts processes by descending session count, so that a session leak appears first. */
const isBefore = (a: Sum, b: Sum): boolean =>
  a.sessions > b.sessions ||
  (a.sessions === b.sessions && (a.nodes > b.nodes || (a.nodes === b.nodes && processName(a) < processName(b))))
