/** Measures the subtrees below a node, for the `du` command and the dashboard. */
import { inSlices } from '../api/events/slices.ts'
import { CoordError, hasCode } from '../base/errors.ts'
import { Heap } from '../base/heap.ts'
import type { Client } from '../coord/client.ts'
import type { Stat } from '../core/tree/stat.ts'
import type { Operating } from '../ports/operating.ts'
import { below, nameOf } from '../recipes/common/paths.ts'
import type { PartOptions } from './parts.ts'

interface Totals {
  /** The number of nodes. */
  nodes: number
  /** The total length of the nodes' names and values. */
  bytes: number
  /** The number of nodes that the caller may not read. Their values and descendants are not counted. */
  unreadable: number
}

/** The size of a node together with its descendants. */
interface SubtreeUsage extends Readonly<Totals> {
  /** The subtree's root. */
  readonly path: string
}

export interface Usage extends SubtreeUsage {
  /** The number of children. `children` may list fewer. */
  readonly total: number
  /** The subtrees with the most bytes, largest first. */
  readonly children: readonly SubtreeUsage[]
}

export type UsageOptions = Pick<PartOptions, 'limit'>

/**
 * Calls `visit` for each child of a node, without a stat if the child is unreadable. Resolves with the totals of those
 * children, which exclude their descendants.
 */
type ChildScan = (path: string, visit: (path: string, stat: Stat | undefined) => void) => Promise<Totals>

const listedDefault = 1000
const pageSize = 200

/** Measures a member's local replica, in slices. */
export async function localUsage(operating: Operating, root: string, options?: UsageOptions): Promise<Usage> {
  const scan: ChildScan = async (path, visit) => {
    await inSlices(operating.clock, operating.names(path), (name) => {
      const child = below(path, name)
      const node = operating.node(child)
      if (node !== undefined) visit(child, node.stat)
    })
    // Use the parent's counters, because `names` can repeat or miss leaves while the node's children change.
    const node = operating.node(path)
    return { nodes: node?.stat.numChildren ?? 0, bytes: node?.childBytes ?? 0, unreadable: 0 }
  }
  const node = operating.node(root)
  if (node === undefined) throw new CoordError('COORD_NO_NODE', undefined, { path: root })
  return usageOf(scan, root, node.stat, options)
}

/** Measures the nodes that a client may read. */
export async function clientUsage(client: Client<Uint8Array>, root: string, options?: UsageOptions): Promise<Usage> {
  const scan: ChildScan = async (path, visit) => {
    const totals = { nodes: 0, bytes: 0, unreadable: 0 }
    const count = async (child: string): Promise<void> => {
      const listed = await pageOf(client, child, undefined, 1)
      if (listed === 'missing') return
      const stat = listed === 'unreadable' ? undefined : listed.stat
      add(totals, totalsOf(child, stat))
      visit(child, stat)
    }
    for (let after: string | undefined; ; ) {
      const page = await pageOf(client, path, after, pageSize)
      if (typeof page === 'string') return totals
      await Promise.all(page.children.map((name) => count(below(path, name))))
      if (page.children.length === 0 || page.children.length === page.stat.numChildren) return totals
      after = page.children.at(-1)
    }
  }
  return usageOf(scan, root, (await client.getChildren(root, { limit: 1 })).stat, options)
}

async function pageOf(
  client: Client<Uint8Array>,
  path: string,
  after: string | undefined,
  limit: number,
): Promise<{ readonly children: readonly string[]; readonly stat: Stat } | 'missing' | 'unreadable'> {
  try {
    return await client.getChildren(path, { after, limit })
  } catch (error) {
    if (hasCode(error, 'COORD_NO_AUTH')) return 'unreadable'
    if (hasCode(error, 'COORD_NO_NODE')) return 'missing'
    throw error
  }
}

async function usageOf(
  scan: ChildScan,
  root: string,
  rootStat: Stat,
  { limit = listedDefault }: UsageOptions = {},
): Promise<Usage> {
  const largest = new Heap<SubtreeUsage>((a, b) => compare(a, b) > 0)
  const rank = (subtree: SubtreeUsage): void => {
    largest.push(subtree)
    if (largest.size > limit) largest.pop()
  }
  const parents: (Totals & { readonly path: string })[] = []
  const direct = await scan(root, (path, stat) => {
    const own = { path, ...totalsOf(path, stat) }
    if (hasChildren(stat)) parents.push(own)
    else rank(own)
  })
  const totals = add(totalsOf(root, rootStat), direct)
  for (const parent of parents) {
    const descendants = await descendantsOf(scan, parent.path)
    add(totals, descendants)
    rank(add(parent, descendants))
  }
  const children = new Map<string, SubtreeUsage>()
  for (let subtree = largest.pop(); subtree !== undefined; subtree = largest.pop()) children.set(subtree.path, subtree)
  return { path: root, ...totals, total: direct.nodes, children: [...children.values()].sort(compare) }
}

async function descendantsOf(scan: ChildScan, root: string): Promise<Totals> {
  const totals = { nodes: 0, bytes: 0, unreadable: 0 }
  const pending = [root]
  for (let path = pending.pop(); path !== undefined; path = pending.pop())
    add(totals, await scan(path, (child, stat) => hasChildren(stat) && pending.push(child)))
  return totals
}

const hasChildren = (stat: Stat | undefined): boolean => stat !== undefined && stat.numChildren > 0

const compare = (a: SubtreeUsage, b: SubtreeUsage): number => b.bytes - a.bytes || (a.path < b.path ? -1 : 1)

const totalsOf = (path: string, stat: Stat | undefined): Totals => ({
  nodes: 1,
  bytes: nameOf(path).length + (stat?.dataLength ?? 0),
  unreadable: stat === undefined ? 1 : 0,
})

function add<T extends Totals>(sum: T, { nodes, bytes, unreadable }: Totals): T {
  sum.nodes += nodes
  sum.bytes += bytes
  sum.unreadable += unreadable
  return sum
}
