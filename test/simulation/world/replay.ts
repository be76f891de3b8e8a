/**
 * Replays the committed log on the model to compute the expected result of every entry and read, and the entry of each
 * write. The checks compare these with what members and applications observed.
 */
import type { ReadResult } from '../../../lib/ports/session-link.ts'
import { isAllowed, type ModelChange } from '../../unit/core/tree/model.ts'
import { type Attribution, attribute } from './attribution.ts'
import type { Call, Entry, History, Stream } from './history.ts'
import { type Effect, ModelEnsemble } from './model/ensemble.ts'

export interface Replayed {
  readonly entry: Entry
  readonly effect: Effect
}

/** A change of a node, as a watch would see it. */
export interface PathChange {
  readonly zxid: bigint
  readonly type: ModelChange['type'] | 'children'
  /** If `false`, the change consumes the watch without firing it. */
  readonly isReadable: boolean
}

/** A change, as a stream reports it. */
export interface LoggedChange extends ModelChange {
  readonly zxid: bigint
}

/** A node in a stream's initial state. */
export interface StatedNode {
  readonly zxid: bigint
  readonly data: Uint8Array | undefined
}

export class Replay {
  readonly history: History
  /** The entries with their expected effects, in log order. */
  readonly log: readonly Replayed[]
  readonly model: ModelEnsemble = new ModelEnsemble()
  readonly streams: ReadonlyMap<number, Stream>
  /** All changes, in log order. */
  readonly changes: readonly LoggedChange[]
  /** The changes of ACLs that made a hidden node readable, in log order. */
  readonly reopenings: { readonly zxid: bigint; readonly path: string }[] = []
  readonly #statements = new Map<string, ReadonlyMap<string, StatedNode>>()
  #attribution: Attribution | undefined
  readonly #expected = new Map<number, ReadResult>()
  readonly #changes = new Map<string, PathChange[]>()

  constructor(history: History) {
    this.history = history
    this.streams = new Map(history.streams.map((stream) => [stream.id, stream]))
    const entries = [...history.entries].sort((a, b) => compare(a.zxid, b.zxid))
    const reads = history.calls
      .filter(({ request, reply }) => request.kind === 'read' && reply !== undefined)
      .sort((a, b) => compare(a.reply?.zxid ?? 0n, b.reply?.zxid ?? 0n))
    const statements = statementsIn(history)
    let next = 0
    const readUpTo = (before: bigint): void => {
      for (let asked = statements[0]; asked !== undefined && asked.zxid < before; asked = statements[0]) {
        this.#state(asked)
        statements.shift()
      }
      for (let call = reads[next]; call !== undefined && (call.reply?.zxid ?? 0n) < before; call = reads[next]) {
        this.#read(call)
        next += 1
      }
    }
    this.log = entries.map((entry) => {
      readUpTo(entry.zxid)
      const { zxid, timeMs, clockMs, pressure, request } = entry
      const path = request.type === 'write' && request.operation.type === 'setAcl' ? request.operation.path : undefined
      const wasHidden = path !== undefined && this.#isHidden(path)
      const effect = this.model.apply(request, { zxid, timeMs, clockMs, pressure } as never)
      if (wasHidden && !this.#isHidden(path)) this.reopenings.push({ zxid, path })
      this.#noteChanges(zxid, effect.changes)
      return { entry, effect }
    })
    readUpTo(1n << 64n)
    this.changes = this.log.flatMap(({ entry: { zxid }, effect }) =>
      effect.changes.map((change) => ({ ...change, zxid })),
    )
  }

  /**
   * The world-readable nodes at or below a path. Available only for zxids at which a stream emitted its initial state.
   */
  stated(path: string, recursive: boolean, zxid: bigint): ReadonlyMap<string, StatedNode> | undefined {
    return this.#statements.get(keyOf({ path, recursive, zxid }))
  }

  /** The mapping from writes to log entries. Throws a `Violation` if no valid mapping exists. */
  get attribution(): Attribution {
    this.#attribution ??= attribute(this.history, this.log)
    return this.#attribution
  }

  /** The expected result of a read, at the zxid at which it was served. */
  expected(call: Call): ReadResult | undefined {
    return this.#expected.get(call.id)
  }

  /** The first change to a node after the given zxid that would trigger a watch of this kind. */
  firstChange(path: string, kind: 'data' | 'exists' | 'children', after: bigint): PathChange | undefined {
    return this.#changes.get(path)?.find((change) => change.zxid > after && isHeard(kind, change))
  }

  /** All changes in a zxid range that would trigger a watch of this kind. */
  changesAt(path: string, kind: 'data' | 'exists' | 'children', from: bigint, through: bigint): readonly PathChange[] {
    const changes = this.#changes.get(path) ?? []
    return changes.filter((change) => from <= change.zxid && change.zxid <= through && isHeard(kind, change))
  }

  #isHidden(path: string): boolean {
    const { tree } = this.model
    return tree.stat(path) !== undefined && !isAllowed(tree.acl(path), 'r', [])
  }

  #state(asked: Statement): void {
    const { tree } = this.model
    const below = asked.recursive ? tree.descendants(asked.path) : []
    const stated = new Map<string, StatedNode>()
    for (const path of [asked.path, ...below]) {
      const stat = tree.stat(path)
      if (stat !== undefined && isAllowed(tree.acl(path), 'r', []))
        stated.set(path, { zxid: stat.mzxid, data: tree.data(path) })
    }
    this.#statements.set(keyOf(asked), stated)
  }

  #read(call: Call): void {
    if (call.request.kind !== 'read') return
    const session = this.streams.get(call.stream)?.session ?? 0n
    const expected = this.model.read(call.request.read, session)
    if (expected !== undefined) this.#expected.set(call.id, expected)
  }

  #noteChanges(zxid: bigint, changes: readonly ModelChange[]): void {
    for (const { type, path, isReadable, isParentReadable } of changes) {
      const parent = path.slice(0, Math.max(1, path.lastIndexOf('/')))
      this.#noteChange(path, { zxid, type, isReadable })
      if (type !== 'changed') this.#noteChange(parent, { zxid, type: 'children', isReadable: isParentReadable })
    }
  }

  #noteChange(path: string, change: PathChange): void {
    const list = this.#changes.get(path)
    if (list === undefined) this.#changes.set(path, [change])
    else list.push(change)
  }
}

function isHeard(kind: 'data' | 'exists' | 'children', { type }: PathChange): boolean {
  return kind === 'children' ? type === 'children' || type === 'deleted' : type !== 'children'
}

interface Statement {
  readonly path: string
  readonly recursive: boolean
  readonly zxid: bigint
}

const keyOf = ({ path, recursive, zxid }: Statement): string => `${zxid} ${recursive} ${path}`

/** The initial states that streams emitted completely, sorted by zxid. */
function statementsIn({ stretches }: History): Statement[] {
  const asked = stretches.flatMap(({ path, recursive, events }) =>
    events.flatMap(({ event }) => (event.type === 'synced' ? [{ path, recursive, zxid: event.zxid }] : [])),
  )
  return asked.sort((a, b) => compare(a.zxid, b.zxid))
}

export function compare(a: bigint, b: bigint): number {
  return a < b ? -1 : Number(a > b)
}
