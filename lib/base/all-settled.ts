/** The library's replacement for `Promise.allSettled`, which the linter forbids. */

type Outcomes<T extends readonly unknown[]> = { -readonly [K in keyof T]: PromiseSettledResult<Awaited<T[K]>> }

/**
 * Works like `Promise.allSettled`, and takes as many microtasks. An application may replace the global `Promise` with
 * Bluebird, whose own method yields objects without a `status`, so that every failure would go unnoticed.
 */
export function allSettled<const T extends readonly unknown[]>(promises: T): Promise<Outcomes<T>> {
  return new Promise((resolve) => {
    const outcomes: PromiseSettledResult<unknown>[] = []
    let pending = promises.length
    if (pending === 0) resolve(outcomes as Outcomes<T>)
    for (const [index, promise] of promises.entries()) {
      const record = (outcome: PromiseSettledResult<unknown>): void => {
        outcomes[index] = outcome
        pending -= 1
        if (pending === 0) resolve(outcomes as Outcomes<T>)
      }
      Promise.resolve(promise).then(
        (value) => record({ status: 'fulfilled', value }),
        (reason: unknown) => record({ status: 'rejected', reason }),
      )
    }
  })
}
