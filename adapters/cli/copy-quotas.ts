/**
 * Reads and compares the quotas of a tree that is being copied. Quotas are set last, so that they cannot reject the
 * copy's own writes.
 */
import { hasCode } from '../../lib/base/errors.ts'
import type { Client } from '../../lib/coord/client.ts'
import type { Quota, QuotaLimits } from '../../lib/index.ts'
import { joined, type TreeSource, walkTree } from './walk-tree.ts'

const limitsName = '/zookeeper_limits'

interface FoundQuota {
  /** The path relative to the root of the tree, or '' for the root itself. */
  readonly path: string
  readonly limits: QuotaLimits
}

/** Returns the quotas of `root` and all its descendants. */
export async function quotasIn(client: TreeSource, root: string): Promise<readonly FoundQuota[]> {
  const found: FoundQuota[] = []
  try {
    for await (const nodes of walkTree(client, joined('/zookeeper/quota', root))) {
      for (const { path } of nodes.filter((node) => node.path.endsWith(limitsName))) {
        const below = path.slice(0, -limitsName.length)
        const quota = await client.getQuota(joined(root, below))
        if (quota !== undefined) found.push({ path: below, limits: limitsOf(quota) })
      }
    }
  } catch (error) {
    if (!hasCode(error, 'COORD_NO_NODE')) throw error
  }
  return found
}

const limitsOf = ({ count, bytes, hardCount, hardBytes }: Quota): QuotaLimits => ({
  count,
  bytes,
  hardCount,
  hardBytes,
})

/** Whether the quota at `path` on the target is missing or differs from `limits`. */
export async function isOtherQuota(to: Client<Uint8Array>, path: string, limits: QuotaLimits): Promise<boolean> {
  const there = await to.getQuota(path)
  return there === undefined || JSON.stringify(limitsOf(there)) !== JSON.stringify(limits)
}
