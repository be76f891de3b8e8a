/**
 * A naive reference model of ZooKeeper's tree, written from its rules and sharing no code with the implementation. One
 * map holds all nodes by path, and a multi works on a copy. Every counter is stored explicitly, not derived.
 */

import type { ErrorCode } from '../../../../lib/base/errors.ts'
import type { AclEntry, Identity } from '../../../../lib/core/tree/acl.ts'
import type {
  EntryStamp,
  MultiOperation,
  Operation,
  OperationResult,
  SubOperation,
  SubResult,
} from '../../../../lib/core/tree/operation.ts'
import type { Stat } from '../../../../lib/core/tree/stat.ts'

interface Node {
  readonly data: Uint8Array | undefined
  readonly czxid: bigint
  readonly mzxid: bigint
  readonly ctime: number
  readonly mtime: number
  readonly version: number
  readonly owner: bigint
  /** The node's ACL. `undefined` is the open ACL. */
  readonly acl: readonly AclEntry[] | undefined
  readonly aversion: number
  readonly kind: 'plain' | 'container' | 'ttl'
  readonly ttlMs: number
  /** The log clock at the node's creation or last data change. */
  readonly touchedMs: number
  readonly pzxid: bigint
  /** The number of children created, which is also the next sequence number. */
  readonly creations: number
  /** The number of children deleted. */
  readonly deletions: number
  readonly children: ReadonlySet<string>
}

/** A change to one node. Changes are listed in the order in which they fire watches. */
export interface ModelChange {
  readonly type: 'created' | 'changed' | 'deleted'
  readonly path: string
  /**
   * Whether the node is world-readable after the change or before its deletion. `isParentReadable` says the same of its
   * parent.
   */
  readonly isReadable: boolean
  readonly isParentReadable: boolean
  /** The node's data after the change. */
  readonly data: Uint8Array | undefined
}

type Single = Exclude<OperationResult, { type: 'multi' | 'decide' }>

const fail = (code: ErrorCode, path?: string): Extract<OperationResult, { type: 'error' }> =>
  path === undefined ? { type: 'error', code } : { type: 'error', code, path }

const parentOf = (path: string): string => path.split('/').slice(0, -1).join('/') || '/'
const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1)
const isReserved = (path: string): boolean =>
  ['/', '/zookeeper', '/zookeeper/quota', '/zookeeper/config'].includes(path)
const validPath = /^\/$|^(\/(?!\.\.?(\/|$))[^/\p{Cc}\ud800-\uf8ff\ufff0-\u{10ffff}]+)+$/u
const ttlMsMax = 2 ** 40 - 1

const quotas = '/zookeeper/quota'
const limitsEnd = '/zookeeper_limits'
const limitsOf = (path: string): string => `${quotas}${path}${limitsEnd}`
const statsEnd = '/zookeeper_stats'
/** Whether a path counts towards quotas. The root and the `/zookeeper` subtree do not. */
const isCounted = (path: string): boolean => !/^$|^\/(?:zookeeper(?:\/.*)?)?$/.test(path)
const sizeOf = (data: Uint8Array | undefined): number => data?.length ?? 0

/** A number of nodes and bytes, used or added. */
interface Amount {
  readonly count: number
  readonly bytes: number
}

/** How long a container may wait for its first child. */
const unusedMsMax = 300_000

/** Whether an ACL grants a permission to any of these identities. */
export function isAllowed(
  acl: readonly AclEntry[] | undefined,
  wanted: string,
  identities: readonly Identity[] | undefined,
): boolean {
  const given = (entry: AclEntry): boolean => wanted.split('').some((letter) => entry.permissions.includes(letter))
  const isMeant = ({ scheme, id }: AclEntry): boolean =>
    (scheme === 'world' && id === 'anyone') ||
    identities?.some((one) => one.scheme === scheme && one.id === id) === true
  const isSuper = identities?.some(({ scheme }) => scheme === 'super') === true
  return acl === undefined || isSuper || acl.some((entry) => given(entry) && isMeant(entry))
}

