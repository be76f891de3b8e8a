/** The layouts of all recipes, and the one function that decides which recipe is at a path. */

import { barrierLayout } from '../recipes/barriers/layout.ts'
import type { ListedLayout, NodeRole, NodeTraits, RecipeLayout, UnlistedLayout } from '../recipes/common/layout.ts'
import type { NodeReader } from '../recipes/common/node-reader.ts'
import { nameOf, parentOf } from '../recipes/common/paths.ts'
import { configurationLayout } from '../recipes/config/layout.ts'
import { counterLayout, namesLayout } from '../recipes/counters/layout.ts'
import { entitiesLayout } from '../recipes/entities/layout.ts'
import type * as recipes from '../recipes/functions.ts'
import { groupLayout } from '../recipes/groups/layout.ts'
import { jobsLayout } from '../recipes/jobs/layout.ts'
import { withRepeatingJobs } from '../recipes/jobs/repeating-jobs.ts'
import { keyValueLayout } from '../recipes/key-value/layout.ts'
import { claimLayout, lockLayout, runOnceLayout, semaphoreLayout } from '../recipes/locks/layout.ts'
import { queueLayout, synchronousQueueLayout } from '../recipes/queues/layout.ts'
import { rateLimitLayout } from '../recipes/rate-limits/layout.ts'
import { scheduleLayout } from '../recipes/schedules/layout.ts'
import { serviceLayout } from '../recipes/services/layout.ts'
import { topicLayout } from '../recipes/topics/layout.ts'
import { workersLayout } from '../recipes/workers/layout.ts'

/** The kinds of recipe that the operator's tools list. If a node could be the root of two, the earlier one wins. */
export const workKinds = ['jobs', 'queue', 'schedule', 'entities', 'workers', 'service', 'configuration'] as const
export type WorkKind = (typeof workKinds)[number]

const anyScheduleLayout: typeof scheduleLayout = withRepeatingJobs(scheduleLayout)

export const listedLayouts = {
  jobs: jobsLayout,
  queue: queueLayout,
  schedule: anyScheduleLayout,
  entities: entitiesLayout,
  workers: workersLayout,
  service: serviceLayout,
  configuration: configurationLayout,
} as const satisfies Record<WorkKind, ListedLayout<unknown>>

/** A new function in functions.ts does not compile until it has a layout here. */
const layoutsByRecipe: Readonly<Record<keyof typeof recipes, (typeof listedLayouts)[WorkKind] | UnlistedLayout>> = {
  barrier: barrierLayout,
  cache: configurationLayout,
  claim: claimLayout,
  counter: counterLayout,
  doubleBarrier: barrierLayout,
  elect: lockLayout,
  entities: entitiesLayout,
  group: groupLayout,
  jobs: jobsLayout,
  keyValue: keyValueLayout,
  lock: lockLayout,
  lockAll: lockLayout,
  lockStatus: lockLayout,
  names: namesLayout,
  priorityQueue: queueLayout,
  queue: queueLayout,
  rateLimit: rateLimitLayout,
  requestRelease: lockLayout,
  runOnce: runOnceLayout,
  schedule: anyScheduleLayout,
  semaphore: semaphoreLayout,
  services: serviceLayout,
  singleton: lockLayout,
  synchronousQueue: synchronousQueueLayout,
  topic: topicLayout,
  treeCache: configurationLayout,
  tryLock: lockLayout,
  withLock: lockLayout,
  workers: workersLayout,
}

export const workLayouts: readonly ListedLayout<unknown>[] = workKinds.map((kind) => listedLayouts[kind])

export const allLayouts: readonly RecipeLayout[] = [...new Set([...workLayouts, ...Object.values(layoutsByRecipe)])]

/** Whether a node could be a layout's root, by the names of its parent and its children alone. */
export function matchesHint({ root }: RecipeLayout, parentName: string, hasChild: (name: string) => boolean): boolean {
  if (root === undefined) return false
  return 'parent' in root.hint ? root.hint.parent === parentName : root.hint.children.some(hasChild)
}

/** Returns the first of `layouts` whose root is at `path`. */
export async function layoutAt<L extends RecipeLayout>(
  layouts: readonly L[],
  nodes: NodeReader,
  path: string,
  children: readonly string[],
): Promise<L | undefined> {
  const parentName = nameOf(parentOf(path))
  for (const layout of layouts) {
    const isCandidate = matchesHint(layout, parentName, (name) => children.includes(name))
    if (isCandidate && (await layout.root?.isAt(nodes, path, children))) return layout
  }
  return undefined
}

/** Whether any recipe gives a node this role in a restore. */
export const hasRole = (role: NodeRole, path: string, node: NodeTraits): boolean =>
  allLayouts.some(({ roleOf }) => roleOf(path, node) === role)
