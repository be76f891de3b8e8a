/** Long lists for operators are answered up to a limit. */

/** An answer has at most this many connections, sessions, ephemeral nodes or watches. */
export const listedMax = 10_000

/** What an answer has of a list. */
export interface Listed<T> {
  readonly entries: readonly T[]
  /** Whether the list is longer. */
  readonly isCut: boolean
}

/** The first entries, each as `viewOf` shows it. */
export function listed<T, V>(entries: Iterable<T>, viewOf: (entry: T) => V, max: number = listedMax): Listed<V> {
  const views: V[] = []
  for (const entry of entries) {
    if (views.length === max) return { entries: views, isCut: true }
    views.push(viewOf(entry))
  }
  return { entries: views, isCut: false }
}
