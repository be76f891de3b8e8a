/** Marks the failures of a store that reopening the store cannot end, so that its member stops instead of retrying. */
import type { CoordError } from './errors.ts'

export const lastingFailures: WeakSet<CoordError> = new WeakSet()
