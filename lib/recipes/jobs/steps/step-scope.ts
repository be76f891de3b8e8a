/**
 * The run and the step to which the calling code belongs, taken from the async context. The context is created by the
 * first step, so that an application without steps does not pay for it.
 */
import { type ContextStorage, createContextStorage, inContext } from '../../../base/ambient.ts'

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

/** The run whose function was called without a scope, until that function first awaits. */
let unscoped: object | undefined

/** Calls a job function, in the run's scope if the job has a history or the process already uses steps. */
export function callJobFunction<T>(run: object, hasHistory: boolean, fn: () => T): T {
  if (hasHistory || storage !== undefined) return inScope({ run }, fn)
  unscoped = run
  try {
    // A context of its own keeps `enterRunScope` from affecting the caller.
    return inContext(fn)()
  } finally {
    unscoped = undefined
  }
}

/**
 * Gives the first job function that uses steps its scope. After an `await`, the function shares its context with
 * unrelated code, so only its steps get a scope.
 */
export function enterRunScope(run: object): void {
  storage ??= createContextStorage()
  if (unscoped === run) storage.enterWith({ run })
}
