/** Performs reads and watch operations on an Apache ZooKeeper ensemble. */
import { watchKinds } from '../../lib/api/watches/member-watches.ts'
import type { Zxid } from '../../lib/base/zxid.ts'
import type {
  CallResult,
  NodeRead,
  NodeReadResult,
  ReadOperation,
  WatchKind,
  WatchRegistrations,
} from '../../lib/ports/session-link.ts'
import { aclFromWire } from './acl.ts'
import { zkErrors } from './protocol.ts'
import { errorOf, failed, outcome, statFromWire } from './results.ts'
import type { ServerWatches } from './server-watches.ts'
import type { SendRequest } from './wire-connection.ts'

/** Performs one read operation. `hasWatch` reports whether the session has registered a given watch. */
export async function performRead(
  send: SendRequest,
  read: ReadOperation,
  hasWatch: (kind: WatchKind, path: string) => boolean,
  watches: ServerWatches,
): Promise<CallResult> {
  switch (read.type) {
    case 'exists':
    case 'getData':
    case 'getChildren':
      return readNode(send, read, read.watch && !watches.covers(read.type, read.path))
    case 'multiRead':
      return {
        type: 'reads',
        results: await Promise.all(read.reads.map((nodeRead) => readNode(send, nodeRead, false))),
      }
    case 'getAcl':
      return outcome(send, 'getACL', read, ({ acl, stat }) => ({
        type: 'acl',
        acl: aclFromWire(acl),
        stat: statFromWire(stat),
      }))
    case 'getAllChildrenNumber':
      return outcome(send, 'getAllChildrenNumber', read, ({ count }) => ({ type: 'count', count }))
    case 'getEphemerals':
      return outcome(send, 'getEphemerals', read, ({ paths }) => ({ type: 'paths', paths: [...paths].sort() }))
    case 'whoAmI':
      return outcome(send, 'whoAmI', undefined, ({ identities }) => ({ type: 'identities', identities }))
    case 'addWatch':
      return watches.add(send, read.path, read.kind)
    case 'checkWatches':
    case 'removeWatches': {
      const { type, path, kinds } = read
      if (!kinds.some((kind) => hasWatch(kind, path))) return failed('COORD_NO_WATCHER', undefined, path)
      if (type === 'checkWatches') return { type: 'done' }
      // ZooKeeper cannot remove a persistent watch without also removing all other watches on the path. So send
      // `removeWatches` only when no other watch remains on the path. Until then, the server keeps sending events for
      // the removed watches, and the client ignores them.
      const remaining = watchKinds.filter((kind) => !kinds.includes(kind) && hasWatch(kind, path))
      if (remaining.length === 0) await watches.removeAll(send, path)
      else if (kinds.includes('persistent-recursive') && remaining.includes('persistent'))
        await watches.set(send, path, 'persistent')
      return { type: 'done' }
    }
    case 'resumeWatches':
      await setWatches(send, read.seen, read.watched)
      watches.onRestored(read.watched)
      return { type: 'done' }
    case 'getValues':
      return failed('COORD_UNIMPLEMENTED', 'ZooKeeper does not support key-value stores')
    case 'getJobIndex':
      return failed('COORD_UNIMPLEMENTED', 'ZooKeeper does not index the groups of a job queue')
    case 'getMode':
      return failed('COORD_UNIMPLEMENTED', 'ZooKeeper does not report whether a node is a container or has a TTL')
    default:
      return failed(
        'COORD_UNIMPLEMENTED',
        'ZooKeeper does not support event streams: set a watch and read again when it fires',
      )
  }
}

async function readNode(
  send: SendRequest,
  { type, path, after, limit }: NodeRead,
  watch: boolean,
): Promise<NodeReadResult> {
  switch (type) {
    case 'exists': {
      const { error, response } = await send('exists', { path, watch })
      if (error !== 0 && error !== zkErrors.noNode) return errorOf(error, path)
      return { type: 'stat', stat: response === undefined ? undefined : statFromWire(response.stat) }
    }
    case 'getData':
      return outcome(send, 'getData', { path, watch }, ({ data, stat }) => ({
        type: 'data',
        data,
        stat: statFromWire(stat),
      }))
    default:
      return outcome(send, 'getChildren2', { path, watch }, ({ children, stat }) => {
        // ZooKeeper returns all children, so paginate on the client.
        const behind = children.filter((name) => after === undefined || name > after)
        return { type: 'childNames', children: behind.sort().slice(0, limit), stat: statFromWire(stat) }
      })
  }
}

/** Re-registers watches. They fire immediately for changes after `relativeZxid`. */
function setWatches(send: SendRequest, relativeZxid: Zxid, watched: WatchRegistrations): Promise<unknown> {
  const { 'persistent-recursive': persistentRecursive, ...rest } = watched
  return send('setWatches2', { relativeZxid, ...rest, persistentRecursive })
}
