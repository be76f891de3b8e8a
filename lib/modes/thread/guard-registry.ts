/**
 * The member thread's registry of guards. A guard is a shared-memory flag for a znode that the main thread depends on,
 * such as a lock or a job assignment. shared-guard.ts states the invariant that guards enforce.
 */
import type { Member } from '../../runtime/member.ts'
import type { GuardedNode } from '../../runtime/sessions/node-guards.ts'
import type { SharedGuard } from './shared-guard.ts'

export type NodeId = Pick<GuardedNode, 'path' | 'czxid'>

/** Notified when the main thread starts or stops guarding a znode, such as a lock node or a job assignment. */
export interface GuardListener {
  onGuard(node: NodeId): void
  onUnguard(path: string): void
}

interface Entry extends GuardedNode {
  readonly shared: SharedGuard
}

const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/'))

export class GuardRegistry {
  listener: GuardListener | undefined
  readonly #member: Pick<Member, 'sessions' | 'state'>
  /** The shared-memory flags (guards), by znode path. An entry is removed when its node is deleted from the replica. */
  readonly #entries = new Map<string, readonly Entry[]>()
  /**
   * Maps each job worker's inbox (the parent znode of its assigned jobs) to the highest czxid of any job assignment
   * that was revoked from that worker. The replica is not a reliable record of revocations, because the write that
   * requeues a job may still be in flight, or may not have been replayed yet after a reload.
   *
   * This high-water mark also prevents older assignments from starting, even if they were never revoked. That is
   * harmless, because the worker requeues those jobs.
   */
  readonly #revokedThrough = new Map<string, bigint>()

  constructor(member: Pick<Member, 'sessions' | 'state'>) {
    this.#member = member
  }

  /**
   * Starts tracking a znode's shared-memory flag. The flag is set to `gone` immediately if the node has already been
   * deleted or its job assignment revoked.
   */
  add({ path, czxid }: NodeId, shared: SharedGuard): void {
    const gone = (): void => {
      shared.markGone()
      this.#drop({ path, czxid })
    }
    const entry: Entry = { path, czxid, shared, gone }
    this.#entries.set(path, [...this.#entriesAt(path), entry])
    this.#member.sessions.guards.add(entry, this.#member.state)
    // Check whether the job assignment was revoked before its shared-memory flag was registered. Skip flags that are
    // already registered: the main thread resends them after a reconnect, and their jobs may be running.
    if (shared.isPending && czxid <= (this.#revokedThrough.get(parentOf(path)) ?? -1n)) shared.markGone()
    this.listener?.onGuard(entry)
  }

  delete(path: string, czxid: bigint): void {
    this.#drop({ path, czxid })
    this.#member.sessions.guards.delete(path, czxid)
    // If `path` is a job worker's inbox (the parent znode of its assigned jobs), forget which assignments were revoked
    // from that worker. This is safe because an inbox is tracked until the worker has finished its last job.
    this.#revokedThrough.delete(path)
    this.listener?.onUnguard(path)
  }

  hasStarted(path: string): boolean {
    return this.#entriesAt(path).some(({ shared }) => shared.isStarted)
  }

  /**
   * Tries to revoke a job assignment. Returns false if the main thread has already started the job. Otherwise the job
   * can no longer start, and the caller may requeue it.
   */
  tryRevoke(node: NodeId): boolean {
    if (!this.#entriesOf(node).every(({ shared }) => shared.tryRevoke())) return false
    const inbox = parentOf(node.path)
    if (node.czxid > (this.#revokedThrough.get(inbox) ?? 0n)) this.#revokedThrough.set(inbox, node.czxid)
    return true
  }

  #drop({ path, czxid }: NodeId): void {
    const remaining = this.#entriesAt(path).filter((entry) => entry.czxid !== czxid)
    if (remaining.length === 0) this.#entries.delete(path)
    else this.#entries.set(path, remaining)
  }

  #entriesAt(path: string): readonly Entry[] {
    return this.#entries.get(path) ?? []
  }

  #entriesOf({ path, czxid }: NodeId): readonly Entry[] {
    return this.#entriesAt(path).filter((entry) => entry.czxid === czxid)
  }
}
