/** A transaction cannot set an ACL, so a rollback replaces a node that is too open for the value that it restores. */
import type { MultiOperation } from '../../api/options/call-options.ts'
import { CoordError } from '../../base/errors.ts'
import type { Acl } from '../../core/tree/acl.ts'
import { parentOf } from '../../core/tree/path.ts'
import type { Stat } from '../common/nodes.ts'

type Operation = MultiOperation<Uint8Array>

export interface Replacement {
  /** The stat of the node to replace. */
  readonly stat: Stat
  readonly data: Uint8Array | undefined
  readonly acl: Acl
}

/** Adds the replacements after the deletions of their children, and before the other writes, which may add children. */
export function withReplacements(writes: Operation[], replaced: ReadonlyMap<string, Replacement>): Operation[] {
  if (replaced.size === 0) return writes
  const deletions = writes.filter(({ type }) => type === 'delete')
  const deletedBelow = new Map<string, number>()
  for (const { path } of deletions) deletedBelow.set(parentOf(path), (deletedBelow.get(parentOf(path)) ?? 0) + 1)
  const replacements = [...replaced].flatMap(([path, { stat, data, acl }]): Operation[] => {
    if (stat.numChildren > (deletedBelow.get(path) ?? 0))
      throw new CoordError('COORD_INVALID_ACL', `${path} is more open than it was: restrict its ACL first`, { path })
    return [
      { type: 'delete', path, version: stat.version },
      { type: 'create', path, data, acl },
    ]
  })
  return [...deletions, ...replacements, ...writes.filter(({ type }) => type !== 'delete')]
}
