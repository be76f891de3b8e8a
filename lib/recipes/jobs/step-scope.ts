/**
 * The run and the step to which the calling code belongs, taken from the async context. The context is created by the
 * first step, so that an application without steps does not pay for it.
 */
import { type ContextStorage, createContextStorage, inContext } from '../../base/ambient.ts'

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

/** Binds a step's function to its scope, and to the application's current async context. */
export const bindStep = <A>(scope: Scope, fn: (argument: A) => unknown): ((argument: A) => unknown) =>
  inContext((argument: A) => inScope(scope, () => fn(argument)))
