/**
 * The watches of the sessions that one member hosts. The table is not replicated: each member fires its own watches
 * from the changes of each applied entry.
 *
 * One-shot watches are removed when they fire. `data` and `exists` watches share a list, and fire on the next change to
 * the node. `children` watches fire when a child is created or deleted, or when the node itself is deleted. Persistent
 * watches remain: `persistent` reports changes to the node and to its list of children, and `persistent-recursive`
 * reports changes to the node and all its descendants, without `children` events. A session receives at most one event
 * per change and path, however many of its watches match.
 *
 * Events come in ZooKeeper's order: by change, and within a change the node before its parent. Callers decide what may
 * be watched: `exists` accepts a missing node, while `data` and `children` require a successful read. Callers also drop
 * the events for nodes that a session may not read (`FiredWatch.acl`).
 */

import { pushAll } from '../../base/arrays.ts'
import { unreachable } from '../../base/errors.ts'
import type { Zxid } from '../../base/zxid.ts'
import type { Acl } from './acl.ts'
import type { DataTree } from './data-tree.ts'
import { changedBelow, type EarlierTree, inOrderOfChanges, type MissedChange, missedAt } from './missed-changes.ts'
import type { TreeChange } from './operation.ts'
import { parentOf } from './path.ts'
import { erase, insert, PathIndex } from './path-index.ts'
import type { SessionId } from './session-id.ts'

/** A watch that stays registered after it fires: on one node, or on a node and all its descendants. */
export type PersistentWatchKind = 'persistent' | 'persistent-recursive'
/** A one-time watch (`data`, `exists`, `children`) or a persistent watch. */
export type WatchKind = 'data' | 'exists' | 'children' | PersistentWatchKind

/** A notification that a watched znode has changed. */
export interface WatchEvent {
  /** The kind of change. `children` means that a child of the node was created or deleted. */
  readonly type: 'created' | 'changed' | 'deleted' | 'children'
  /** The path of the affected node. */
  readonly path: string
  /** The zxid of the entry that made the change. */
  readonly zxid: Zxid
}

/** A watch event addressed to a session. All sessions that are notified of one change share the event object. */
export interface FiredWatch {
  readonly session: SessionId
  readonly event: WatchEvent
  /** The ACL of the event's node. The event is delivered only if the session may read the node. */
  readonly acl: Acl
  /** Set if the node is protected, and the event has consumed a one-shot watch. */
  readonly isOneShot?: true
}

/** The paths that a session watches, by kind of watch. Used to restore its watches after a reconnect. */
export type WatchRegistrations = { readonly [K in WatchKind]: readonly string[] }

export const watchKinds = ['data', 'exists', 'children', 'persistent', 'persistent-recursive'] as const

export function countOfAll(watched: WatchRegistrations): number {
  return watchKinds.reduce((sum, kind) => sum + watched[kind].length, 0)
}

/** Estimates the memory of these watches in bytes. */
export function weightOfAll(watched: WatchRegistrations): number {
  const weigh = (kind: WatchKind): ((path: string) => number) =>
    kind === 'persistent-recursive' ? weightOfDeepWatch : weightOfWatch
  return watchKinds.reduce((sum, kind) => watched[kind].reduce((all, path) => all + weigh(kind)(path), sum), 0)
}

export class WatchTable {
  readonly #data = new WatchList()
  readonly #children = new WatchList()
  readonly #persistent = new WatchList()
  readonly #recursive = new RecursiveWatchList()
  readonly #lists: readonly WatchList[] = [this.#data, this.#children, this.#persistent, this.#recursive]

  /** Registers a watch. Idempotent. */
  add(kind: WatchKind, session: SessionId, path: string): void {
    this.#listOf(kind).add(session, path)
  }

  has(kind: WatchKind, session: SessionId, path: string): boolean {
    return this.#listOf(kind).has(session, path)
  }

  pathsOf(kind: WatchKind, session: SessionId): Iterable<string> {
    return this.#listOf(kind).pathsOf(session)
  }

  /** Whether a persistent watch of the session reports the changes of this node. */
  reportsAlways(session: SessionId, path: string): boolean {
    return this.#persistent.has(session, path) || this.#recursive.above(path).some((sessions) => sessions.has(session))
  }

