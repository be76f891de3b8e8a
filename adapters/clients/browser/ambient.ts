/** The browser replacement for lib/system/ambient.ts, which wraps the platform's globals. */
import type { ContextStorage } from '../../../lib/system/ambient.ts'

export const queueMicrotask: (callback: () => void) => void = globalThis.queueMicrotask.bind(globalThis)

/** Returns the callback unchanged, because browsers have no async context to bind it to. */
export const inContext = <F>(callback: F): F => callback

export const hasAsyncContext = false

/** Keeps a value for the synchronous part of a call. */
export function createContextStorage<T>(): ContextStorage<T> {
  let current: T | undefined
  return {
    getStore: () => current,
    run(store, act) {
      const outer = current
      current = store
      try {
        return act()
      } finally {
        current = outer
      }
    },
  }
}

/** Browsers expose no process id, so this is a placeholder. */
export const processId = 0

export const hasErrorExitCode = (): boolean => false

export const describeValue = (value: object): string => JSON.stringify(value)

export const printWarning = (code: string, message: string, detail: string | undefined): void =>
  // biome-ignore lint/suspicious/noConsole: a page has no other place for warnings.
  globalThis.console.warn(`[${code}] ${message}${detail === undefined ? '' : `\n${detail}`}`)
