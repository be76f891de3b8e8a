/** The layout of topics. */
import { messageTtlMs } from '../../core/topics/protocol.ts'
import type { UnlistedLayout } from '../common/layout.ts'

/** A key of a store, or a claim, can have the name and the TTL of a topic's last message. */
const isMessagePath = (path: string): boolean =>
  path.endsWith('/message') && !/\/(?:key-value\/[^/]+|claims)\/message$/.test(path)

export const topicLayout: UnlistedLayout = {
  root: undefined,
  listing: undefined,
  unit: undefined,
  roleOf: (path, { ttlMs, numChildren }) =>
    ttlMs === messageTtlMs && numChildren === 0 && isMessagePath(path) ? 'message' : undefined,
}
