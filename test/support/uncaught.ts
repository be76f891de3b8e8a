/** Captures uncaught errors and process warnings so that Mocha does not see them. */
import { createHook } from 'node:async_hooks'
import { until } from './until.ts'

/** Calls `run` and collects uncaught errors and unhandled rejections until there are `count` of them. */
export async function uncaughtDuring(count: number, run: () => Promise<void>): Promise<unknown[]> {
  const listeners = process.listeners('uncaughtException')
  const rejectionListeners = process.listeners('unhandledRejection')
  const caught: unknown[] = []
  process.removeAllListeners('uncaughtException')
  // Without a listener, Node.js raises unhandled rejections as uncaught exceptions.
  process.removeAllListeners('unhandledRejection')
  process.on('uncaughtException', (error) => caught.push(error))
  // In strict mode, Node.js 22.16 corrupts its async stack if a rejected promise has no async id. A hook assigns one.
  const hook = createHook({ init: () => {} }).enable()
  try {
    await run()
    await until('the errors are rethrown', () => caught.length >= count)
  } finally {
    hook.disable()
    process.removeAllListeners('uncaughtException')
    for (const listener of listeners) process.on('uncaughtException', listener)
    for (const listener of rejectionListeners) process.on('unhandledRejection', listener)
  }
  return caught
}

/** Calls `run` and returns the process warnings that it caused. */
export async function warningsDuring(run: () => Promise<void>): Promise<readonly (Error & { detail: string })[]> {
  const listeners = process.listeners('warning')
  const warnings: (Error & { detail: string })[] = []
  process.removeAllListeners('warning')
  process.on('warning', (warning) => warnings.push(warning as Error & { detail: string }))
  try {
    await run()
    // Node.js emits warnings asynchronously.
    await new Promise((resolve) => setImmediate(resolve))
  } finally {
    process.removeAllListeners('warning')
    for (const listener of listeners) process.on('warning', listener)
  }
  return warnings
}
