/**
 * The run and the step to which the calling code belongs, taken from the async context. The context is created by the
 * first step, so that an application without steps does not pay for it.
 */
import { type ContextStorage, createContextStorage, inContext } from '../../../base/ambient.ts'
import { markAsyncStack, readAsyncStack } from '../../../base/async-stack.ts'

export interface Scope {
  /** The run's handle. */
  readonly run: object
  /** The encoded name of the step. */
  readonly step?: string
}

let storage: ContextStorage<Scope> | undefined

export const currentScope = (): Scope | undefined => storage?.getStore()

function inScope<T>(scope: Scope, act: () => T): T {
  storage ??= createContextStorage()
  return storage.run(scope, act)
}

export type ScopedCaller = <T>(act: () => T) => T

/** Returns a function that calls its argument in this scope, and in the application's current async context. */
export const bindScope = (scope: Scope): ScopedCaller => inContext<ScopedCaller>((act) => inScope(scope, act))

/** The active runs with steps whose functions have no scope, by their marks in the async stack. */
const unscopedRuns = new Map<unknown, object>()

/** Returns the scope of the job function that has none in the async context, but awaits the calling code. */
export function findAwaitingScope(): Scope | undefined {
  const run = unscopedRuns.size > 0 && unscopedRuns.get(readAsyncStack().find((name) => unscopedRuns.has(name)))
  return run ? { run } : undefined
}

/** The scope of a job function. A function that starts before the process uses steps gets it at its first step. */
export class RunScope {
  readonly #run: object
  #isEntered = false
  /** Set once the function has first awaited. Resolves after it has settled. */
  #settled: Promise<void> | undefined
  #mark: string | undefined

  constructor(run: object) {
    this.#run = run
  }

  call(
    hasHistory: boolean,
    fn: () => unknown,
    onValue: (value: unknown) => void,
    onError: (error: unknown) => void,
  ): void {
    this.#isEntered = hasHistory || storage !== undefined
    // A context of its own keeps `enter` from affecting the caller.
    const result = this.#isEntered ? inScope({ run: this.#run }, fn) : inContext(fn)()
    this.#settled = Promise.resolve(result).then(onValue, onError)
  }

  enter(): void {
    if (this.#isEntered) return
    storage ??= createContextStorage()
    if (this.#settled === undefined) storage.enterWith({ run: this.#run })
    else {
      // After an `await`, the function shares its context with unrelated code, so only the stack can identify it.
      this.#mark = markAsyncStack(this.#settled)
      unscopedRuns.set(this.#mark, this.#run)
    }
  }

  leave(): void {
    unscopedRuns.delete(this.#mark)
  }
}
