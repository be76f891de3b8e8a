/**
 * Saves a remote client's view the reads that would follow its watch events. The first such event of a transaction
 * lists all changes that the session's persistent watches report, with the data and stats that its views would read.
 * Both are taken from the tree as the transaction has left it.
 *
 * The list is only a shortcut, and the events are the same without it. It is left out if the transaction or its values
 * are large, the client is slow, or the turn's read budget is spent. The view then reads, which coalesces changes.
 */
import type { Zxid } from '../../base/zxid.ts'
import { configurationOf } from '../../core/config/copy-access.ts'
import { mayWatchRollOut } from '../../core/config/redacted-copy.ts'
import type { Identity } from '../../core/tree/acl.ts'
import type { TreeChange } from '../../core/tree/operation.ts'
import { PathIndex } from '../../core/tree/path-index.ts'
import type { SessionId } from '../../core/tree/session-id.ts'
import type { WatchTable } from '../../core/tree/watch-table.ts'
import type { Znode } from '../../core/tree/znode.ts'
import type { CarriedChange, SessionOpening, WatchEvent, WatchKind } from '../../ports/session-link.ts'
import type { Replica } from '../replica.ts'
import { mayRead } from './read-access.ts'
import { bytesPerRead, type ReadScheduler } from './read-scheduler.ts'

/** The most changes of a transaction whose list is sent. */
const carriedChangesMax = 100
/** The estimated size of a listed change without its path and data. */
const bytesPerChange = 160

interface Host {
  readonly replica: Replica
  readonly watches: WatchTable
  readonly readScheduler: Pick<ReadScheduler, 'note' | 'mayReadAtOnce'>
}

interface Receiver {
  readonly id: SessionId
  readonly identities: readonly Identity[]
  readonly options: Pick<SessionOpening, 'hasRoomFor'>
}

export class CarriedChanges {
  readonly #host: Host
  readonly #session: Receiver
  /** The paths of the persistent watches that were added `withData`. */
  readonly #nodes = new Set<string>()
  readonly #subtrees = new PathIndex<true>()
  /** The zxid of the latest transaction whose list was considered. */
  #lastZxid: Zxid | undefined

  constructor(host: Host, session: Receiver) {
    this.#host = host
    this.#session = session
  }

  add(kind: WatchKind, path: string): void {
    if (kind === 'persistent') this.#nodes.add(path)
    else if (kind === 'persistent-recursive') this.#subtrees.set(path, true)
  }

  remove(kind: WatchKind, path: string): void {
    if (kind === 'persistent') this.#nodes.delete(path)
    else if (kind === 'persistent-recursive') this.#subtrees.delete(path)
  }

  /** Returns the list that an event carries, if any. `changes` are those of its transaction. */
  listFor({ path, zxid }: WatchEvent, changes: readonly TreeChange[]): CarriedChange[] | undefined {
    const {
      replica: { state },
      readScheduler,
    } = this.#host
    if (zxid === this.#lastZxid || !this.#wantsData(path)) return undefined
    this.#lastZxid = zxid
    if (!state.isWhole || state.lastZxid !== zxid || changes.length > carriedChangesMax) return undefined
    if (!readScheduler.mayReadAtOnce(changes.length)) return undefined
    const found = changes
      .filter((change) => this.#isReported(change, zxid))
      .map((change) => ({ type: change.type, path: change.path, node: this.#nodeOf(change) }))
    let bytes = 0
    for (const { path, node } of found) bytes += bytesPerChange + path.length + (node?.dataLength ?? 0)
    if (bytes === 0 || this.#session.options.hasRoomFor?.(bytes) !== true) return undefined
    readScheduler.note(bytes / bytesPerRead)
    return found.map(({ type, path, node }) =>
      node === undefined ? { type, path } : { type, path, data: node.copyOfData(), stat: node.stat() },
    )
  }

  #wantsData(path: string): boolean {
    return this.#nodes.has(path) || this.#subtrees.above(path).length > 0
  }

  #isReported({ type, path, acl }: TreeChange, zxid: Zxid): boolean {
    const { id, identities } = this.#session
    const { tree } = this.#host.replica.state
    if (!this.#host.watches.reportsAlways(id, path)) return false
    return mayRead(tree, path, acl, identities) || mayWatchRollOut(tree, { type, path, zxid }, identities)
  }

  /** Returns the changed node if its data is to be sent. Caches skip revisions, and may get a rollout only in part. */
  #nodeOf({ type, path }: TreeChange): Znode | undefined {
    if (type === 'deleted' || !this.#wantsData(path) || configurationOf(path) !== undefined) return undefined
    const { tree } = this.#host.replica.state
    const node = tree.find(path)
    // The transaction may have replaced the node with one that has another ACL.
    return node !== undefined && mayRead(tree, path, node.acl, this.#session.identities) ? node : undefined
  }
}
