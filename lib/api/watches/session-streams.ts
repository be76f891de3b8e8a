/** Routes a session's stream events and progress notifications to the sinks of its open streams. */
import type { Zxid } from '../../base/zxid.ts'
import type { SessionItem } from '../../ports/session-link.ts'
import { StreamWatermark } from './stream-watermark.ts'
import type { StreamSink } from './watch.ts'

export class SessionStreams {
  /** Called after each progress notification. */
  onProgress: (() => void) | undefined
  readonly #sinks = new Map<number, StreamSink>()
  /** The streams whose `openStream` call has not succeeded yet. Progress notifications do not apply to them. */
  readonly #opening = new Set<number>()
  /** The sinks that have an `onProgress` method, separated by the `merged` option of their streams. */
  readonly #progressSinks = { merged: new Map<number, StreamSink>(), plain: new Map<number, StreamSink>() }
  readonly #watermark = new StreamWatermark((id, through, isCovered) =>
    this.#sinks.get(id)?.onCoverage?.(through, isCovered),
  )

  /** The position of the streams that are covered by progress notifications (stream-watermark.ts). */
  get through(): Zxid {
    return this.#watermark.through
  }

  add(id: number, sink: StreamSink, isMerged: boolean): void {
    this.#sinks.set(id, sink)
    this.#opening.add(id)
    this.#watermark.add(id)
    if (sink.onProgress !== undefined) this.#progressSinks[isMerged ? 'merged' : 'plain'].set(id, sink)
  }

  onOpened(id: number): void {
    this.#opening.delete(id)
  }

  /** Removes a stream, and returns whether it was open. */
  delete(id: number): boolean {
    this.#opening.delete(id)
    this.#watermark.delete(id)
    this.#progressSinks.merged.delete(id)
    this.#progressSinks.plain.delete(id)
    return this.#sinks.delete(id)
  }

  onItem({ stream, events, through, merged, staysPulled, lagging }: Extract<SessionItem, { kind: 'stream' }>): void {
    if (lagging === undefined) {
      if (this.#sinks.has(stream)) this.#watermark.uncover(stream)
      this.#sinks.get(stream)?.onEvents(events, through, merged, staysPulled)
      return
    }
    const skipped = [...lagging, ...this.#opening]
    this.#watermark.onProgress(through, skipped)
    this.onProgress?.()
    notify(this.#progressSinks.merged, through, skipped)
    if (merged !== true) notify(this.#progressSinks.plain, through, skipped)
  }

  /** Ends all streams, because the session has ended. */
  end(state: 'lost' | 'closed'): void {
    const sinks = [...this.#sinks.values()]
    for (const id of this.#sinks.keys()) {
      this.#watermark.uncover(id)
      this.delete(id)
    }
    for (const sink of sinks) sink.onEnded(state)
  }
}

function notify(sinks: ReadonlyMap<number, StreamSink>, through: Zxid, skipped: readonly number[]): void {
  if (sinks.size === 0) return
  const isSkipped = new Set(skipped)
  for (const [id, sink] of sinks) if (!isSkipped.has(id)) sink.onProgress?.(through)
}
