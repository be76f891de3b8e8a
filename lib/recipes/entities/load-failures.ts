/**
 * Shows operators that this process cannot load its entities. A single failure may be due to its key, so only a row of
 * failures creates a node, which the next success deletes. Loads therefore need no write while they succeed.
 */
import { textOfError } from '../../api/errors/error-text.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import { withoutCredentials } from '../../base/errors.ts'
import { object } from '../../base/shapes.ts'
import { toJson } from '../common/json.ts'
import { hasEnded } from '../common/lifetime.ts'
import { below } from '../common/paths.ts'
import { PersistentEphemeral } from '../common/persistent-ephemeral.ts'
import { longName, recordIn } from '../common/records.ts'
import { markerName } from './entities-tree.ts'

interface LoadFailure {
  readonly address: string
  readonly error: string
}

const loadFailure = object<LoadFailure>({ address: longName, error: longName })

export const loadFailureIn = (data: Uint8Array | undefined): LoadFailure | undefined => recordIn(data, loadFailure)

const failuresInARow = 3
/** The pause between two nodes, which bounds the writes if bad keys and good keys alternate. */
const pauseMs = 10_000

export class LoadFailures {
  readonly #context: RecipeContext
  readonly #parent: string
  readonly #address: string
  #count = 0
  #node: PersistentEphemeral | undefined
  #nextAt = Number.NEGATIVE_INFINITY

  constructor(context: RecipeContext, root: string, address: string) {
    this.#context = context
    this.#parent = below(root, markerName)
    this.#address = withoutCredentials(address)
  }

  add(error: unknown): void {
    const context = this.#context
    this.#count += 1
    if (this.#count < failuresInARow || this.#node !== undefined) return
    if (context.clock.now() < this.#nextAt || hasEnded(context)) return
    this.#nextAt = context.clock.now() + pauseMs
    const data = toJson({ address: this.#address, error: textOfError(error).slice(0, 1000) } satisfies LoadFailure)
    const node = new PersistentEphemeral(context, below(this.#parent, context.uniqueName()), data)
    this.#node = node
    // The callers have received the error, and a later failure tries again.
    node.start().catch(() => {
      if (this.#node === node) this.#node = undefined
    })
  }

  clear(): void {
    this.#count = 0
    // This never rejects, because a failed deletion is retried or left to the end of the session.
    void this.#node?.close()
    this.#node = undefined
  }
}
