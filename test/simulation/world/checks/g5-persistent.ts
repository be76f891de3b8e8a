/**
 * G5, for persistent watches: while the session stays on its member, the watch reports every later change once, in log
 * order, before the session observes any state at or after that change. If a snapshot replaced entries, the watch
 * reports a gap and the differences. It also reports a gap if a node under one of its session's persistent watches
 * becomes readable. It reports no other gap until its session ends.
 */
import type { Call, Persistent } from '../history.ts'
import type { Replay } from '../replay.ts'
import { Violation } from '../violation.ts'
import { eventsOf, isReserved } from './g5-streams.ts'
import { answersByStream, skips } from './g5-watches.ts'

type Answers = readonly { readonly order: number; readonly zxid: bigint }[]

export function persistentWatches(replay: Replay): void {
  const answers = answersByStream(replay)
  const calls = new Map(replay.history.calls.map((call) => [call.id, call]))
  for (const watch of replay.history.persistents) {
    const call = calls.get(watch.call)
    if (call === undefined) continue
    checkWatch(replay, watch, call, answers.get(call.stream) ?? [])
    checkGaps(replay, watch, call, calls, answers.get(call.stream) ?? [])
  }
}

const covers = ({ path, recursive }: Persistent, node: string): boolean =>
  node === path || (recursive && node.startsWith(path === '/' ? path : `${path}/`))

function checkGaps(
  replay: Replay,
  { gaps }: Persistent,
  call: Call,
  calls: ReadonlyMap<number, Call>,
  answers: Answers,
): void {
  const { reply } = call
  if (reply === undefined || reply.result.type === 'error') return
  const { life, ended = Number.POSITIVE_INFINITY } = replay.streams.get(call.stream) ?? {}
  const snapshots = replay.history.installations.filter((it) => it.life === life && it.order > reply.order)
  for (const { order, before, after } of snapshots) {
    const shown = answers.find((answer) => answer.order > order && answer.order < ended)
    if (shown !== undefined && after > before && !gaps.some((gap) => gap > order))
      throw new Violation('G5', `the persistent watch of call ${call.id} reported no gap for a snapshot`, shown.order)
  }
  const watches = replay.history.persistents.filter((one) => calls.get(one.call)?.stream === call.stream)
  const reopenings = replay.reopenings.filter(
    ({ zxid, path }) => zxid > reply.zxid && watches.some((one) => covers(one, path)),
  )
  // Each of those changes explains one gap, provided that the member had applied it by its next answer.
  const isExplained = (gap: number, index: number): boolean => {
    const [cause, next] = [reopenings[index], answers.find(({ order }) => order > gap)]
    return cause !== undefined && (next === undefined || cause.zxid <= next.zxid)
  }
  const first = gaps.find((gap, index) => !isExplained(gap, index)) ?? ended
  if (first < Math.min(ended, snapshots[0]?.order ?? ended) && reply.isOvertaken !== true)
    throw new Violation('G5', `the persistent watch of call ${call.id} reported a gap without a cause`, first)
}

function checkWatch(replay: Replay, { path, recursive, events }: Persistent, call: Call, answers: Answers): void {
  const { reply } = call
  const what = `the ${recursive ? 'recursive ' : ''}persistent watch of call ${call.id} on ${path}`
  const isSet = reply !== undefined && !call.isCancelled && reply.result.type !== 'error'
  if (!isSet) {
    if (events[0] !== undefined) throw new Violation('G5', `${what} told something, and was never set`, events[0].order)
    return
  }
  const ended = replay.streams.get(call.stream)?.ended ?? Number.POSITIVE_INFINITY
  const isCounted = (zxid: bigint): boolean => !skips(replay, call, zxid)
  const expected = replay.changes
    .flatMap((change) => (change.zxid > reply.zxid ? eventsOf(change, { path, recursive }) : []))
    .filter(({ zxid }) => isCounted(zxid))
  let next = 0
  for (const { event, order } of events) {
    if (order > ended) break
    if (!isCounted(event.zxid) || isReserved(event.path)) continue
    const wanted = expected[next]
    if (wanted?.type !== event.type || wanted.path !== event.path || wanted.zxid !== event.zxid) {
      const instead = wanted === undefined ? 'nothing' : `${wanted.type} ${wanted.path} at ${wanted.zxid}`
      throw new Violation(
        'G5',
        `${what} told of ${event.type} ${event.path} at ${event.zxid} instead of ${instead}`,
        order,
      )
    }
    next += 1
    const early = answers.find(
      (answer) => answer.zxid >= event.zxid && answer.order > reply.order && answer.order < order,
    )
    if (early !== undefined)
      throw new Violation('G5', `${what} told of ${event.zxid} after the session was shown it`, order)
  }
  const missing = expected[next]
  const shown = missing && answers.find((answer) => answer.zxid >= missing.zxid && answer.order > reply.order)
  if (missing !== undefined && shown !== undefined && shown.order < ended)
    throw new Violation('G5', `${what} did not tell of ${missing.type} ${missing.path} at ${missing.zxid}`, shown.order)
}
