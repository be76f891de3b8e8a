/** The contract between the comparison of releases and its scenarios. */
import type * as client from '../../adapters/clients/client.ts'
import type * as clients from '../../adapters/clients/index.ts'
import type * as metrics from '../../adapters/metrics/index.ts'
import type * as root from '../../lib/index.ts'
import type * as recipes from '../../lib/recipes/index.ts'
import type * as testing from '../../lib/testing/index.ts'

/** The public API of one build. A scenario imports only types from the library, and takes all values from here. */
export type Api = typeof root &
  typeof testing &
  typeof client &
  typeof clients &
  typeof metrics & { readonly recipes: typeof recipes }

/** What an application has observed. An entry that is undefined or missing in either build is not compared. */
export interface Outcome {
  /** Harm that no interleaving excuses, such as lost work. */
  readonly violations?: Readonly<Record<string, boolean | undefined>>
  /** Faults and counts. */
  readonly costs?: Readonly<Record<string, number | boolean | undefined>>
  /** Durations in milliseconds. */
  readonly times?: Readonly<Record<string, number | undefined>>
  /** Results, error codes and events. */
  readonly results?: Readonly<Record<string, string | undefined>>
  /** The codes of the warnings. The runner fills this in. */
  readonly warnings?: readonly string[]
}

export interface RunContext {
  /** Varies the interleaving, but not the application. */
  readonly seed: number
  /** The codes of the warnings so far. */
  readonly warnings: ReadonlySet<string>
  /** Loads a second copy of the package. */
  readonly load: (release: string) => Promise<Api>
}

export interface Scenario {
  readonly name: string
  /** Whether the gate runs it. */
  readonly isSample?: boolean
  run(api: Api, context: RunContext): Promise<Outcome>
}

/** Lists the scenarios of a family. A family that generates its applications uses one seed for each. */
export type Family = (seeds: readonly number[]) => Iterable<Scenario>

/** The message of an error that a scenario leaves unhandled on purpose. */
export const deliberateCrash = 'a deliberate crash'

/** Describes how a call has ended, for `Outcome.results`. */
export const resultOf = (call: () => unknown): Promise<string> =>
  (async () => call())().then(
    (value) => (value === undefined || typeof value === 'boolean' ? `ok: ${value}` : 'ok'),
    (error) => (typeof error.code === 'string' ? error.code : error.name),
  )

/** Records how and when calls end. */
export class CallOutcomes {
  readonly #clock: { readonly now: number }
  readonly #results: Record<string, string> = {}
  readonly #times: Record<string, number> = {}

  constructor(clock: { readonly now: number }) {
    this.#clock = clock
  }

  observe(name: string, call: () => unknown): void {
    const began = this.#clock.now
    this.#results[name] = 'pending'
    void resultOf(call).then((result) => {
      this.#results[name] = result
      this.#times[`${name}, ms until ${result}`] = Math.round(this.#clock.now - began)
    })
  }

  soFar(): { results: Record<string, string>; times: Record<string, number> } {
    return { results: { ...this.#results }, times: { ...this.#times } }
  }
}
