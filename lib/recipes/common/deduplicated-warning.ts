/** A warning for an error that recurs while a recipe retries. */
import { textOfError, warnOf } from '../../api/events/emit.ts'
import { CoordError } from '../../base/errors.ts'
import type { WarningCode } from '../../system/warnings.ts'

/**
 * Emits a single warning for a recurring error. Warns again only after `reset` or for a different error. Intended for
 * errors that a retry does not fix, such as a missing permission.
 */
export class DeduplicatedWarning {
  readonly #code: WarningCode
  readonly #description: string
  #reported: string | undefined

  constructor(code: WarningCode, description: string) {
    this.#code = code
    this.#description = description
  }

  warn(error: unknown): void {
    const code = error instanceof CoordError ? error.code : textOfError(error)
    if (this.#reported === code) return
    this.#reported = code
    warnOf(this.#code, this.#description, error)
  }

  reset(): void {
    this.#reported = undefined
  }
}
