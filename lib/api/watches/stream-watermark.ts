/**
 * Applies progress notifications to a session's streams in time proportional to the number of active streams.
 *
 * A notification advances every stream that it does not list as lagging. Those streams are *covered*: their position is
 * the shared `through`, and they are not visited again until they receive events or lag.
 */
import { type Zxid, zxidZero } from '../../base/zxid.ts'

/** Called when a stream becomes covered or stops being covered. The stream has all of its events up to `through`. */
type CoverageListener = (stream: number, through: Zxid, isCovered: boolean) => void

export class StreamWatermark {
  readonly #listener: CoverageListener
  #uncovered = new Set<number>()
  #through: Zxid = zxidZero

  constructor(listener: CoverageListener) {
    this.#listener = listener
  }

  /** The position of all covered streams. */
  get through(): Zxid {
    return this.#through
  }

  /** Registers a new stream. Earlier notifications do not apply to it. */
  add(stream: number): void {
    this.#uncovered.add(stream)
  }

  delete(stream: number): void {
    this.#uncovered.delete(stream)
  }

  /** Reports a covered stream's position to the listener, and detaches the stream from `through`. */
  uncover(stream: number): void {
    if (this.#uncovered.has(stream)) return
    this.#uncovered.add(stream)
    this.#listener(stream, this.#through, false)
  }

  onProgress(through: Zxid, lagging: readonly number[]): void {
    if (through < this.#through) return
    for (const stream of lagging) this.uncover(stream)
    const previous = this.#uncovered
    this.#uncovered = new Set(lagging)
    this.#through = through
    for (const stream of previous) if (!this.#uncovered.has(stream)) this.#listener(stream, through, true)
  }
}
