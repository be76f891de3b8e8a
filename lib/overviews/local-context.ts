/**
 * A read-only recipe context over a member's local replica. It needs no session, so operators can inspect recipes
 * without a quorum and regardless of ACLs.
 */
import { inSlices, yieldIfNeeded } from '../api/events/slices.ts'
import { type RecipeContext, type RecipeSession, uniqueName } from '../api/recipe-context.ts'
import { codecOf } from '../api/values/values.ts'
import type { ChildrenOptions, ReadRequest } from '../api/znodes.ts'
import { CoordError } from '../base/errors.ts'
import type { IndexRead } from '../core/jobs/index-reads.ts'
import type { OperatedNode, Operating } from '../ports/operating.ts'
import { below, nameOf, parentOf } from '../recipes/common/paths.ts'

type Reads = Pick<
  RecipeSession,
  'exists' | 'getData' | 'getChildren' | 'getMode' | 'getAcl' | 'multiRead' | 'getJobIndex' | 'findBranches'
>

export function localContext(operating: Operating, root = ''): RecipeContext {
  const { clock, pid, entropy, requestTimeoutMs } = operating
  return {
    owner: operating,
    rootOwner: operating,
    // The cast is safe because this context is passed only to code that reads.
    session: readsOf(operating) as RecipeSession,
    root,
    jobQueues: operating.jobQueues,
    emptiedServices: operating.emptiedServices,
    runTotalsOf: operating.runTotalsOf,
    codec: codecOf(undefined) as RecipeContext['codec'],
    state: 'connected',
    clock,
    requestTimeoutMs,
    memberName: undefined,
    pid,
    random: () => entropy.random(),
    uniqueName: () => uniqueName(entropy),
    onState: () => () => {},
    finishing: { hasBegun: false, isEnding: false, onBegin: () => () => {} },
    own: () => () => {},
  }
}

function readsOf(operating: Operating): Reads {
  /**
   * Returns the node at `path`, which has all result fields of both `getData` and `getAcl`. Throws `COORD_NO_NODE` if
   * the node does not exist.
   */
  const existing = (path: string): OperatedNode => {
    const node = operating.node(path)
    if (node === undefined) throw new CoordError('COORD_NO_NODE', undefined, { path })
    return node
  }
  const reads = {
    exists: (path: string) => operating.node(path)?.stat,
    getData: existing,
    getAcl: existing,
    getMode: (path: string) => {
      const { mode, ttlMs, stat } = existing(path)
      return { mode: mode === 'ttl' ? 'persistent-ttl' : mode, ttlMs, stat }
    },
    getChildren: (path: string, { after, limit = Number.MAX_SAFE_INTEGER }: Omit<ChildrenOptions, 'watch'> = {}) => {
      const { stat } = existing(path)
      return { children: [...operating.childNames(path, after, limit)], stat }
    },
    getJobIndex: (query: Omit<IndexRead, 'type'>) => operating.jobIndex({ ...query, type: 'getJobIndex' }),
    // The reads run synchronously, so they see one consistent state, as in a real session.
    multiRead: (all: readonly ReadRequest[]) =>
      all.map(({ type, path }) => {
        try {
          return type === 'exists' ? { type, stat: reads.exists(path) } : { type, ...reads[type](path) }
        } catch (error) {
          return { type: 'error', error }
        }
      }),
  }
  /** Wraps a read so that it yields to the event loop when necessary, because a recipe may read thousands of nodes. */
  const yielding =
    (read: (...args: never[]) => unknown) =>
    async (...args: never[]): Promise<unknown> => {
      await yieldIfNeeded(operating.clock)
      return read(...args)
    }
  const getChildren = async (...args: Parameters<typeof reads.getChildren>): Promise<unknown> => {
    do await yieldIfNeeded(operating.clock)
    while (!operating.sortChildren(args[0]))
    return reads.getChildren(...args)
  }
  const findBranches: Reads['findBranches'] = async (root, isSought) => {
    const found: string[] = []
    const top = operating.branch(root)
    // The list grows during the loop.
    const open =
      top === undefined ? [] : [{ path: root, name: nameOf(root), parentName: nameOf(parentOf(root)), branch: top }]
    await inSlices(operating.clock, open, ({ path, name, parentName, branch }) => {
      const parents = branch.parentsBelow()
      if (isSought(branch, parents.length, parentName)) found.push(path)
      else
        for (const child of parents)
          open.push({ path: below(path, child[0]), name: child[0], parentName: name, branch: child[1] })
    })
    return found
  }
  const all = Object.fromEntries(Object.entries(reads).map(([name, read]) => [name, yielding(read)]))
  return {
    ...all,
    getChildren,
    findBranches,
    get level() {
      return operating.level
    },
  } as unknown as Reads
}
