/** Distinguishes the application's calls from the library's. */
import type { Operation } from '../core/tree/operation.ts'

/**
 * Who makes a call. The application's calls settle in order and obey `strictOrder`. The library's own calls, such as
 * those of recipes, tolerate repeated reads and may wait without a timeout.
 */
export type Caller = 'application' | 'library'

/** Whether a write of the library only cleans up, checks, or opens a job queue for a worker. */
export function isHousekeeping(operation: Operation): boolean {
  if (operation.type !== 'decide') return operation.type === 'delete' || operation.type === 'check'
  const { request } = operation
  return request.of === 'jobs' && request.add.length + request.end.length === 0
}
