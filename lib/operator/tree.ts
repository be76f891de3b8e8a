/** Reads nodes and pages of children for operators. */

import { inSlices } from '../api/events/slices.ts'
import { ignoring } from '../base/errors.ts'
import type { Client } from '../coord/client.ts'
import { maskedAcl } from '../core/tree/acl.ts'
import { withoutMark } from '../core/tree/inherited-acl.ts'
import { formatSessionId } from '../core/tree/session-id.ts'
import type { Stat } from '../core/tree/stat.ts'
import { localContext } from '../overviews/local-context.ts'
import type { Operating } from '../ports/operating.ts'
import { below } from '../recipes/common/paths.ts'
import { authorOf } from './audit-log.ts'
import { processOf } from './locks.ts'
import type { PartOptions } from './parts.ts'
import type { ChildList, ChildView, NodeView, StatView } from './shapes.ts'

/** The read methods of a client, which a member's local replica also provides (local-context.ts). */
type TreeReads = Pick<Client<Uint8Array>, 'getData' | 'getMode' | 'getAcl' | 'getChildren'>

export interface ChildrenPart extends Pick<PartOptions, 'limit'> {
  /** Returns only the children whose names sort after this name. */
  readonly after?: string | undefined
  /** @internal Whether to include the first bytes of each value. */
  readonly withHeads?: boolean | undefined
}

const childrenDefault = 1000
/** Enough for a preview of one line. */
const headBytes = 256
/** A client can only read whole values, so it leaves out the heads of larger values, which would make a page slow. */
const wholeBytesMax = 1024

/**
 * Reads a node and its metadata. If `withData` is false, the value is omitted, because it may be large. If the
 * `operating` argument is given, it is used to look up the node's owner and last writer. Throws `COORD_NO_NODE` if the
 * node does not exist.
 */
export async function nodeAt(
  reads: TreeReads,
  path: string,
  withData: boolean = true,
  operating?: Operating,
): Promise<NodeView> {
  const [{ data, stat }, { mode, ttlMs }, { acl }] = await Promise.all([
    reads.getData(path),
    reads.getMode(path),
    reads.getAcl(path),
  ])
  const text = data === undefined || !withData ? undefined : Buffer.from(data).toString('base64')
  return {
    path,
    data: text,
    hasData: data !== undefined,
    stat: statOf(stat),
    mode,
    ttlMs,
    acl: withoutMark(acl),
    changedBy: operating && (await writerOf(operating, path, stat.mzxid)),
    owner: operating && stat.ephemeralOwner !== 0n ? processOf(operating, stat.ephemeralOwner) : undefined,
  }
}

async function writerOf(operating: Operating, path: string, zxid: bigint): Promise<NodeView['changedBy']> {
  const { by, reason } = (await authorOf(localContext(operating), path, zxid)) ?? {}
  const session = operating.writerOf(zxid)
  if (session === undefined) return by === undefined ? undefined : { by, reason }
  const { member, pid, address } = operating.session(session)?.owner ?? operating.openerOf(session, zxid) ?? {}
  return { session: formatSessionId(session), member, pid, address, by, reason }
}

/** Reads a page of children through a client. */
export async function childrenAt(reads: TreeReads, path: string, part: ChildrenPart = {}): Promise<ChildList> {
  const { after, limit = childrenDefault, withHeads = false } = part
  const { children: names, stat } = await reads.getChildren(path, { after, limit })
  const children = names.map(async (name): Promise<readonly ChildView[]> => {
    // The child may have been deleted since it was listed.
    const found = await reads.getMode(below(path, name)).catch(ignoring('COORD_NO_NODE'))
    if (found === undefined) return []
    const { mode, stat: own } = found
    if (!withHeads || own.dataLength > wholeBytesMax) return [childView(name, mode, own)]
    if (own.dataLength === 0) return [childView(name, mode, own, { data: undefined })]
    const value = await reads.getData(below(path, name)).catch(ignoring('COORD_NO_NODE', 'COORD_NO_AUTH'))
    return value === undefined ? [] : [childView(name, mode, value.stat, value)]
  })
  return { path, total: stat.numChildren, children: (await Promise.all(children)).flat() }
}

/** Reads a page of children from the member's own replica, which needs no promise per child. */
export async function localChildrenAt(operating: Operating, path: string, part: ChildrenPart = {}): Promise<ChildList> {
  const { after, limit = childrenDefault, withHeads = false } = part
  const { children: names, stat } = await localContext(operating).session.getChildren(path, { after, limit })
  const children: ChildView[] = []
  await inSlices(operating.clock, names, (name) => {
    const node = operating.node(below(path, name))
    if (node === undefined) return
    const mode = node.mode === 'ttl' ? 'persistent-ttl' : node.mode
    children.push(childView(name, mode, node.stat, withHeads ? node : undefined))
  })
  return { path, total: stat.numChildren, children }
}

function childView(
  name: string,
  mode: ChildView['mode'],
  { numChildren, dataLength, mtime }: Stat,
  value?: { readonly data: Uint8Array | undefined },
): ChildView {
  if (value === undefined) return { name, numChildren, dataLength, mode, mtime }
  const head = Buffer.from(value.data?.subarray(0, headBytes) ?? []).toString('base64')
  return { name, numChildren, dataLength, mode, mtime, head }
}

export function statOf({ czxid, mzxid, pzxid, ephemeralOwner, ...numbers }: Stat): StatView {
  return {
    ...numbers,
    czxid: `${czxid}`,
    mzxid: `${mzxid}`,
    pzxid: `${pzxid}`,
    ephemeralOwner: ephemeralOwner === 0n ? undefined : formatSessionId(ephemeralOwner),
  }
}

/** Masks the password hashes in a node's ACL, so that viewing the node does not expose its users' credentials. */
export const withoutHashes = (node: NodeView): NodeView =>
  node.acl === undefined ? node : { ...node, acl: maskedAcl(node.acl) }