/**
 * Resolves an ACL to its stored form. Supports only the schemes that the tests use: world, digest with or without a
 * colon, auth, and unknown schemes.
 */
function resolve(
  given: readonly AclEntry[] | undefined,
  identities: readonly Identity[] = [],
): readonly AclEntry[] | undefined | 'invalid' {
  if (given === undefined) return undefined
  const known = identities.filter(({ scheme }) => scheme === 'digest')
  const resolved = new Map<string, AclEntry>()
  for (const { scheme, id, permissions: letters } of given) {
    const permissions = ['c', 'd', 'r', 'w', 'a'].filter((letter) => letters.includes(letter)).join('')
    const isValid = (scheme === 'world' && id === 'anyone') || (scheme === 'digest' && id.includes(':'))
    const entries = scheme === 'auth' ? known.map((one) => ({ ...one, permissions })) : [{ scheme, id, permissions }]
    if (entries.length === 0 || (scheme !== 'auth' && !isValid)) return 'invalid'
    for (const entry of entries) resolved.set(`${entry.scheme} ${entry.id} ${entry.permissions}`, entry)
  }
  if (resolved.size === 0) return 'invalid'
  return [...resolved.keys()].join() === 'world anyone cdrwa' ? undefined : [...resolved.values()]
}

const blank: Omit<Node, 'children'> = {
  data: new Uint8Array(0),
  czxid: 0n,
  mzxid: 0n,
  ctime: 0,
  mtime: 0,
  version: 0,
  owner: 0n,
  acl: undefined,
  aversion: 0,
  kind: 'plain',
  ttlMs: 0,
  touchedMs: 0,
  pzxid: 0n,
  creations: 0,
  deletions: 0,
}

const readOnly: readonly AclEntry[] = [{ scheme: 'world', id: 'anyone', permissions: 'r' }]

