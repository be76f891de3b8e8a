/**
 * Recognizes recipes in a backup. A restore treats their nodes specially, so a common name does not suffice: an
 * application may have its own `inbox` or `claims`.
 */
import { endedCzxidIn, recordIn, startOptionsOf } from '../../../lib/core/jobs/records/records.ts'
import type { DataTree } from '../../../lib/core/tree/data-tree.ts'
import type { Znode } from '../../../lib/core/tree/znode.ts'
import { isUniqueName, nameOf, parentOf } from '../../../lib/recipes/common/paths.ts'
import { storesPath } from '../../../lib/recipes/key-value/key-names.ts'
import { isDelayed, isItem } from '../../../lib/recipes/queues/queue-tree.ts'

export type RecipeKind = 'jobs' | 'queue' | 'tasks' | 'semaphore' | 'schedule'

/** The folders of a job queue in which a job's node can be, under the job's name. */
export const jobFolders: readonly string[] = ['items', 'failed', 'ended']

/** The folders that have children while a process uses the recipe, for the recipes that cannot be paused. */
export const userFolders: Readonly<Partial<Record<RecipeKind, readonly string[]>>> = {
  queue: ['line', 'taken'],
  tasks: ['workers'],
  semaphore: ['line', 'leases'],
}

/** Returns the kind of recipe whose root is `node`, if any. */
export function recipeKindOf(tree: DataTree, path: string, node: Znode): RecipeKind | undefined {
  const isContainer = (name: string): boolean => tree.childOf(node, name)?.mode === 'container'
  const holds = (name: string, matches: (name: string, child: Readonly<Znode>) => boolean): boolean => {
    const folder = tree.childOf(node, name)
    for (const child of folder === undefined ? [] : tree.childrenOf(folder)) if (matches(...child)) return true
    return false
  }
  const hasInboxes = isContainer('workers') && holds('inbox', isUniqueName)
  const resized = tree.childOf(node, 'resized')
  const parent = nameOf(parentOf(path))
  if (holds('items', isItem) || holds('delayed', isDelayed)) return 'queue'
  if (
    isContainer('tasks') &&
    (holds('inbox', isUniqueName) ||
      holds('tasks', (name) => /^[tk]-/.test(name)) ||
      node.child('partition') !== undefined)
  )
    return 'tasks'
  if (parent === 'jobs' && (hasInboxes || jobFolders.some((folder) => holds(folder, isJob)))) return 'jobs'
  if (hasInboxes) return 'tasks'
  if (node.dataLength > 0 && resized?.dataLength === 0 && resized.numChildren === 0) return 'semaphore'
  return node.child('record') !== undefined && node.mode === 'container' && /^schedules?$/.test(parent)
    ? 'schedule'
    : undefined
}

const isJob = (_name: string, { data }: Readonly<Znode>): boolean =>
  isUniqueName(startOptionsOf(data).key) || endedCzxidIn(recordIn(data)) !== undefined

/** Whether a node is a key-value store, whose keys are never sequential nodes. */
export const isKeyValueStore = (path: string): boolean => parentOf(path).endsWith(storesPath)

/** Whether a node is one of the two counters of an id generator (number-node.ts). */
export const isIdCounter = (path: string): boolean => /\/(?:\.ids|ids\/%2F[^/]*)$/.test(path)

/** Whether a node records that `runOnce`, `claim` or a schedule has had its effect. */
export const recordsEffect = (path: string, ttlMs: number | undefined): boolean =>
  /\/(?:once\/[^/]+\/done|schedules?\/[^/]+\/record)$/.test(path) ||
  (ttlMs !== undefined && /\/claims\/[^/]+$/.test(path))
