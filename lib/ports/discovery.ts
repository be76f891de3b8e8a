/**
 * Finds the addresses of other members without a static list, for example through DNS, a file or the application's own
 * registry. Discovered addresses are used only for connecting. They are never used to bootstrap an ensemble or to
 * compute a quorum.
 *
 * Contract:
 * - `find` returns the current addresses in any order. The result may be incomplete or stale, because the member polls
 *   repeatedly, and more often while it has no ensemble. Duplicates and the member's own address are harmless.
 * - If `find` cannot determine the addresses, it rejects with an error that gives the reason. The member then emits a
 *   warning and keeps using the previous addresses.
 * - If `signal` aborts, `find` rejects promptly and releases its resources. Calls never overlap.
 */
export interface Discovery {
  /** A nonempty, human-readable name of the source, for warnings and errors. */
  readonly description: string
  /**
   * The name to expect in the members' certificates, for sources that return IP addresses. By default a certificate
   * must contain the host of the dialled address.
   */
  readonly serverName?: string | undefined
  /** Resolves with the members' current addresses, in any order. */
  find(signal: AbortSignal): Promise<readonly string[]>
}
