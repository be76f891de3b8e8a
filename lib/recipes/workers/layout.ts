/** The layout of task lists, including those of partitions. */
import { type ListedLayout, noRole } from '../common/layout.ts'
import {
  areAmong,
  areEmptyFolders,
  type Evidence,
  holds,
  holdsAny,
  isEphemeralAt,
  isRecipeFolder,
  type NodeReader,
} from '../common/node-reader.ts'
import { isUniqueName, nameOf, parentOf } from '../common/paths.ts'
import { closedIdle } from './inboxes.ts'
import { type WorkersOverview, workersOverview, workersTroubles } from './overview.ts'
import { isKeyed, pathsOf } from './workers-tree.ts'

const ownNames = Object.values(pathsOf('/')).map(nameOf).filter(Boolean)

/**
 * The inbox of a worker, which outlives its registration. Job queues have the same inboxes. A restore leaves them out,
 * and applications have inboxes too, so they are evidence only beside a folder that holds nothing but registrations.
 */
export const inboxEvidence: Evidence = {
  isName: isUniqueName,
  isNode: async (nodes, path) => {
    const { workers } = pathsOf(parentOf(parentOf(path)))
    const [own, folder] = await Promise.all([nodes.modeOf(path), nodes.modeOf(workers)])
    if (own?.mode !== 'persistent' || own.stat.dataLength > closedIdle.length || folder === undefined) return false
    return folder.stat.numChildren === 0 || holds(nodes, workers, { isName: isUniqueName, isNode: isEphemeralAt })
  },
}

const isGenerated = (name: string): boolean => name.startsWith('t-') && isUniqueName(name.slice(2))

const taskEvidence: Evidence = {
  isName: (name) => isGenerated(name) || isKeyed(name),
  isNode: async (nodes, path) => isGenerated(nameOf(path)) || isRecipeFolder(nodes, parentOf(path)),
}

async function isAt(nodes: NodeReader, path: string, children: readonly string[]): Promise<boolean> {
  if (await holdsAny(nodes, path, children, { inbox: inboxEvidence, tasks: taskEvidence })) return true
  if (!areAmong(children, ownNames)) return false
  // The folders may be persistent. A restore leaves out `inbox`, so here that folder must hold nothing.
  const { tasks, inbox } = pathsOf(path)
  if ((await holds(nodes, tasks, { isName: isKeyed })) && !(await holds(nodes, inbox, {}))) return true
  if (children.includes('partition'))
    return (await isRecipeFolder(nodes, path)) && (await nodes.modeOf(pathsOf(path).partition))?.mode === 'persistent'
  // A single empty container may be what a lock with that name has left.
  return children.length > 1 && areEmptyFolders(nodes, path, children)
}

export const workersLayout: ListedLayout<WorkersOverview> = {
  root: { hint: { children: ['tasks', 'inbox', 'partition'] }, ownNames, isAt },
  listing: { noun: 'task list', summarize: workersOverview, troubles: workersTroubles },
  // Assignments belong to the sessions of workers.
  unit: { recordsProgress: false, leftOut: ['inbox'], versioned: ['tasks'], userFolders: ['workers'] },
  roleOf: noRole,
}
