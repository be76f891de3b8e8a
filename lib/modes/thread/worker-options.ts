import type { WorkerOptions } from 'node:worker_threads'
import { withoutPreloads } from '../../runtime/preloads.ts'
import type { ThreadData } from './messages.ts'

/**
 * Returns the `Worker` options for the member's thread. Workers rerun the process's preloaded modules by default, so
 * these are disabled unless `hasPreloads` is set.
 */
export function workerOptions(workerData: ThreadData): WorkerOptions {
  const transferList = workerData.lease === undefined ? [] : [workerData.lease.port]
  const options = { workerData, name: 'embedded-coord', transferList }
  return workerData.hasPreloads ? options : { ...options, execArgv: [], env: withoutPreloads(process.env) }
}
