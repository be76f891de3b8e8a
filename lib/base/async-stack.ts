/** Finds the promises that wait for the calling code, in V8's async stack trace. This needs no async context. */

let marks = 0

/** Adds a frame to the async stack of the code that `promise` waits for, and returns the frame's unique name. */
export function markAsyncStack(promise: Promise<void>): string {
  const name = `embeddedCoordMark${++marks}`
  // The engine follows a promise only if it has one handler, so this must be the only one.
  const { [name]: frame } = { [name]: async (): Promise<void> => await promise }
  void frame?.()
  return name
}

/** Returns the names of the functions that have called the caller or await it. */
export function readAsyncStack(): readonly unknown[] {
  const settings = {
    stackTraceLimit: Number.POSITIVE_INFINITY,
    prepareStackTrace: (_: Error, frames: NodeJS.CallSite[]) => frames.map((frame) => frame.getFunctionName()),
  }
  const originals = Object.keys(settings).map((name): [string, unknown] => [name, Reflect.get(Error, name)])
  // Unlike an assignment, `Reflect.set` does not throw if `Error` is frozen.
  for (const [name, value] of Object.entries(settings)) Reflect.set(Error, name, value)
  try {
    const names: unknown = new Error('stack').stack
    return Array.isArray(names) ? names : []
  } finally {
    for (const [name, value] of originals) Reflect.set(Error, name, value)
  }
}
