/**
 * A session gets no events for nodes that it may not read, so its streams and persistent watches report a gap when it
 * gains access. The gap does not tell how many changes were hidden, or when.
 */
import { type Zxid, zxidZero } from '../../base/zxid.ts'
import { type Acl, areSame, type Identity, isPermitted } from '../../core/tree/acl.ts'
import type { DataTree } from '../../core/tree/data-tree.ts'
import { followsParent } from '../../core/tree/inherited-acl.ts'
import type { WriteRequest } from '../../core/tree/operation.ts'
import { parentOf } from '../../core/tree/path.ts'
import type { Znode } from '../../core/tree/znode.ts'
import type { Replica } from '../replica.ts'

export interface AclChange {
  readonly zxid: Zxid
  readonly path: string
  readonly before: Acl
  readonly after: Acl
}

/** What a stream or a persistent watch covers. */
export interface Watched {
  readonly path: string
  readonly recursive: boolean
}

/** The number of ACL changes across which a stream or watch can resume. */
const aclChangesMax = 1000
/** The number of paths with hidden changes that a stream or session remembers. */
const hiddenPathsMax = 100
/** The number of watched descendants that are checked for a new identity. Any others count as opened. */
const checkedNodesMax = 10_000

/** The recent changes of ACLs that may have let someone read. Every member records them, so they outlast a failover. */
export class AclChanges {
  readonly #recent: AclChange[] = []
  #forgottenThrough: Zxid = zxidZero
  #applying: Omit<AclChange, 'after'> | undefined

  beforeWrite(replica: Pick<Replica, 'state'>, zxid: Zxid, { operation }: WriteRequest): void {
    if (operation.type !== 'setAcl') return
    const before = replica.state.tree.find(operation.path)?.acl
    if (before !== undefined) this.#applying = { zxid, path: operation.path, before }
  }

  /** Returns the change that the entry has made, if any. */
  onApplied(replica: Pick<Replica, 'state'>): AclChange | undefined {
    const applying = this.#applying
    if (applying === undefined) return undefined
    this.#applying = undefined
    const node = replica.state.tree.find(applying.path)
    if (node === undefined || areSame(applying.before, node.acl)) return undefined
    const change = { ...applying, after: node.acl }
    if (this.#recent.push(change) > aclChangesMax) this.#forgottenThrough = (this.#recent.shift() as AclChange).zxid
    return change
  }

  /** Whether a change after `zxid` may have opened one of the watched nodes to these identities, whatever it inherited then. */
  hasOpened(zxid: Zxid, identities: readonly Identity[], watched: readonly Watched[]): boolean {
    if (zxid < this.#forgottenThrough) return watched.length > 0
    return this.#recent
      .slice(this.#recent.findLastIndex((change) => change.zxid <= zxid) + 1)
      .filter((change) => admits(change, identities))
      .some(({ path }) => watched.some((one) => covers(one, path) || isBelow(one.path, path)))
  }
}

/** Whether the change lets these identities read more. Whoever may create below a node may read a recipe's nodes there. */
export function admits({ before, after }: AclChange, identities: readonly Identity[]): boolean {
  if (isPermitted(before, 'r', identities)) return false
  return (
    isPermitted(after, 'r', identities) ||
    (isPermitted(after, 'c', identities) && !isPermitted(before, 'c', identities))
  )
}

const isBelow = (path: string, above: string): boolean => above === '/' || path.startsWith(`${above}/`)

const covers = ({ path, recursive }: Watched, node: string): boolean =>
  node === path || (recursive && isBelow(node, path))

/** Whether the ACL of the node at `path` applies to a watched node, which may inherit it. */
export function reaches(tree: DataTree, path: string, watched: Watched): boolean {
  if (covers(watched, path)) return true
  if (!isBelow(watched.path, path)) return false
  for (let at = tree.findNearest(watched.path).path; isBelow(at, path) && at !== path; at = parentOf(at))
    if (!followsParent(tree.existing(at).acl)) return false
  return true
}

/**
 * Returns a test of whether new identities have opened a watched node. It looks at the tree, because what was hidden in
 * an earlier session or on another member is not known.
 */
export function openedBy(
  tree: DataTree,
  before: readonly Identity[],
  after: readonly Identity[],
): (watched: Watched) => boolean {
  let nodesLeft = checkedNodesMax
  return ({ path, recursive }) => {
    const nearest = tree.findNearest(path)
    const nodes: Readonly<Znode>[] = [nearest.node]
    for (const node of nodes) {
      if (isPermitted(node.acl, 'r', after) && !isPermitted(node.acl, 'r', before)) return true
      if (!recursive || nearest.path !== path) return false
      nodesLeft -= node.numChildren
      if (nodesLeft < 0) return true
      for (const [, child] of tree.childrenOf(node)) nodes.push(child)
    }
    return false
  }
}

/** The nodes whose events were withheld. They can also become readable through a new identity, or by being recreated. */
export class HiddenNodes {
  readonly #acls = new Map<string, Acl>()
  #hasOverflowed = false

  add(path: string, acl: Acl): void {
    if (this.#acls.size < hiddenPathsMax || this.#acls.has(path)) this.#acls.set(path, acl)
    else this.#hasOverflowed = true
  }

  has(path: string): boolean {
    return this.#acls.has(path)
  }

  /** Whether these identities may be able to read one of the nodes. */
  isAnyReadableBy(identities: readonly Identity[]): boolean {
    return this.#hasOverflowed || [...this.#acls.values()].some((acl) => isPermitted(acl, 'r', identities))
  }
}
