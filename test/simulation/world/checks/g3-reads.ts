/**
 * G3: a read returns the exact state at one zxid. A session never sees a state older than its previous reads and
 * writes, even after moving to another member. A read never sees a later write of its session, unless a snapshot
 * intervened and the reply says so.
 */
import type { Call } from '../history.ts'
import { textOf } from '../model/text.ts'
import type { Replay } from '../replay.ts'
import { Violation } from '../violation.ts'

export function reads(replay: Replay): void {
  const { history, attribution } = replay
  const answered = history.calls.filter(({ reply }) => reply !== undefined && isServed(reply.result))
  const seen = new Map<number, bigint>()
  const seenBySession = new Map<bigint, bigint>()
  const openedAt = new Map<number, bigint>()
  for (const call of answered.sort((a, b) => (a.reply?.order ?? 0) - (b.reply?.order ?? 0))) {
    const { reply, stream } = call
    if (reply === undefined) continue
    const session = replay.streams.get(stream)?.session ?? 0n
    if (!openedAt.has(stream)) openedAt.set(stream, seenBySession.get(session) ?? 0n)
    const floor = max(seen.get(stream) ?? 0n, openedAt.get(stream) ?? 0n)
    const own = attribution.entryOf.get(call.id)?.entry.zxid ?? 0n
    if (reply.zxid < max(floor, own))
      throw new Violation('G3', `call ${call.id} was answered at ${reply.zxid}, behind ${max(floor, own)}`, reply.order)
    seen.set(stream, reply.zxid)
    seenBySession.set(session, max(seenBySession.get(session) ?? 0n, reply.zxid))
    checkResult(replay, call)
  }
  checkLaterWrites(replay)
}

function checkLaterWrites({ history, attribution, streams }: Replay): void {
  /** For each stream, the zxid of the next write that was applied. */
  const nextWrites = new Map<number, bigint>()
  for (const { id, stream, order, request, reply } of history.calls.toReversed()) {
    const written = attribution.entryOf.get(id)?.entry.zxid
    if (written !== undefined) nextWrites.set(stream, written)
    if (request.kind !== 'read' || reply === undefined || !isServed(reply.result)) continue
    const next = nextWrites.get(stream)
    const isOvertaken = next !== undefined && reply.zxid >= next
    if (!isOvertaken && reply.isOvertaken !== true) continue
    const life = streams.get(stream)?.life
    const hadSnapshot = history.installations.some(
      (it) => it.life === life && it.order > order && it.order < reply.order,
    )
    if (hadSnapshot && reply.isOvertaken === true) continue
    const what = isOvertaken ? `saw the later write at ${next}` : 'was marked as overtaken'
    throw new Violation('G3', `read ${id} at ${reply.zxid} ${what}`, reply.order)
  }
}

function checkResult(replay: Replay, call: Call): void {
  const expected = replay.expected(call)
  if (expected === undefined || call.reply === undefined) return
  const [found, wanted] = [textOf(call.reply.result), textOf(expected)]
  if (found !== wanted) {
    const request = textOf(call.request)
    throw new Violation('G3', `${request} at ${call.reply.zxid} showed ${found} instead of ${wanted}`, call.reply.order)
  }
}

/** Whether the result came from the replica rather than from a timeout or the end of the session. */
export function isServed(result: { readonly type: string; readonly code?: string }): boolean {
  return result.type !== 'error' || result.code === 'COORD_NO_NODE' || result.code === 'COORD_NODE_EXISTS'
}

const max = (a: bigint, b: bigint): bigint => (a > b ? a : b)
