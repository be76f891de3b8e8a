/**
 * Starts the member's thread in the built package, replacing start.ts. Bundlers recognize the exact expression `new
 * Worker(new URL(...))` and include worker.js in their output.
 */
import { Worker } from 'node:worker_threads'
import { type ThreadData, threadStartError } from './messages.ts'
import { workerOptions } from './worker-options.ts'

export function startThread(workerData: ThreadData): Worker {
  try {
    return new Worker(new URL('./worker.js', import.meta.url), workerOptions(workerData))
  } catch (error) {
    throw threadStartError(error)
  }
}
