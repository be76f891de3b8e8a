/**
 * The interfaces through which a process learns about locks granted by the previous process at the same endpoint
 * (system/endpoint.ts).
 *
 * - A member claims its endpoints for as long as it runs. The next process at a port therefore waits for the previous
 *   process to exit, even if that process has closed the port and is only finishing its work.
 * - While a member's clients own ephemeral nodes, the member lists their sessions in a holder file. The next process
 *   reads the file after the writer has exited.
 */

import type { Zxid } from '../../base/zxid.ts'
import type { Endpoint } from '../../system/endpoint.ts'

/**
 * The maximum time by which the timestamp in the lock holder file may lag behind the last confirmed session
 * renewal, in milliseconds.
 */
export const slackMs = 50

/** A client session that owns ephemeral nodes, such as locks. */
export interface Holder {
  /** The session's id, in decimal. */
  readonly session: string
  readonly timeoutMs: number
  /**
   * Hashes that identify the client: `owner` is a hash of the client's owner id, and `proof` is derived from the
   * session password. Both are undefined while more than one client may be using the session, for example during a
   * session takeover.
   */
  readonly owner?: string | undefined
  readonly proof?: string | undefined
  /**
   * The unique id of the running process that owns the session. The id changes on every restart. Set only if the
   * session ends when that process dies.
   */
  readonly life?: string | undefined
}

export interface HolderFile {
  readonly places: readonly string[]
  /** The cluster id, and the last zxid that was durable in the member's store when the file was written. */
  readonly cluster: string
  readonly zxid: Zxid
  /**
   * `writer` is this file's unique id, and `member` is the id of the member that wrote the file (lineage.ts). Both are
   * undefined in files from release 0.2.0 and earlier.
   */
  readonly writer?: string | undefined
  readonly member?: string | undefined
  readonly holders: readonly Holder[]
}

/** A list of lock holders that another process wrote. */
export interface FoundHolderFile extends HolderFile {
  readonly name: string
  /** The time since the file was last renewed, in milliseconds. */
  readonly ageMs: number
  /** Whether the file has been rewritten since it was read, which means that its writer is still running. */
  isRenewed(): boolean
  remove(): void
}

export interface OwnHolderFile {
  /** The file's id, which is unique among all processes, including those on other machines. */
  readonly id: string
  /**
   * Overwrites the file and refreshes its timestamp. Throws if the write fails with an error that is worth retrying.
   */
  write(holderFile: HolderFile): void
  remove(): void
}

export interface EndpointClaim {
  /**
   * Resolves when this process has claimed the endpoint, or when the endpoint's current owner turns out to listen on a
   * different address and so does not conflict. Undefined if the claim succeeded immediately.
   */
  readonly waiting: Promise<void> | undefined
  /** The unexpected error that made the last attempt to claim the endpoint fail. */
  readonly obstacle?: string | undefined
  /** Whether another process is waiting for this process to release the endpoint. */
  readonly isContended: boolean
  release(): void
}

export interface EndpointClaimHandlers {
  /**
   * Called when another process has taken over the endpoint and is waiting for this process to exit. Returns this
   * member's cluster id.
   */
  contended(): string
  /** Called when the previous process still owns the endpoint. `cluster` is the cluster id of that process. */
  held(cluster: string): void
}

/**
 * The endpoints (ports, sockets or directories) at which other processes can find a member. A single directory yields
 * two endpoints, one identified by its path and the other by its inode.
 */
export type MemberLocation = readonly Endpoint[]

export interface HolderFiles {
  claim(endpoint: Endpoint, handlers: EndpointClaimHandlers): EndpointClaim
  begin(): OwnHolderFile
  /**
   * Returns the lists of lock holders that other processes wrote. Throws on an unexpected error, because the result
   * could be incomplete.
   */
  find(): readonly FoundHolderFile[]
  /**
   * Records that this member alone forms a quorum and has served clients. The marker lasts until the returned function
   * is called or the process exits.
   */
  markSoleMember(): () => void
  /** Whether a member that has called `markSoleMember` may be running on this machine. */
  hasSoleMember(): boolean
}
