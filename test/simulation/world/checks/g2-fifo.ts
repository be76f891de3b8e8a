/**
 * G2: a session's operations are FIFO. Its writes have consecutive cxids in the log, replies arrive in call order, and
 * promises settle in call order. attribution.ts checks that the session's entries match its writes.
 */
import type { RequestResult } from '../../../../lib/core/tree/operation.ts'
import type { Call } from '../history.ts'
import type { Replay } from '../replay.ts'
import { Violation } from '../violation.ts'
import { isServed } from './g3-reads.ts'

export function fifo(replay: Replay): void {
  const { streams } = replay
  const lastCxids = new Map<bigint, number>()
  for (const { entry } of replay.log) {
    const { request, result, order } = entry
    if (request.type !== 'write' || isRefused(result)) continue
    const last = lastCxids.get(request.session) ?? 0
    if (request.cxid > last + 1)
      throw new Violation('G2', `write ${request.cxid} of session ${request.session} comes after ${last}`, order)
    lastCxids.set(request.session, Math.max(last, request.cxid))
  }
  const lastAnswers = new Map<number, number>()
  for (const { stream, reply, id, request, order } of replay.history.calls) {
    // A `patient` call has no deadline, so later calls may time out before it completes.
    if (reply === undefined || ('patient' in request && request.patient === true)) continue
    // Calls on an ended session are rejected immediately.
    if (order > (streams.get(stream)?.ended ?? Number.POSITIVE_INFINITY)) continue
    if (reply.order < (lastAnswers.get(stream) ?? 0))
      throw new Violation('G2', `call ${id} was answered before one that was made earlier`, reply.order)
    lastAnswers.set(stream, reply.order)
  }
  checkOutcomes(replay)
}

function checkOutcomes({ history }: Replay): void {
  const calls = new Map(history.calls.map((call) => [call.id, call]))
  const lastSettled = new Map<number, Call>()
  const lastWrites = new Map<number, Call>()
  // A write that waits for a view may settle after later calls, except for writes.
  const withViews = new Set(history.calls.filter(readsViews).map(({ stream }) => stream))
  for (const outcome of history.outcomes) {
    const call = calls.get(outcome.call)
    if (call?.reply === undefined || call.isCancelled || call.isRepeat === true || !isServed(call.reply.result))
      continue
    // `close` does more than its call.
    if (call.request.kind === 'write' && call.request.operation.type === 'closeSession') continue
    const isWrite = call.request.kind === 'write'
    const last = (isWrite && withViews.has(call.stream) ? lastWrites : lastSettled).get(call.stream)
    if (last !== undefined && last.order > call.order)
      throw new Violation('G2', `call ${call.id} settled after the later call ${last.id}`, outcome.order)
    if (call.order > (lastSettled.get(call.stream)?.order ?? 0)) lastSettled.set(call.stream, call)
    if (isWrite) lastWrites.set(call.stream, call)
  }
}

const readsViews = ({ request }: Call): boolean =>
  request.kind === 'read' && 'path' in request.read && request.read.path.startsWith('/recipes/')

/** Whether a write was not evaluated because it was out of order or its session had expired or moved. */
function isRefused(result: RequestResult): boolean {
  if (result.type === 'error') return result.code === 'COORD_SESSION_EXPIRED' || result.code === 'COORD_SESSION_MOVED'
  return result.type === 'gap' || result.type === 'void'
}
