/**
 * The description of a recipe's nodes, from which the operator's tools, the metrics and a restore take all that they
 * know about them. Every field is required. Each family has its descriptions in `layout.ts`, and
 * overviews/layouts.ts lists them.
 */
import type { RecipeContext } from '../../api/recipe-context.ts'
import type { NodeReader } from './node-reader.ts'
import type { Trouble } from './troubles.ts'

export interface RecipeLayout {
  /** How to recognize the root of the recipe. Undefined if each of its nodes stands alone. */
  readonly root: RootLayout | undefined
  /** What operators see. Undefined if the tools do not list the recipe. */
  readonly listing: Listing<unknown> | undefined
  /** How to restore the nodes below the root as a whole. Undefined if each can be restored alone. */
  readonly unit: UnitLayout | undefined
  /** The role of a single node in a restore. It depends only on the node, because the backup may lack its recipe. */
  readonly roleOf: (path: string, node: NodeTraits) => NodeRole | undefined
}

/** The layout of a recipe that the operator's tools list. */
export interface ListedLayout<Overview> extends RecipeLayout {
  readonly root: RootLayout
  readonly listing: Listing<Overview>
}

export interface UnlistedLayout extends RecipeLayout {
  readonly listing: undefined
}

export interface RootLayout {
  /** A root has a parent with this name, or a child with one of these names. A search skips all other nodes. */
  readonly hint: { readonly parent: string } | { readonly children: readonly string[] }
  /** The children in which a search does not expect further recipes. */
  readonly ownNames: readonly string[]
  /**
   * Whether a node that matches the hint is a root. An application may use the same names, so only records, generated
   * names and modes are evidence. `children` may be only the first of the node's children.
   */
  readonly isAt: (nodes: NodeReader, path: string, children: readonly string[]) => Promise<boolean>
}

export interface Listing<Overview> {
  /** The recipe's name in messages, such as `task list`. */
  readonly noun: string
  /** Reads the recipe at an absolute path, with at most `limit` entries in each of its lists. */
  readonly summarize: (context: RecipeContext, path: string, limit: number) => Promise<Overview>
  /**
   * Says why the recipe does not do its work, or returns nothing if it is healthy. The result must not depend on the
   * `limit` of the overview, and its cost must not grow with a backlog.
   */
  troubles(overview: Overview, context: RecipeContext, path: string): readonly Trouble[] | Promise<readonly Trouble[]>
}

/** The names in this description are those of the root's children. */
export interface UnitLayout {
  /** Whether the nodes below the root record what has already happened, so that a restore must not rewind them. */
  readonly recordsProgress: boolean
  /** The folders that a restore neither writes nor deletes. */
  readonly leftOut: readonly string[]
  /** The folders whose children count attempts in their versions, which a restore therefore reproduces. */
  readonly versioned: readonly string[]
  /** The folders that have ephemeral children while a process uses the recipe. A restore does not change it then. */
  readonly userFolders: readonly string[]
}

export interface NodeTraits {
  readonly data: Uint8Array | undefined
  /** Undefined unless the node has a TTL. */
  readonly ttlMs: number | undefined
  readonly numChildren: number
}

/**
 * - `effect`: records that something has happened, and is neither rewound nor deleted.
 * - `idCounter`: holds a number that must never decrease.
 * - `message`: is not restored, because a write would deliver it again.
 * - `keys`: its children are named by the application, and are never sequential nodes.
 * - `revisions`: operators see the sequence numbers of its children, which should have no gap.
 */
export type NodeRole = 'effect' | 'idCounter' | 'message' | 'keys' | 'revisions'

export const noRole: RecipeLayout['roleOf'] = () => undefined

/** The layout of a recipe whose nodes are ephemeral, or are values that a restore may simply write. */
export const ordinaryNodes: UnlistedLayout = {
  root: undefined,
  listing: undefined,
  unit: undefined,
  roleOf: noRole,
}
