/** Helpers for the recipe tests. */
import type { Client, Coord } from '../../../lib/index.ts'
import type { JobRun, JobWorkOptions, Worker } from '../../../lib/recipes/index.ts'

/** Resolves when the signal aborts. */
export const aborted = (signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    if (signal.aborted) resolve()
    signal.addEventListener('abort', () => resolve(), { once: true })
  })

/** Wraps a promise with properties that show whether it has resolved, and its value. */
export function observed<T>(promise: Promise<T>): Promise<T> & { readonly isDone: boolean; readonly value?: T } {
  const shown: Promise<T> & { isDone: boolean } = Object.assign(
    promise.then((value) => Object.assign(shown, { isDone: true, value }).value),
    { isDone: false },
  )
  return shown
}

/** Spies on a method: calls `listener` before each call. */
export function onCall<K extends string, A extends unknown[]>(
  target: Record<K, (...given: A) => unknown>,
  method: K,
  listener: (...given: A) => unknown,
): void {
  const original = target[method]
  target[method] = (...given) => {
    listener(...given)
    return original.apply(target, given)
  }
}

/** Returns the paths of a node's children, or an empty list if the read fails. */
export async function pathsBelow<V>(client: Client<V>, path: string): Promise<readonly string[]> {
  const { children } = await client.getChildren(path).catch(() => ({ children: [] }))
  return children.map((name) => `${path}/${name}`)
}

export type Work<T = unknown> = (value: T, run: JobRun) => unknown

/** Starts a worker on the job queue `mails`, ignoring its expected failures. */
export async function start<T>(coord: Coord<unknown>, fn: Work<T>, options?: JobWorkOptions): Promise<Worker<T>> {
  const worker = await coord.jobs<T>('mails').work(fn, options)
  return worker.on('failed', () => {})
}
