/** The layout of job queues. */

import { isObject } from '../../api/options/checks.ts'
import { hasCode } from '../../base/errors.ts'
import { parseLimitName, queueLimitsName } from '../../core/jobs/records/limit-records.ts'
import { endedCzxidIn, recordIn, startOptionsOf } from '../../core/jobs/records/records.ts'
import { processRecordOf } from '../common/holder-data.ts'
import { fromJson } from '../common/json.ts'
import { type ListedLayout, noRole } from '../common/layout.ts'
import {
  areAmong,
  areEmptyFolders,
  type Evidence,
  holdsAny,
  isRecipeFolder,
  type NodeReader,
} from '../common/node-reader.ts'
import { below, isUniqueName, nameOf, parentOf } from '../common/paths.ts'
import { scheduleLayout } from '../schedules/layout.ts'
import { inboxEvidence } from '../workers/layout.ts'
import { jobsPathsOf } from './jobs-tree.ts'
import { type JobsOverview, jobsAt } from './overview.ts'
import { jobsTroubles } from './troubles.ts'

const ownNames = Object.values(jobsPathsOf('/')).map(nameOf).filter(Boolean)

const lineEnd = 10

const job: Evidence = {
  isNode: async (nodes, path) => {
    try {
      const data = await nodes.dataOf(path)
      // An application's JSON may have a `key` too, but no line end follows it.
      const isSubmitted = isUniqueName(startOptionsOf(data).key) && data?.includes(lineEnd) === true
      return isSubmitted || endedCzxidIn(recordIn(data)) !== undefined
    } catch (error) {
      // A session may count jobs that it may not read.
      if (hasCode(error, 'COORD_NO_AUTH')) return await isRecipeFolder(nodes, parentOf(path))
      throw error
    }
  },
}

const evidence: Readonly<Record<string, Evidence>> = {
  inbox: inboxEvidence,
  items: job,
  failed: job,
  ended: job,
  limits: {
    isName: (name) => name === queueLimitsName || parseLimitName(name) !== undefined,
    isNode: (nodes, path) => isRecipeFolder(nodes, parentOf(path)),
  },
  taken: {
    isNode: async (nodes, path) =>
      (await nodes.modeOf(path))?.mode === 'persistent-ttl' && isRecipeFolder(nodes, parentOf(path)),
  },
  schedules: { isNode: (nodes, path) => scheduleLayout.root.isAt(nodes, path, ['record']) },
}

async function isPaused(nodes: NodeReader, root: string): Promise<boolean> {
  const record = fromJson(await nodes.dataOf(below(root, 'paused')))
  return processRecordOf(record).pid !== undefined || (isObject(record) && isRecipeFolder(nodes, root))
}

async function isAt(nodes: NodeReader, path: string, children: readonly string[]): Promise<boolean> {
  if (children.length === 0) return false
  if (nodes.isDispatched(path)) return true
  // A task list can be below `jobs` too.
  if (children.includes('tasks') || children.includes('partition')) return false
  if (await holdsAny(nodes, path, children, evidence)) return true
  if (!areAmong(children, [...ownNames, 'schedules'])) return false
  return children.includes('paused') ? isPaused(nodes, path) : areEmptyFolders(nodes, path, children)
}

export const jobsLayout: ListedLayout<JobsOverview> = {
  root: { hint: { parent: 'jobs' }, ownNames, isAt },
  listing: { noun: 'job queue', summarize: jobsAt, troubles: jobsTroubles },
  // Assignments belong to the sessions of workers, and the state machine deletes step histories with their jobs. A
  // restore pauses the queue, so its workers may keep running.
  unit: { recordsProgress: true, leftOut: ['inbox', 'steps'], versioned: ['items'], userFolders: [] },
  roleOf: noRole,
}
