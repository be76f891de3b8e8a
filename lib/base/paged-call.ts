/**
 * Lets the caller of a port time and repeat each request of a call that needs several. The runner is attached to the
 * call's signal, so that it passes through an application's wrapper around the adapter.
 */
type PageRequest<T> = (signal: AbortSignal) => Promise<T>
type PageRunner = <T>(request: PageRequest<T>) => Promise<T>

const runners = new WeakMap<AbortSignal, PageRunner>()

export function withPageRunner(signal: AbortSignal, runner: PageRunner): AbortSignal {
  runners.set(signal, runner)
  return signal
}

/**
 * Makes one of a call's requests, such as for one page of a listing. If the caller has attached a runner to `signal`,
 * the runner may repeat the request, which must therefore be idempotent.
 */
export function runPage<T>(signal: AbortSignal, request: PageRequest<T>): Promise<T> {
  return runners.get(signal)?.(request) ?? request(signal)
}
