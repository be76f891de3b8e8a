/**
 * Starts the member's thread on Bun, in place of start-built.ts. Bun's bundler does not follow `new Worker(new
 * URL(...))`, so bundles and `bun build --compile` binaries run a self-contained copy of the thread's program, which
 * scripts/build.ts embeds as a string.
 */
import { existsSync } from 'node:fs'
import { Worker } from 'node:worker_threads'
import { isCompiledBunBinary } from '../../system/platform.ts'
import { type ThreadData, threadStartError } from './messages.ts'
import loadWorkerSource from './worker-loader.cjs'
import { workerOptions } from './worker-options.ts'

export function startThread(workerData: ThreadData): Worker {
  const options = workerOptions(workerData)
  try {
    const file = new URL('./worker.js', import.meta.url)
    // Use worker.js only if this module runs from the installed package. A worker.js next to a bundle may belong to the
    // application, and in a `--bytecode` binary `import.meta.url` is the path from build time.
    const isInstalled =
      !isCompiledBunBinary() && import.meta.url.endsWith('/lib/thread/start-bun.js') && existsSync(file)
    return isInstalled ? new Worker(file, options) : new Worker(loadWorkerSource(), { ...options, eval: true })
  } catch (error) {
    throw threadStartError(error)
  }
}
