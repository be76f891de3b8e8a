/** The interface between a `RateLimit`, which validates calls, and the implementation that counts the permits. */

import type { RecipeContext } from '../../api/recipe-context.ts'
import type { LimitAnswer, LimitKind, RateLimitAnswer } from './limit-calls.ts'

/** The absolute path and the options of a rate limit. */
export type LimitDefinition = Omit<LimitKind, 'uses'>

/** The permits of one rate limit. `name` is the node name of a key. Only `take` is called while disconnected. */
export interface LimitBackend {
  /** Takes `uses` permits or none. `limit` replaces that of the definition, and may be 0. */
  use(name: string, uses: number, limit: number, signal: AbortSignal | undefined): Promise<RateLimitAnswer>
  /** Waits for one permit, also through outages. */
  take(name: string, signal: AbortSignal | undefined): Promise<void>
  giveBack(name: string): Promise<void>
  reset(name: string): Promise<void>
  status(name: string): Promise<Omit<LimitAnswer, 'grant'>>
}

type LimitBackendClass = new (context: RecipeContext, definition: LimitDefinition) => LimitBackend

declare module '../../api/recipe-context.ts' {
  interface RecipeBackends {
    readonly RateLimit: LimitBackendClass
  }
}
