/** The browser replacement for lib/base/ambient.ts, which wraps the platform's globals. */
export const queueMicrotask: (callback: () => void) => void = globalThis.queueMicrotask.bind(globalThis)

/** Returns the callback unchanged, because browsers have no async context to bind it to. */
export const inContext = <F>(callback: F): F => callback

/** Browsers expose no process id, so this is a placeholder. */
export const processId = 0

export const describeValue = (value: object): string => JSON.stringify(value)

export const printWarning = (code: string, message: string, detail: string | undefined): void =>
  // biome-ignore lint/suspicious/noConsole: a page has no other place for warnings.
  globalThis.console.warn(`[${code}] ${message}${detail === undefined ? '' : `\n${detail}`}`)
