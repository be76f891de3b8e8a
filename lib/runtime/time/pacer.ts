/**
 * Limits a long background job to a fraction of the elapsed time. The job alternates between working and pausing, and
 * each work period is proportional to the actual length of the previous pause. With a fixed slice per event-loop turn,
 * the job would get too much time in an idle process and too little when turns are long.
 *
 * Disk time is limited in the same way: after each write, the job rests for a multiple of the write's duration. A disk
 * that is slow, busy or compacting (LevelDB) therefore receives fewer writes.
 */

import type { Clock } from '../../ports/clock.ts'
import { sleep } from '../../system/sleep.ts'
import type { MemberLimits } from '../limits.ts'

type Pace = MemberLimits['checkpointPace']

/** The part of a `Pacer` that a background job uses. */
export type Pacing = Pick<Pacer, 'pause' | 'attend'>

export class Pacer {
  readonly #clock: Clock
  readonly #pace: Pace
  readonly #isUnlimited: (() => boolean) | undefined
  #worksUntil = 0
  #writing: Promise<void> = Promise.resolve()
  /** The duration of the last write. */
  #writeMs = 0

  /** While `isUnlimited` returns true, the job pauses only for one event-loop turn. */
  constructor(clock: Clock, pace: Pace, isUnlimited?: () => boolean) {
    this.#clock = clock
    this.#pace = pace
    this.#isUnlimited = isUnlimited
  }

  /** Resolves when the job may process its next slice. An urgent job skips the rest period after disk writes. */
  async pause(isUrgent: boolean): Promise<void> {
    if (this.#isUnlimited?.() === true) return new Promise((resolve) => this.#clock.defer(resolve))
    const { pauseMs, share, workMsMax } = this.#pace
    const since = this.#clock.now()
    if (since < this.#worksUntil) return
    const restMs = isUrgent ? 0 : await this.#restOfDisk()
    await sleep(this.#clock, Math.max(pauseMs, restMs))
    const now = this.#clock.now()
    this.#worksUntil = now + Math.min((now - since) * share, workMsMax)
  }

  async #restOfDisk(): Promise<number> {
    const { restPerWrite, restMsMax } = this.#pace
    await this.#writing
    const restMs = Math.min(this.#writeMs * restPerWrite, restMsMax)
    this.#writeMs = 0
    return restMs
  }

  /**
   * Times one of the background job's disk writes. The job's next pause waits for the write and is scaled by its
   * duration. Returns `write` unchanged.
   */
  attend(write: Promise<void>): Promise<void> {
    const since = this.#clock.now()
    const ended = (): void => {
      this.#writeMs = this.#clock.now() - since
    }
    // Ignore a failure here, because the job handles it.
    this.#writing = write.then(ended, ended)
    return write
  }
}
