/** The rules for watches and streams. Run `checkReads` first, which determines what each reply has shown. */
import { type History, lastIndexWhere, type PositionedChange, type Report, type Span } from '../history.ts'
import type { Call, Observed } from '../observed.ts'
import type { Change, StreamName, WatchName } from '../records.ts'
import { laterWriteRule } from './calls.ts'

/** The reply for a missing node does not show when it was read, so the records cannot tell these two faults apart. */
export const lateReadOrWatchRule = `${laterWriteRule}, or its watch skips the first change`

/** The positions whose events may be lost, because a watch has reported a gap at this line. */
interface Interruption {
  readonly line: number
  readonly from: number
  to: number
}

/** What a client's replies have shown by each line of its log, until it began to close. */
class Progress {
  readonly #firstLines = [{ position: 0, line: 0 }]
  readonly #interruptions: Interruption[] = []

  constructor({ records, calls }: Observed) {
    let life = 0
    for (const [line, record] of records.entries()) {
      if (record.type === 'closing') break
      const seen = this.#firstLines.at(-1)?.position ?? 0
      const open = this.#interruptions.findLast(({ to }) => to === Number.POSITIVE_INFINITY)
      if (record.type === 'lost') life += 1
      if (record.type === 'gap' && open === undefined)
        this.#interruptions.push({ line, from: seen, to: Number.POSITIVE_INFINITY })
      const call = record.type === 'result' ? calls[record.call - 1] : undefined
      if (call?.seen === undefined) continue
      // A write that was issued after the interruption is applied after the watches have been restored.
      if (open !== undefined && call.isWrite && call.life === life && call.line > open.line) open.to = call.seen
      if (call.seen > seen) this.#firstLines.push({ position: call.seen, line })
    }
  }

  /** The line of the first reply that reflects this position. */
  lineOf(position: number): number | undefined {
    return this.#firstLines[lastIndexWhere(this.#firstLines, (first) => first.position < position) + 1]?.line
  }

  interruptionAt(position: number): Interruption | undefined {
    return this.#interruptions.find(({ from, to }) => position > from && position <= to)
  }
}

const keyOf = ({
  position,
  change,
  path,
}: Omit<PositionedChange, 'position'> & { position: number | undefined }): string => `${position} ${change} ${path}`

const keyIn = (history: History, event: Change): string => keyOf({ ...event, position: history.exactly(event.zxid) })

export function checkWatches(observed: Observed, history: History, report: Report): void {
  const progress = new Progress(observed)
  let newest = 0n
  for (const record of observed.records) {
    if (record.type === 'closing') break
    if (record.type !== 'event' && record.type !== 'oneShot') continue
    const isInterrupted = [record.zxid, newest].some((zxid) => progress.interruptionAt(history.positionOf(zxid)))
    if (record.zxid >= newest) newest = record.zxid
    else if (!isInterrupted) report('events are out of order', record)
  }
  for (const watch of ['recursive', 'persistent'] as const) checkPersistent(observed, watch, progress, history, report)
  for (const call of observed.calls) checkOneShot(call, progress, history, report)
}

function checkPersistent(
  { records, calls, end }: Observed,
  watch: WatchName,
  progress: Progress,
  history: History,
  report: Report,
): void {
  const expected = history.eventsFor(watch).map((event): PositionedChange & { line?: number } => ({ ...event }))
  const byKey = new Map<string, typeof expected>()
  for (const event of expected) byKey.set(keyOf(event), [...(byKey.get(keyOf(event)) ?? []), event])
  for (const [line, record] of records.entries()) {
    if (record.type !== 'event' || record.watch !== watch) continue
    const matches = byKey.get(keyIn(history, record))
    const match = matches?.find((event) => event.line === undefined)
    if (match !== undefined) match.line = line
    else if (progress.interruptionAt(history.positionOf(record.zxid)) === undefined)
      report(
        matches === undefined ? 'persistent watch: event matches no change' : 'persistent watch: event is doubled',
        record,
      )
  }
  const start = calls.find(({ startsWatches }) => startsWatches)?.position ?? Number.POSITIVE_INFINITY
  const lastGap = records.findLastIndex((record) => record.type === 'gap' && record.watch === watch)
  for (const event of expected) {
    const due = event.position >= start ? progress.lineOf(event.position) : undefined
    if (due === undefined || (event.line ?? due) < due) continue
    const interruption = progress.interruptionAt(event.position)
    // A client that was killed may not have lived to report the gap.
    if (interruption !== undefined && (lastGap >= interruption.line || end === undefined)) continue
    report(
      event.line === undefined ? 'persistent watch: event is lost silently' : 'event follows a reply that reflects it',
      event,
    )
  }
}

function checkOneShot(call: Call, progress: Progress, history: History, report: Report): void {
  const { events, candidates, result } = call
  const [event, second] = events
  if (second !== undefined) report('one-shot watch fires twice', call)
  if (call.hasWatch !== true || candidates === undefined || result === undefined || result.code !== undefined) return
  const changes = candidates.map(({ next }) => next)
  if (changes.some((next) => next && progress.interruptionAt(next.from))) return
  const last = changes.at(-1)
  if (event === undefined) {
    if (last !== undefined && progress.lineOf(last.from) !== undefined) report('one-shot watch never fires', call)
    return
  }
  const position = history.positionOf(event.zxid)
  const endsWithEvent = ({ next }: Span) => next?.from === history.exactly(event.zxid) && next?.change === event.change
  if (event.line < result.line) report('one-shot watch fires before its read settles', call)
  else if (position <= (candidates[0]?.from ?? 0)) report('one-shot watch fires for a change that its read saw', call)
  else if (!candidates.some(endsWithEvent))
    report(
      call.lateCandidates?.some(endsWithEvent) ? lateReadOrWatchRule : 'one-shot watch skips the first change',
      call,
    )
  else if (event.line > (progress.lineOf(position) ?? event.line))
    report('event follows a reply that reflects it', call)
}

/** The most events that a stream can still have from its lost session: the reply to one pull. */
const bufferedMax = 256

export function checkStream({ records, end }: Observed, stream: StreamName, history: History, report: Report): void {
  const expected = history.eventsFor(stream)
  let [next, isListing, life, sinceLoss, replaysLeft] = [0, true, 0, 0, 0]
  for (const record of records) {
    if (record.type !== 'stream' || record.stream !== stream) continue
    sinceLoss = record.life === life ? sinceLoss + 1 : 0
    replaysLeft = sinceLoss > bufferedMax ? 0 : replaysLeft + record.life - life
    life = record.life
    if (record.change === 'gap' || record.change === 'synced') {
      isListing = record.change === 'gap'
      const synced = history.positionOf(record.zxid)
      next = expected.findLastIndex(({ position }) => position <= synced) + 1
    } else if (!isListing) {
      const key = keyIn(history, record)
      let index = next
      while (index < expected.length && keyOf(expected[index] as PositionedChange) !== key) index += 1
      if (index === expected.length) {
        // Each new session may start again at the first event of the transaction that was being delivered.
        const first = expected.findIndex(({ position }) => position === expected[next - 1]?.position)
        if (replaysLeft > 0 && first >= 0 && keyOf(expected[first] as PositionedChange) === key) {
          replaysLeft -= 1
          next = first + 1
        } else report('stream: event is doubled or out of order', record)
        continue
      }
      if (index > next) report('stream: event is lost', expected[next])
      next = index + 1
    }
  }
  if (end === undefined) return
  const isBehind = (expected[next]?.position ?? Number.POSITIVE_INFINITY) <= history.positionOf(end.zxid)
  if (isListing || isBehind) report('stream: event is lost', expected[next])
}
