/** A transaction cannot set an ACL, so a rollback replaces a node that is too open for the value that it restores. */
import type { MultiOperation } from '../../api/options/call-options.ts'
import { CoordError } from '../../base/errors.ts'
import type { Acl, AclEntry } from '../../core/tree/acl.ts'
import { parentOf } from '../../core/tree/path.ts'
import type { Stat } from '../common/nodes.ts'
import { canRestrict } from './value-acls.ts'

type Operation = MultiOperation<Uint8Array>

export interface Replacement {
  /** The stat and ACL of the node to replace. */
  readonly stat: Stat
  readonly current: readonly AclEntry[]
  readonly data: Uint8Array | undefined
  readonly acl: Acl
}

export interface Writes {
  readonly writes: Operation[]
  /** The `setAcl` calls that must precede the writes, for nodes that keep children and so cannot be replaced. */
  readonly restrictions: { readonly path: string; readonly acl: readonly AclEntry[]; readonly version: number }[]
}

/** Adds the replacements after the deletions of their children, and before the other writes, which may add children. */
export function withReplacements(writes: Operation[], replaced: ReadonlyMap<string, Replacement>): Writes {
  const restrictions: Writes['restrictions'] = []
  if (replaced.size === 0) return { writes, restrictions }
  const deletions = writes.filter(({ type }) => type === 'delete')
  const deletedBelow = new Map<string, number>()
  for (const { path } of deletions) deletedBelow.set(parentOf(path), (deletedBelow.get(parentOf(path)) ?? 0) + 1)
  const replacements = [...replaced].flatMap(([path, { stat, current, data, acl }]): Operation[] => {
    if (stat.numChildren > (deletedBelow.get(path) ?? 0)) {
      if (!canRestrict(current, acl, 'cdw'))
        throw new CoordError('COORD_INVALID_ACL', `${path} is more open than it was: restrict its ACL first`, { path })
      restrictions.push({ path, acl, version: stat.aversion })
      return [{ type: 'setData', path, data, version: stat.version }]
    }
    return [
      { type: 'delete', path, version: stat.version },
      { type: 'create', path, data, acl },
    ]
  })
  return { writes: [...deletions, ...replacements, ...writes.filter(({ type }) => type !== 'delete')], restrictions }
}
