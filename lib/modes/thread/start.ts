/**
 * Starts the member's thread from the TypeScript sources, for tests. It registers a loader, because Node 20 cannot run
 * TypeScript. The built package uses start-built.ts instead (scripts/build.ts).
 */
import { Worker } from 'node:worker_threads'
import type { ThreadData } from './messages.ts'
import { workerOptions } from './worker-options.ts'

export function startThread(workerData: ThreadData): Worker {
  // Multi-process tests compile the sources first, so use this file's own extension (.ts or .js).
  const file = JSON.stringify(new URL(`./worker${import.meta.url.slice(-3)}`, import.meta.url).href)
  const program = `import('tsx/esm/api').then(({ register }) => { register(); return import(${file}) })`
  return new Worker(program, { ...workerOptions(workerData), eval: true, execArgv: [] })
}
