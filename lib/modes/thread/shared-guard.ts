/**
 * A shared-memory word that holds the state of one guarded znode: a lock, a leadership term or a job assignment.
 *
 * ```
 * unregistered --> registered --> started        any state --> gone
 * ```
 *
 * Invariant: either the main thread starts an assigned job or the member's thread requeues it, never both. Each thread
 * leaves `registered` by compare-and-swap, so only one succeeds. An `unregistered` guard cannot start, because the
 * member's thread may already have requeued the job. In that case, the thread sets `gone` instead of `registered` when
 * it receives the guard.
 */
const unregistered = 0
const registered = 1
const started = 2
const gone = 3

export class SharedGuard {
  readonly memory: SharedArrayBuffer
  readonly #word: Int32Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)) {
    this.memory = memory
    this.#word = new Int32Array(memory)
  }

  /** Whether the member's thread has not started tracking this znode yet. */
  get isPending(): boolean {
    return Atomics.load(this.#word, 0) === unregistered
  }

  get isStarted(): boolean {
    return Atomics.load(this.#word, 0) === started
  }

  get isGone(): boolean {
    return Atomics.load(this.#word, 0) === gone
  }

  /** Atomically marks the assigned job as started. Called by the main thread. Returns whether the job may start. */
  tryStart(): boolean {
    return Atomics.compareExchange(this.#word, 0, registered, started) === registered
  }

  /**
   * Records that the member's thread is now tracking the znode. That thread calls this method after checking whether
   * the znode still exists. Has no effect if the znode is already marked as gone.
   */
  markRegistered(): void {
    Atomics.compareExchange(this.#word, 0, unregistered, registered)
  }

  /**
   * Atomically revokes the job assignment, so that the main thread can no longer start the job. Called by the member's
   * thread. Returns false if the job has already started.
   */
  tryRevoke(): boolean {
    return Atomics.compareExchange(this.#word, 0, registered, gone) !== started
  }

  /** Called by the member's thread when the node has been deleted, or is about to be. */
  markGone(): void {
    Atomics.store(this.#word, 0, gone)
  }
}
