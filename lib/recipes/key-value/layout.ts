/** The layout of key-value stores. */
import type { UnlistedLayout } from '../common/layout.ts'
import { parentOf } from '../common/paths.ts'
import { storesPath } from './key-names.ts'

export const keyValueLayout: UnlistedLayout = {
  root: undefined,
  listing: undefined,
  unit: undefined,
  roleOf: (path) => (parentOf(path).endsWith(storesPath) ? 'keys' : undefined),
}
