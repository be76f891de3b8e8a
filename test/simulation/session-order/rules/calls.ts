/** The rules for a session's writes, reads and promises. */
import { type History, indexAt, type Report, type Span, type State, spanOf } from '../history.ts'
import { type Call, isAnswer, type Observed } from '../observed.ts'
import type { NodeView, ResultRecord } from '../records.ts'

export const laterWriteRule = 'read sees a later write of its session'

export function checkWrites({ calls, end }: Observed, history: History, report: Report): void {
  let last: { readonly life: number; readonly position: number } | undefined
  for (const call of calls) {
    const { result, position, life } = call
    if (result === undefined && end !== undefined) report('call never settles', call)
    if (!call.isWrite) continue
    const isAcknowledged = result !== undefined && result.code === undefined
    if (isAcknowledged && position === undefined) report('acknowledged write is missing', call)
    if (position === undefined) continue
    if (result?.notApplied === true) report('write has an effect despite notApplied', call)
    if (result?.mzxid !== undefined && history.exactly(result.mzxid) !== position)
      report('result differs from the history', call)
    if (last?.life === life && position <= last.position) report('writes are out of order', call)
    last = { life, position }
  }
}

/** `completedBefore` returns the highest position whose write any client had completed at a time. */
export function checkReads(
  { calls }: Observed,
  history: History,
  completedBefore: (at: number) => number,
  report: Report,
): void {
  const nextWrites = nextWritesOf(calls)
  let [written, seen, synced] = [0, 0, 0]
  for (const call of calls) {
    const { result, position } = call
    if (position !== undefined && result !== undefined && result.code === undefined) {
      written = Math.max(written, position)
      call.seen = written
    }
    // A read that the client has repeated in its next session is outside the rules of one session.
    if (call.isWrite || result === undefined || !isAnswer(result) || result.life !== call.life) continue
    if (call.method === 'sync') {
      synced = Math.max(synced, completedBefore(call.at))
      continue
    }
    const spans = spansOf(call, result, history)
    const last = spans.at(-1)?.to
    const required = Math.max(synced, call.isLinearizable === true ? completedBefore(call.at) : 0)
    if (last === undefined) report('result differs from the history', call)
    else if (last < written) report('read misses an earlier write of its session', call)
    else if (last < seen) report('read goes back', call)
    else if (last < required) report('linearizable read is stale', call)
    else {
      const limit = nextWrites.get(call) ?? Number.POSITIVE_INFINITY
      if ((spans.find(({ to }) => to >= written) as Span).from >= limit) report(laterWriteRule, call)
      const [first, ...later] = spans.filter(({ to }) => to >= Math.max(written, seen)) as [Span, ...Span[]]
      seen = Math.max(written, seen, first.from)
      call.seen = seen
      call.candidates = [first, ...later.filter(({ from }) => from < limit)]
      if (call.hasWatch === true) call.lateCandidates = later.filter(({ from }) => from >= limit)
    }
  }
}

/** Maps each call to the position of the next write that its session has applied. */
function nextWritesOf(calls: readonly Call[]): Map<Call, number | undefined> {
  const positions = new Map<Call, number | undefined>()
  let next: Call | undefined
  for (const call of calls.toReversed()) {
    if (next?.life === call.life) positions.set(call, next.position)
    if (call.position !== undefined) next = call
  }
  return positions
}

/** Returns the spans of positions at which a read has this result. */
function spansOf({ method, paths }: Call, result: ResultRecord, history: History): Span[] {
  const [path = ''] = paths
  if (method === 'getChildren') {
    const lists = history.listsOf(path)
    const index = indexAt(lists, history.positionOf(result.pzxid ?? 0n))
    return lists[index]?.children?.join() === result.children ? [spanOf(lists, index)] : []
  }
  const ofNode = (at: string, { mzxid, version, data }: NodeView): Span[] => {
    const states = history.statesOf(at)
    if (mzxid === undefined) return states.flatMap(({ isMissing }, index) => (isMissing ? [spanOf(states, index)] : []))
    const index = indexAt(states, history.positionOf(mzxid))
    const state = states[index] as State
    const isSame = state.from === history.exactly(mzxid) && state.version === version
    return isSame && (method === 'exists' || state.data === data) ? [spanOf(states, index)] : []
  }
  if (method !== 'multiRead') return ofNode(path, result)
  const parts = paths.map((at, index) => ofNode(at, result.parts?.[index] ?? {})[0] ?? { from: 1, to: 0 })
  const all = { from: Math.max(...parts.map(({ from }) => from)), to: Math.min(...parts.map(({ to }) => to)) }
  return all.from <= all.to ? [all] : []
}

export function checkSettleOrder({ records, calls }: Observed, report: Report): void {
  let newest: Call | undefined
  for (const record of records) {
    if (record.type !== 'result' || !isAnswer(record)) continue
    const call = calls[record.call - 1] as Call
    if (record.life !== call.life) continue
    if (newest?.life === call.life && newest.call > call.call) report('promises settle out of order', [newest, call])
    else newest = call
  }
}

export function checkEphemerals(
  { calls, end }: Observed,
  history: History,
  stored: ReadonlyMap<string, unknown>,
  report: Report,
): void {
  for (const call of calls) {
    if (call.isEphemeral !== true || call.position === undefined) continue
    const [path = ''] = call.paths
    const deleted = history.deletions.get(path)
    const isAlive = end?.life === call.life
    const hasWrittenAfter = (position: number): boolean =>
      calls.some((later) => later.life === call.life && (later.position ?? 0) > position)
    if (deleted !== undefined && (isAlive || hasWrittenAfter(deleted)))
      report('ephemeral node dies before its session', call)
    if (!isAlive && stored.has(path)) report('ephemeral node outlives its session', call)
  }
}
