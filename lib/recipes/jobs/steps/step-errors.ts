/** Stores the error of a failed step, and rebuilds it so that every run of the job sees the same error. */

import { textOfError } from '../../../api/errors/error-text.ts'
import { isObject } from '../../../api/options/checks.ts'
import { CoordError } from '../../../base/errors.ts'
import { fromJson, toJson } from '../../common/json.ts'
import { decodedName } from '../../common/paths.ts'
import type { StepEntry } from './step-journal.ts'

const [textMax, stackMax, causesMax] = [500, 2000, 4]

export const labelOf = (name: string): string => JSON.stringify(decodedName(name))

export const shortenStepError = (text: string): string => text.slice(0, textMax)

export const describeStepError = (error: unknown): string => shortenStepError(textOfError(error))

const cut = (text: unknown, max: number): string | undefined =>
  typeof text === 'string' ? text.slice(0, max) : undefined

function flatten(error: unknown, causes: number): object {
  if (!isObject(error)) return { message: describeStepError(error) }
  const { name, message, code, stack, cause } = error
  return {
    name: cut(name, textMax),
    message: cut(message, textMax) ?? describeStepError(error),
    code: typeof code === 'number' ? code : cut(code, textMax),
    stack: cut(stack, stackMax),
    cause: cause === undefined || causes === 0 ? undefined : flatten(cause, causes - 1),
  }
}

/** Encodes the `name`, `message`, `code`, `stack` and `cause` of a thrown value. */
export function encodeError(error: unknown): Uint8Array | undefined {
  try {
    return toJson(flatten(error, causesMax))
  } catch {
    // A getter has thrown. The entry still has the error's text.
    return undefined
  }
}

function rebuild(stored: unknown, causes: number): Error | undefined {
  if (!isObject(stored) || causes < 0) return undefined
  const { name, message, code, stack } = stored
  const cause = rebuild(stored['cause'], causes - 1)
  const error = new Error(cut(message, textMax), cause && { cause })
  Object.defineProperty(error, 'name', { value: cut(name, textMax) ?? 'Error', writable: true, configurable: true })
  error.stack = cut(stack, stackMax) ?? String(error)
  return code === undefined ? error : Object.assign(error, { code })
}

/** Builds the rejection of a call whose entry records a failure. */
export function buildStepError({ kind, name, error, value }: StepEntry): CoordError {
  const cause = kind === 'step' ? rebuild(fromJson(value), causesMax) : undefined
  return new CoordError('COORD_STEP_FAILED', `step ${labelOf(name)} failed: ${error}`, { cause })
}
