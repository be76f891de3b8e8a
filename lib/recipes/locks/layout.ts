/** The layouts of locks and elections, semaphores, `runOnce` and `claim`. */
import { fromJson } from '../common/json.ts'
import { noRole, ordinaryNodes, type UnlistedLayout } from '../common/layout.ts'
import { below } from '../common/paths.ts'

/** The contenders of a lock or an election are ephemeral. */
export const lockLayout: UnlistedLayout = ordinaryNodes

/** Only a semaphore that was resized has anything to restore. */
export const semaphoreLayout: UnlistedLayout = {
  root: {
    hint: { children: ['resized'] },
    ownNames: ['line', 'leases', 'resized'],
    isAt: async (nodes, path) => {
      const marker = (await nodes.modeOf(below(path, 'resized')))?.stat
      if (marker?.dataLength !== 0 || marker.numChildren > 0) return false
      return Number.isInteger(Object(fromJson(await nodes.dataOf(path))).permits)
    },
  },
  listing: undefined,
  unit: { recordsProgress: false, leftOut: [], versioned: [], userFolders: ['line', 'leases'] },
  roleOf: noRole,
}

export const runOnceLayout: UnlistedLayout = {
  root: undefined,
  listing: undefined,
  unit: undefined,
  roleOf: (path) => (/\/once\/[^/]+\/done$/.test(path) ? 'effect' : undefined),
}

/** A store can have the name `claims` too. */
const isClaimPath = (path: string): boolean => /(?<!\/key-value)\/claims\/[^/]+$/.test(path)

export const claimLayout: UnlistedLayout = {
  root: undefined,
  listing: undefined,
  unit: undefined,
  roleOf: (path, { ttlMs }) => (ttlMs !== undefined && isClaimPath(path) ? 'effect' : undefined),
}