export class ModelTree {
  #nodes = new Map<string, Node>([
    ['/', { ...blank, deletions: -1, children: new Set(['zookeeper']) }],
    ['/zookeeper', { ...blank, deletions: -2, children: new Set(['config', 'quota']) }],
    ['/zookeeper/config', { ...blank, acl: readOnly, children: new Set() }],
    ['/zookeeper/quota', { ...blank, children: new Set() }],
  ])
  #changes: ModelChange[] = []
  /** The space that the current multi has freed and not reused, by quota. */
  #freed = new Map<string, Amount>()
  #identities: readonly Identity[] | undefined

  paths(): string[] {
    return [...this.#nodes.keys()]
  }

  /** The paths of the containers and TTL nodes. */
  expirable(): string[] {
    return this.paths().filter((path) => this.#nodes.get(path)?.kind !== 'plain')
  }

  /** A quota's stats node contains its usage. The model expects no writes to such a node. */
  data(path: string): Uint8Array | undefined {
    const root = path.startsWith(quotas) && path.endsWith(statsEnd) ? path.slice(quotas.length, -statsEnd.length) : ''
    if (!this.#nodes.has(path) || !this.quotas().includes(root)) return this.#nodes.get(path)?.data
    const { count, bytes } = this.used(root)
    return new TextEncoder().encode(`count=${count},bytes=${bytes}`)
  }

  /** The paths that have a quota. */
  quotas(): string[] {
    const limits = this.paths().filter((path) => path.startsWith(quotas) && path.endsWith(limitsEnd))
    return limits.map((path) => path.slice(quotas.length, -limitsEnd.length)).filter(isCounted)
  }

  /** The path of the nearest enclosing quota, or the empty string if there is none. */
  #quotaOf(path: string): string {
    let at = isCounted(path) ? path : ''
    while (at !== '' && !this.#nodes.has(limitsOf(at))) at = at.slice(0, at.lastIndexOf('/'))
    return at
  }

  /** Counts the nodes and bytes whose nearest enclosing quota is `quota`. */
  used(quota: string): Amount {
    let [count, bytes] = [0, 0]
    for (const [path, { data }] of this.#nodes) {
      if (!path.startsWith(quota) || this.#quotaOf(path) !== quota) continue
      count += 1
      bytes += sizeOf(data)
    }
    return { count, bytes }
  }

  /** Whether `more` exceeds the quota. An amount of zero never does, nor an amount that the same multi has freed. */
  #exceeds(quota: string, more: Amount): boolean {
    if (quota === '') return false
    // A quota that omits a limit has that of its enclosing quota.
    const limit = (name: string, at = quota): number => {
      if (at === '') return Number.POSITIVE_INFINITY
      const text = new TextDecoder().decode(this.#nodes.get(limitsOf(at))?.data)
      const outer = this.#quotaOf(at.slice(0, at.lastIndexOf('/')))
      return Number(new RegExp(`${name}=(\\d+)`).exec(text)?.[1] ?? limit(name, outer))
    }
    const { count, bytes } = this.used(quota)
    const freed = this.#freed.get(quota) ?? { count: 0, bytes: 0 }
    const left = { count: freed.count - more.count, bytes: freed.bytes - Math.max(0, more.bytes) }
    this.#freed.set(quota, { count: Math.max(0, left.count), bytes: Math.max(0, left.bytes) })
    const isTooMany = left.count < 0 && count + more.count > limit('countHardLimit')
    return isTooMany || ((left.bytes < 0 || more.bytes < 0) && bytes + more.bytes > limit('byteHardLimit'))
  }

  stat(path: string): Stat | undefined {
    const node = this.#nodes.get(path)
    if (node === undefined) return undefined
    const { czxid, mzxid, pzxid, ctime, mtime, version, owner, creations, deletions, children } = node
    return {
      czxid,
      mzxid,
      pzxid,
      ctime,
      mtime,
      version,
      cversion: creations + deletions,
      aversion: node.aversion,
      ephemeralOwner: owner,
      dataLength: sizeOf(this.data(path)),
      numChildren: children.size,
    } as Stat
  }

  children(path: string): string[] | undefined {
    const children = this.#nodes.get(path)?.children
    return children === undefined ? undefined : [...children].sort()
  }

  descendants(path: string): string[] {
    const prefix = path === '/' ? '/' : `${path}/`
    return this.paths().filter((other) => other !== path && other.startsWith(prefix))
  }

  ephemerals(owner: bigint): string[] {
    return this.paths().filter((path) => this.#nodes.get(path)?.owner === owner)
  }

  /** Evaluates one entry. The changes are in the order in which they fire watches. */
  evaluate(
    operation: Operation,
    session: bigint,
    stamp: EntryStamp,
    identities?: readonly Identity[],
  ): { readonly result: OperationResult; readonly changes: readonly ModelChange[] } {
    this.#changes = []
    this.#identities = identities
    this.#freed = new Map()
    const budget = { pressure: isExempt(operation) ? undefined : stamp.pressure, hasRejected: false }
    this.#budget = budget
    const result = this.#evaluate(operation, session, stamp)
    return {
      result: { ...result, ...(budget.hasRejected && { budget: stamp.pressure?.budget }) },
      changes: this.#changes,
    }
  }

  #budget: { readonly pressure?: EntryStamp['pressure']; hasRejected: boolean } = { hasRejected: false }

  #rejectsGrowth(isQueued = false): boolean {
    this.#budget.hasRejected = this.#budget.pressure?.[isQueued ? 'includesShortQueues' : 'isFull'] === true
    return this.#budget.hasRejected
  }

  #evaluate(operation: Operation, session: bigint, stamp: EntryStamp): OperationResult {
    if (operation.type === 'multi') return this.#multi(operation, session, stamp)
    if (operation.type === 'closeSession') {
      for (const path of this.#inOrder(this.ephemerals(session))) this.#remove(path, stamp)
      return { type: 'closeSession' }
    }
    if (operation.type === 'setAcl') return this.#setAcl(operation)
    if (operation.type === 'decide') throw new Error('what decides has tests of its own')
    return this.#single(operation, session, stamp)
  }

  /** Sorts paths by czxid, then by path. */
  #inOrder(paths: readonly string[]): string[] {
    const madeAt = (path: string): bigint => this.#nodes.get(path)?.czxid ?? 0n
    return [...paths].sort((a, b) => (madeAt(a) === madeAt(b) ? (a < b ? -1 : 1) : madeAt(a) < madeAt(b) ? -1 : 1))
  }

  /** Publishes the ensemble's configuration. */
  publish(data: Uint8Array, { zxid, timeMs }: EntryStamp): ModelChange[] {
    const path = '/zookeeper/config'
    const node = this.#nodes.get(path) as Node
    this.#nodes.set(path, { ...node, data, mzxid: zxid, mtime: timeMs, version: -1 })
    return [{ type: 'changed', path, isReadable: true, isParentReadable: true, data }]
  }

  /**
   * Deletes the expired TTL nodes, as feature level 4 does: first the childless nodes, then the nodes that became
   * childless as a result.
   */
  endMortals({ clockMs, ...stamp }: EntryStamp): ModelChange[] {
    this.#changes = []
    const isOver = ([, node]: readonly [string, Node]): boolean =>
      node.kind === 'ttl' && node.children.size === 0 && clockMs >= node.touchedMs + node.ttlMs
    for (;;) {
      const over = [...this.#nodes].filter(isOver).map(([path]) => path)
      if (over.length === 0) return this.#changes
      for (const path of over.sort()) this.#remove(path, { clockMs, ...stamp })
    }
  }

  /** Deletes an expired node, if it still has this czxid. */
  reap(path: string, czxid: bigint, stamp: EntryStamp): ModelChange[] {
    const node = this.#nodes.get(path)
    if (node?.czxid !== czxid || node.children.size > 0) return []
    const ageMs = stamp.clockMs - node.touchedMs
    const isOver = node.kind === 'ttl' ? ageMs > node.ttlMs : node.creations > 0 || ageMs > unusedMsMax
    if (node.kind === 'plain' || !isOver) return []
    this.#changes = []
    this.#remove(path, stamp)
    return this.#changes
  }

  acl(path: string): readonly AclEntry[] | undefined {
    return this.#nodes.get(path)?.acl
  }

  #setAcl({ path, acl, version }: Extract<Operation, { type: 'setAcl' }>): Single {
    if (!validPath.test(path)) return fail('COORD_BAD_ARGUMENTS', path)
    const resolved = resolve(acl, this.#identities)
    if (resolved === 'invalid') return fail('COORD_INVALID_ACL', path)
    const node = this.#nodes.get(path)
    if (node === undefined) return fail('COORD_NO_NODE', path)
    if (!isAllowed(node.acl, 'a', this.#identities)) return fail('COORD_NO_AUTH', path)
    if (version !== -1 && version !== node.aversion) return fail('COORD_BAD_VERSION', path)
    this.#nodes.set(path, { ...node, acl: resolved, aversion: node.aversion + 1 })
    return { type: 'setAcl', stat: this.stat(path) as Stat }
  }

  #multi({ operations, ifHeld }: MultiOperation, session: bigint, stamp: EntryStamp): OperationResult {
    if (ifHeld !== undefined && this.#nodes.get(ifHeld.path)?.czxid !== ifHeld.czxid)
      return fail('COORD_LOCK_LOST', ifHeld.path)
    const before = new Map(this.#nodes)
    const results: SubResult[] = []
    for (const [index, operation] of operations.entries()) {
      const result = this.#single(operation, session, stamp)
      if (result.type === 'error') {
        this.#nodes = before
        this.#changes = []
        const done = results.map((): SubResult => ({ type: 'rolledBack' }))
        const undone = operations.slice(index + 1).map(() => fail('COORD_RUNTIME_INCONSISTENCY'))
        return { type: 'error', code: result.code, index, results: [...done, result, ...undone] }
      }
      results.push(result)
    }
    return { type: 'multi', results }
  }

  #single(operation: SubOperation, session: bigint, stamp: EntryStamp): Single {
    const { path } = operation
    if (operation.type === 'create') return this.#create(operation, session, stamp)
    if (operation.type === 'delete') return this.#delete(operation, stamp)
    if (!validPath.test(path)) return fail('COORD_BAD_ARGUMENTS', path)
    const node = this.#nodes.get(path)
    if (node === undefined) return fail('COORD_NO_NODE', path)
    const wanted = operation.type === 'check' ? 'r' : 'w'
    if (!isAllowed(node.acl, wanted, this.#identities)) return fail('COORD_NO_AUTH', path)
    const bytes = operation.type === 'setData' ? sizeOf(operation.data) - sizeOf(node.data) : 0
    if (this.#exceeds(this.#quotaOf(path), { count: 0, bytes })) return fail('COORD_QUOTA_EXCEEDED', path)
    if (operation.version !== -1 && operation.version !== node.version) return fail('COORD_BAD_VERSION', path)
    if (operation.type === 'check') return { type: 'check' }
    const { data } = operation
    if (bytes > 0 && sizeOf(data) > 512 && node.owner === 0n && this.#rejectsGrowth())
      return fail('COORD_QUOTA_EXCEEDED', path)
    const written = { data, mzxid: stamp.zxid, mtime: stamp.timeMs, touchedMs: stamp.clockMs }
    this.#nodes.set(path, { ...node, ...written, version: node.version + 1 })
    this.#note('changed', path, this.#nodes.get(path) as Node)
    return { type: 'setData', stat: this.stat(path) as Stat }
  }

  #create(operation: Extract<SubOperation, { type: 'create' }>, session: bigint, stamp: EntryStamp): Single {
    const { mode, data, parents, ttlMs } = operation
    const isExpirable = mode.endsWith('-ttl')
    const isPossible =
      isExpirable === (ttlMs !== undefined) && (ttlMs === undefined || (ttlMs > 0 && ttlMs <= ttlMsMax))
    if (!isPossible || !operation.path.includes('/')) return fail('COORD_BAD_ARGUMENTS', operation.path)
    const acl = resolve(operation.acl, this.#identities)
    if (acl === 'invalid') return fail('COORD_INVALID_ACL', operation.path)
    const parentPath = parentOf(operation.path)
    const parent = this.#nodes.get(parentPath)
    if (parent === undefined && parents !== true) return fail('COORD_NO_NODE', operation.path)
    const missing: string[] = []
    let above = parentPath
    for (; !this.#nodes.has(above); above = parentOf(above)) missing.unshift(above)
    if (!isAllowed(this.#nodes.get(above)?.acl, 'c', this.#identities)) return fail('COORD_NO_AUTH', operation.path)
    const number = mode.includes('sequential') ? `${parent?.creations ?? 0}`.padStart(10, '0') : ''
    const path = operation.path + number
    if (!validPath.test(path)) return fail('COORD_BAD_ARGUMENTS', operation.path)
    if (this.#nodes.has(path)) return fail('COORD_NODE_EXISTS', path)
    if (this.#nodes.get(above)?.owner !== 0n) return fail('COORD_NO_CHILDREN_FOR_EPHEMERALS', path)
    // Each new node counts towards its own quota, and only the last node has data.
    const own = this.#quotaOf(path)
    const counted = [...missing, path].map((at) => this.#quotaOf(at))
    const isTooMuch = counted.some((quota) => {
      const count = counted.filter((other) => other === quota).length
      return this.#exceeds(quota, { count, bytes: quota === own ? sizeOf(data) : 0 })
    })
    const isGrowth = mode.startsWith('persistent') && !path.startsWith('/zookeeper/')
    if (isTooMuch || (isGrowth && this.#rejectsGrowth(number !== ''))) return fail('COORD_QUOTA_EXCEEDED', path)
    for (const parentToBe of missing) this.#add(parentToBe, { acl, data: undefined }, stamp)
    const kind = isExpirable ? 'ttl' : mode === 'container' ? 'container' : 'plain'
    const owner = mode.startsWith('ephemeral') ? session : 0n
    this.#add(path, { acl, data, owner, kind, ttlMs: ttlMs ?? 0 }, stamp)
    return { type: 'create', path, stat: this.stat(path) as Stat }
  }

  #delete({ path, version, recursive }: Extract<SubOperation, { type: 'delete' }>, stamp: EntryStamp): Single {
    if (!path.includes('/') || isReserved(path)) return fail('COORD_BAD_ARGUMENTS', path)
    const parent = this.#nodes.get(parentOf(path))
    if (parent === undefined) return fail('COORD_NO_NODE', path)
    if (!isAllowed(parent.acl, 'd', this.#identities)) return fail('COORD_NO_AUTH', path)
    const node = this.#nodes.get(path)
    if (node === undefined) return fail('COORD_NO_NODE', path)
    if (version !== -1 && version !== node.version) return fail('COORD_BAD_VERSION', path)
    if (node.children.size > 0 && recursive !== true) return fail('COORD_NOT_EMPTY', path)
    // Deleting children needs the permission `d` on each parent.
    const all = this.#walk(path)
    const guarded = all.find((at) => {
      const { children, acl } = this.#nodes.get(at) as Node
      return children.size > 0 && !isAllowed(acl, 'd', this.#identities)
    })
    if (guarded !== undefined) return fail('COORD_NO_AUTH', guarded)
    const quota = this.#quotaOf(path)
    const { count, bytes } = this.#freed.get(quota) ?? { count: 0, bytes: 0 }
    if (all.length === 1) this.#freed.set(quota, { count: count + 1, bytes: bytes + sizeOf(node.data) })
    for (const at of all.reverse()) this.#remove(at, stamp)
    return { type: 'delete' }
  }

  /** Lists a subtree in pre-order, with siblings sorted by name. */
  #walk(path: string): string[] {
    return [path, ...(this.children(path) ?? []).flatMap((name) => this.#walk(`${path}/${name}`))]
  }

  #add(path: string, given: Partial<Node>, { zxid, timeMs, clockMs }: EntryStamp): void {
    const stamped = { czxid: zxid, mzxid: zxid, pzxid: zxid, ctime: timeMs, mtime: timeMs, touchedMs: clockMs }
    this.#nodes.set(path, { ...blank, ...given, ...stamped, children: new Set() })
    const parent = this.#nodes.get(parentOf(path)) as Node
    const children = new Set(parent.children).add(nameOf(path))
    this.#nodes.set(parentOf(path), { ...parent, creations: parent.creations + 1, pzxid: zxid, children })
    this.#note('created', path, this.#nodes.get(path) as Node)
  }

  #note(type: ModelChange['type'], path: string, node: Node): void {
    const isReadable = isAllowed(node.acl, 'r', [])
    const isParentReadable = isAllowed(this.#nodes.get(parentOf(path))?.acl, 'r', [])
    const data = type === 'created' ? this.data(path) : node.data
    this.#changes.push({ type, path, isReadable, isParentReadable, data })
  }

  #remove(path: string, { zxid }: EntryStamp): void {
    const node = this.#nodes.get(path) as Node
    // Once the limits node is deleted, the stats node keeps its last value.
    const shown = path.startsWith(quotas) && path.endsWith(limitsEnd) ? path.replace(/_limits$/, '_stats') : ''
    const stats = this.#nodes.get(shown)
    if (stats !== undefined) this.#nodes.set(shown, { ...stats, data: this.data(shown) })
    this.#nodes.delete(path)
    const parent = this.#nodes.get(parentOf(path)) as Node
    const children = new Set(parent.children)
    children.delete(nameOf(path))
    this.#nodes.set(parentOf(path), { ...parent, deletions: parent.deletions + 1, pzxid: zxid, children })
    this.#note('deleted', path, node)
  }
}

/** Whether the memory budget admits an operation even if it adds data. */
function isExempt(operation: Operation): boolean {
  if (operation.type !== 'multi') return false
  const { ifHeld, operations } = operation
  return (
    ifHeld !== undefined ||
    operations.some((item) => (item.type === 'create' ? item.mode.startsWith('ephemeral') : item.type !== 'setData'))
  )
}
