/** The layouts of counters and naming services. */
import { ordinaryNodes, type UnlistedLayout } from '../common/layout.ts'

export const counterLayout: UnlistedLayout = ordinaryNodes

/** An id generator has two counters (number-node.ts). */
export const namesLayout: UnlistedLayout = {
  root: undefined,
  listing: undefined,
  unit: undefined,
  roleOf: (path) => (/\/(?:\.ids|ids\/%2F[^/]*)$/.test(path) ? 'idCounter' : undefined),
}
