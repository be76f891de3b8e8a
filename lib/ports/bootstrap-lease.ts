/**
 * Stores the bootstrap lease: a short text, kept outside the ensemble, that identifies the current ensemble and lists
 * its members' addresses. Replicas without fixed addresses use the lease to find the ensemble, and to replace the
 * ensemble after it is lost. The adapter treats the text as opaque. No text is ever written twice, so the text can
 * serve as its own version number.
 *
 * Contract:
 * - `replace` is an atomic compare-and-set across all processes. Among all calls that expect the same text, at most
 *   one resolves with `true`. A successful write is durable and is never rolled back.
 * - `read` may return a stale text, but must eventually return the latest text.
 * - If the store is unavailable, both methods reject with an error that gives the reason. They never report an
 *   unavailable store as a missing record (`undefined`) or as a conflict (`false`).
 * - If `signal` aborts, the call rejects promptly. A `replace` that was rejected or aborted may have taken effect, or
 *   may take effect later.
 */
export interface BootstrapLease {
  /** A nonempty, human-readable name of the record, for warnings and errors. */
  readonly description: string
  /**
   * Resolves with the serialized bootstrap lease, or with `undefined` if no lease has been stored. The result may be
   * stale.
   */
  read(signal: AbortSignal): Promise<string | undefined>
  /**
   * Atomically replaces the serialized bootstrap lease with `next` if the stored value equals `expected`, and resolves
   * with whether the write happened. Pass `undefined` as `expected` to write only if no lease has been stored yet.
   */
  replace(expected: string | undefined, next: string, signal: AbortSignal): Promise<boolean>
}
