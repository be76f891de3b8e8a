/** The layouts of queues and synchronous queues. */
import { type ListedLayout, noRole, ordinaryNodes, type UnlistedLayout } from '../common/layout.ts'
import { areAmong, areEmptyFolders, holdsAny } from '../common/node-reader.ts'
import { nameOf } from '../common/paths.ts'
import { type QueueOverview, queueOverview, queueTroubles } from './overview.ts'
import { isDelayed, isItem, queuePathsOf } from './queue-tree.ts'

const ownNames = Object.values(queuePathsOf('/')).map(nameOf)
const evidence = { taken: { isName: isItem }, delayed: { isName: isDelayed }, items: { isName: isItem } }

export const queueLayout: ListedLayout<QueueOverview> = {
  root: {
    hint: { children: Object.keys(evidence) },
    ownNames,
    isAt: async (nodes, path, children) => {
      if (await holdsAny(nodes, path, children, evidence)) return true
      // A single empty container may be what a lock with that name has left.
      const folders = children.filter((name) => name !== 'line')
      return children.length > 1 && areAmong(children, ownNames) && areEmptyFolders(nodes, path, folders)
    },
  },
  listing: { noun: 'queue', summarize: queueOverview, troubles: queueTroubles },
  unit: { recordsProgress: false, leftOut: [], versioned: ['items'], userFolders: ['line', 'taken'] },
  roleOf: noRole,
}

/** Offers are ephemeral, and receipts are containers. */
export const synchronousQueueLayout: UnlistedLayout = ordinaryNodes
