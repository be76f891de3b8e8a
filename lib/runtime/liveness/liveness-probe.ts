/**
 * The interface through which a member detects the death of processes on its machine. Simulations provide their own
 * implementation.
 */

/**
 * The result of a liveness check. `unseen`: the process can never be observed from here. `unsure`: the check was
 * inconclusive and will be retried.
 */
export type LivenessState = 'alive' | 'dead' | 'unseen' | 'unsure'

export interface LivenessProbe {
  /**
   * Returns this process's incarnation: a unique id of at most 256 characters, which other processes pass to `watch`.
   * Returns undefined if the platform does not support liveness detection.
   */
  own(crashDelayMs: number): string | undefined
  /** Ends one use of the incarnation that `own` returned. Call it only when no session refers to that incarnation. */
  leave(): void
  /** Returns how long the process's sessions stay open after the process has died, in milliseconds. */
  crashDelayMsOf(incarnation: string): number
  /**
   * Calls `found` asynchronously with the initial state and with every change. The states `dead` and `unseen` are
   * final. Returns a function that stops watching.
   */
  watch(incarnation: string, found: (state: LivenessState) => void): () => void
}