  /** Returns the path of a persistent watch of the session that reports the changes of this node. */
  persistentOver(session: SessionId, path: string): string | undefined {
    if (this.#persistent.has(session, path)) return path
    if (!this.reportsAlways(session, path)) return undefined
    let above = path
    while (!this.#recursive.has(session, above)) above = parentOf(above)
    return above
  }

  /** Removes a watch, and returns whether it existed. */
  remove(kind: WatchKind, session: SessionId, path: string): boolean {
    return this.#listOf(kind).remove(session, path)
  }

  /** Removes up to `max` watches of a session. Returns whether the session has watches left. */
  removeSession(session: SessionId, max: number = Number.POSITIVE_INFINITY): boolean {
    let left = max
    for (const list of this.#lists) left -= list.removeSession(session, left)
    return this.countOf(session) > 0
  }

  /** The number of watches that a session has. */
  countOf(session: SessionId): number {
    return this.#lists.reduce((sum, list) => sum + list.countOf(session), 0)
  }

  /** Estimates the memory of a session's watches in bytes. */
  weightOf(session: SessionId): number {
    return this.#lists.reduce((sum, list) => sum + list.weightOf(session), 0)
  }

  /** The number of watches across all sessions. */
  get size(): number {
    return this.#data.size + this.#children.size + this.#persistent.size + this.#recursive.size
  }

  get isEmpty(): boolean {
    return this.size === 0
  }

  /** Iterates over all watches. `exists` watches are reported as `data`. */
  *registrations(): Generator<readonly [session: SessionId, path: string, kind: WatchKind], void, undefined> {
    for (const kind of ['data', 'children', 'persistent', 'persistent-recursive'] as const) {
      for (const [session, path] of this.#listOf(kind).entries()) yield [session, path, kind]
    }
  }

  /** Returns the events that an entry's changes fire, in order, and removes the one-shot watches that fired. */
  trigger(changes: readonly TreeChange[], zxid: Zxid): FiredWatch[] {
    const fired: FiredWatch[] = []
    for (const change of changes) {
      if (this.isEmpty) break
      this.#triggerChange(change, zxid, fired)
    }
    return fired
  }

  /**
   * Returns the events that the watches missed when a snapshot replaced the tree `before` with `after`. As with
   * ordinary changes, a session receives each event once, however many of its watches match.
   */
  catchUp(before: EarlierTree, after: DataTree): FiredWatch[] {
    const trees = { before, after }
    const paths = new Set([...this.#data.paths(), ...this.#children.paths(), ...this.#persistent.paths()])
    for (const root of this.#recursive.paths()) {
      // Skip this subtree if an ancestor also has a recursive watch, because the ancestor's traversal includes the
      // subtree.
      if (this.#recursive.above(root).length > 1) continue
      for (const path of changedBelow(trees, root)) paths.add(path)
    }
    const missed: MissedChange[] = []
    for (const path of paths) pushAll(missed, missedAt(trees, path))
    const fired: FiredWatch[] = []
    for (const { type, path, zxid, acl } of missed.sort(inOrderOfChanges)) {
      if (type === 'children') this.#fireChildren(path, zxid, acl, fired)
      else this.#fireNode({ type, path, zxid }, acl, fired)
    }
    return fired
  }

  /**
   * Yields a unique key for each watch in `added` that the session does not have yet. `exists` and `data` watches on
   * the same path share a key.
   */
  *newOf(session: SessionId, added: WatchRegistrations): Generator<string, void, undefined> {
    for (const kind of watchKinds) {
      const list = kind === 'exists' ? 'data' : kind
      for (const path of added[kind]) if (!this.has(kind, session, path)) yield `${list} ${path}`
    }
  }

  addAll(session: SessionId, added: WatchRegistrations): void {
    for (const kind of watchKinds) for (const path of added[kind]) this.add(kind, session, path)
  }

  #triggerChange({ type, path, acl, parentAcl }: TreeChange, zxid: Zxid, fired: FiredWatch[]): void {
    this.#fireNode({ type, path, zxid }, acl, fired)
    if (type !== 'changed') this.#fireChildren(parentOf(path), zxid, parentAcl, fired)
  }

  /** Fires the watches on a node. A deletion also fires the node's `children` watches. */
  #fireNode(event: WatchEvent, acl: Acl, fired: FiredWatch[]): void {
    const { type, path } = event
    const once = this.#data.take(path)
    const notified = union([once, this.#persistent.of(path), this.#recursiveOf(path)])
    fire(fired, notified, once, event, acl)
    if (type !== 'deleted') return
    const ofChildren = this.#children.take(path)
    fire(fired, ofChildren, ofChildren, event, acl, notified)
  }

  #fireChildren(path: string, zxid: Zxid, acl: Acl, fired: FiredWatch[]): void {
    const once = this.#children.take(path)
    const notified = union([once, this.#persistent.of(path)])
    if (notified.size > 0) fire(fired, notified, once, { type: 'children', path, zxid }, acl)
  }

  /** The sessions with a recursive watch on `path` or one of its ancestors. */
  #recursiveOf(path: string): ReadonlySet<SessionId> {
    return this.#recursive.size === 0 ? noSessions : union(this.#recursive.above(path).toReversed())
  }

  #listOf(kind: WatchKind): WatchList {
    switch (kind) {
      case 'data':
      case 'exists':
        return this.#data
      case 'children':
        return this.#children
      case 'persistent':
        return this.#persistent
      case 'persistent-recursive':
        return this.#recursive
      default:
        return unreachable(kind)
    }
  }
}

/**
 * The estimated overhead of a watch in bytes, excluding its path. A recursive watch costs this much per path segment.
 */
const watchBytes = 200

export const weightOfWatch = (path: string): number => watchBytes + path.length

export function weightOfDeepWatch(path: string): number {
  let weight = path.length
  for (let slash = 0; slash !== -1; slash = path.indexOf('/', slash + 1)) weight += watchBytes
  return weight
}

const noSessions: ReadonlySet<SessionId> = new Set()

/** Returns the union of the sets, preserving insertion order. */
function union(sets: readonly ReadonlySet<SessionId>[]): ReadonlySet<SessionId> {
  let only = noSessions
  let all: Set<SessionId> | undefined
  for (const set of sets) {
    if (set.size === 0) continue
    if (only.size === 0) {
      only = set
      continue
    }
    all ??= new Set(only)
    for (const session of set) all.add(session)
  }
  return all ?? only
}

function fire(
  fired: FiredWatch[],
  sessions: ReadonlySet<SessionId>,
  once: ReadonlySet<SessionId>,
  event: WatchEvent,
  acl: Acl,
  suppressed: ReadonlySet<SessionId> = noSessions,
): void {
  for (const session of sessions) {
    if (suppressed.has(session)) continue
    fired.push(
      acl !== undefined && once.has(session) ? { session, event, acl, isOneShot: true } : { session, event, acl },
    )
  }
}

/** The map operations that `WatchList` needs for its index by path. */
type ByPath = Pick<PathIndex<Set<SessionId>>, 'get' | 'set' | 'delete' | 'keys'>

/** A set of watches, indexed both by path and by session. */
class WatchList {
  readonly #byPath: ByPath
  readonly #bySession = new Map<SessionId, Set<string>>()
  readonly #weights = new Map<SessionId, number>()
  readonly #weigh: (path: string) => number
  #size = 0

  constructor(byPath: ByPath = new Map<string, Set<SessionId>>(), weigh = weightOfWatch) {
    this.#byPath = byPath
    this.#weigh = weigh
  }

  get size(): number {
    return this.#size
  }

  paths(): Iterable<string> {
    return this.#byPath.keys()
  }

  pathsOf(session: SessionId): Iterable<string> {
    return this.#bySession.get(session) ?? []
  }

  *entries(): Generator<readonly [session: SessionId, path: string], void, undefined> {
    for (const [session, paths] of this.#bySession) for (const path of paths) yield [session, path]
  }

  countOf(session: SessionId): number {
    return this.#bySession.get(session)?.size ?? 0
  }

  weightOf(session: SessionId): number {
    return this.#weights.get(session) ?? 0
  }

  has(session: SessionId, path: string): boolean {
    return this.#byPath.get(path)?.has(session) ?? false
  }

  /** The sessions that watch a path, in registration order. */
  of(path: string): ReadonlySet<SessionId> {
    return this.#byPath.get(path) ?? noSessions
  }

  add(session: SessionId, path: string): void {
    if (this.has(session, path)) return
    insert(this.#byPath, path, session)
    insert(this.#bySession, session, path)
    this.#weights.set(session, this.weightOf(session) + this.#weigh(path))
    this.#size += 1
  }

  remove(session: SessionId, path: string): boolean {
    if (!this.has(session, path)) return false
    erase(this.#byPath, path, session)
    this.#erase(session, path)
    this.#size -= 1
    return true
  }

  /** Removes up to `max` watches of a session, and returns how many it removed. */
  removeSession(session: SessionId, max: number): number {
    let count = 0
    // Deleting the current element of a `Set` during iteration is safe.
    for (const path of this.#bySession.get(session) ?? []) {
      if (count >= max) break
      this.remove(session, path)
      count += 1
    }
    return count
  }

  /** Removes all watches on a path, and returns their sessions in registration order. */
  take(path: string): ReadonlySet<SessionId> {
    const sessions = this.#byPath.get(path)
    if (sessions === undefined) return noSessions
    this.#byPath.delete(path)
    for (const session of sessions) this.#erase(session, path)
    this.#size -= sessions.size
    return sessions
  }

  #erase(session: SessionId, path: string): void {
    erase(this.#bySession, session, path)
    if (this.#bySession.has(session)) this.#weights.set(session, this.weightOf(session) - this.#weigh(path))
    else this.#weights.delete(session)
  }
}

/** The recursive watches, which can be looked up from any descendant of the watched path. */
class RecursiveWatchList extends WatchList {
  readonly #index: PathIndex<Set<SessionId>>

  constructor(index = new PathIndex<Set<SessionId>>()) {
    super(index, weightOfDeepWatch)
    this.#index = index
  }

  /**
   * Returns the sessions with a recursive watch on `path` or an ancestor, as one set per watched path, ordered from the
   * root down.
   */
  above(path: string): readonly ReadonlySet<SessionId>[] {
    return this.#index.above(path)
  }
}
