/** Read access to a session's tree or to a backup, and the checks by which the layouts recognize their nodes. */
import type { RecipeContext } from '../../api/recipe-context.ts'
import { ignoring } from '../../base/errors.ts'
import { readNode, type Stat } from './nodes.ts'
import { listChildren } from './parents.ts'
import { below } from './paths.ts'

/** A missing node yields undefined, or no children. */
export interface NodeReader {
  /** Returns the first children in the order of their names. */
  list(path: string, limit: number): Promise<readonly string[]>
  dataOf(path: string): Promise<Uint8Array | undefined>
  modeOf(path: string): Promise<NodeMode | undefined>
  /** Whether the state machine is known to have a job queue at `path`. */
  isDispatched(path: string): boolean
}

interface NodeMode {
  readonly mode: string
  readonly stat: Stat
}

export function nodesOf({ session, jobQueues }: Pick<RecipeContext, 'session' | 'jobQueues'>): NodeReader {
  const dispatched = new Set(jobQueues?.())
  return {
    list: (path, limit) => listChildren(session, path, { limit }),
    dataOf: async (path) => (await readNode(session, path, {}))?.data,
    modeOf: (path) => session.getMode(path).catch(ignoring('COORD_NO_NODE')),
    isDispatched: (path) => dispatched.has(path),
  }
}

/** The number of children whose names are checked. */
const sampleMax = 1000
/** The number of those that are also read. */
const readsMax = 10

export interface Evidence {
  readonly isName?: (name: string) => boolean
  readonly isNode?: (nodes: NodeReader, path: string) => Promise<boolean>
}

/** Whether a folder has a child that passes the checks. */
export async function holds(nodes: NodeReader, folder: string, { isName, isNode }: Evidence): Promise<boolean> {
  const names = await nodes.list(folder, isName === undefined ? readsMax : sampleMax)
  for (const child of names.filter((name) => isName?.(name) ?? true).slice(0, readsMax))
    if (isNode === undefined || (await isNode(nodes, below(folder, child)))) return true
  return false
}

/** Whether one of the root's `children` is a folder in `evidence`, and has a child that passes that folder's checks. */
export async function holdsAny(
  nodes: NodeReader,
  root: string,
  children: readonly string[],
  evidence: Readonly<Record<string, Evidence>>,
): Promise<boolean> {
  for (const [name, checks] of Object.entries(evidence))
    if (children.includes(name) && (await holds(nodes, below(root, name), checks))) return true
  return false
}

/** A recipe creates its folders as containers, but they appear as persistent nodes once their ACL has been changed. */
const isFolder = (node: NodeMode | undefined): boolean =>
  node !== undefined && node.stat.dataLength === 0 && (node.mode === 'container' || node.stat.aversion > 0)

export const isRecipeFolder = async (nodes: NodeReader, path: string): Promise<boolean> =>
  isFolder(await nodes.modeOf(path))

/**
 * Whether the named children are the emptied folders of a recipe. Release 0.1.0, and an import from ZooKeeper, create
 * persistent folders, so it suffices that one of several has had children.
 */
export async function areEmptyFolders(nodes: NodeReader, root: string, names: readonly string[]): Promise<boolean> {
  const found = await Promise.all(names.map((name) => nodes.modeOf(below(root, name))))
  if (!found.every((node) => node?.stat.numChildren === 0 && node.stat.dataLength === 0)) return false
  return found.some((node) => (found.length > 1 && node?.stat.cversion !== 0) || isFolder(node))
}

export const isEphemeralAt = async (nodes: NodeReader, path: string): Promise<boolean> =>
  (await nodes.modeOf(path))?.mode === 'ephemeral'

export const areAmong = (names: readonly string[], known: readonly string[]): boolean =>
  names.every((name) => known.includes(name))
