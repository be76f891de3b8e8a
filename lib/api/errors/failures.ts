/** Converts a failed call result into a CoordError with the code, the namespace-relative path and a hint. */

import { budgetError } from '../../base/budget-error.ts'
import { CoordError, type ErrorCode, errorCodes, throwAfterEffect } from '../../base/errors.ts'
import type { ErrorResult, Operation } from '../../core/tree/operation.ts'
import { parentOf } from '../../core/tree/path.ts'
import type { CallResult, NodeRead, ReadOperation } from '../../ports/session-link.ts'
import { withDeeperStack } from '../../system/traced.ts'

/**
 * The operation that failed. Its path is used in the error message when the error result has no path, as happens during
 * an outage.
 */
export type FailedOperation = Operation | ReadOperation | NodeRead

/** Throws if the result is an error. For a multi, the error describes the first operation that failed. */
export function throwIfError(
  result: CallResult,
  strip: (path: string) => string,
  operation?: FailedOperation,
  isOfRecipe = false,
): void {
  if (result.type !== 'error') return
  const { index, results: absolute, budget } = result as ErrorResult
  const results = absolute?.map((sub) =>
    'path' in sub && sub.path !== undefined ? { ...sub, path: strip(sub.path) } : { ...sub },
  )
  const failed = index === undefined ? undefined : results?.[index]
  const found = result.path === undefined ? (failed as ErrorResult | undefined)?.path : strip(result.path)
  const all = found === undefined ? pathsIn(operation).map(strip) : []
  const path = found ?? (all.length === 1 ? all[0] : undefined)
  if (budget !== undefined) throw withDeeperStack(() => budgetError(budget, { path, index, results }))
  const reason =
    'reason' in result ? result.reason : (hintFor(result.code, path, operation, index, isOfRecipe) ?? listOf(all))
  // This code also reports a timeout or a lost session while there is a quorum. The reason names the cause.
  const text = result.code === 'COORD_NO_QUORUM' ? 'the request was not served' : errorCodes[result.code].text
  const message = reason === undefined ? undefined : `${text}: ${reason}`
  const error = withDeeperStack(() => new CoordError(result.code, message, { path, index, results }))
  // On ZooKeeper's servers, a recursive delete takes several transactions.
  if ('isPartial' in result && result.isPartial === true) throwAfterEffect(error)
  throw error
}

function pathsIn(operation: FailedOperation | undefined): readonly string[] {
  if (operation === undefined) return []
  if ('path' in operation) return [operation.path]
  const several = 'operations' in operation ? operation.operations : 'reads' in operation ? operation.reads : []
  return several.map(({ path }) => path)
}

/** Formats the first three paths as a comma-separated list. Returns undefined if there are fewer than two paths. */
function listOf(paths: readonly string[]): string | undefined {
  if (paths.length < 2) return undefined
  return paths.slice(0, 3).join(', ') + (paths.length > 3 ? ' …' : '')
}

/**
 * Returns a hint to add to an error message, such as which parent node is missing. The hint suggests `parents` or
 * `recursive` only for standalone calls, because operations inside a multi do not accept these options.
 */
function hintFor(
  code: ErrorCode,
  path: string | undefined,
  operation: FailedOperation | undefined,
  index: number | undefined,
  isOfRecipe: boolean,
): string | undefined {
  const failed = operation?.type === 'multi' ? operation.operations[index ?? 0] : operation
  if (path === undefined || failed === undefined) return undefined
  const option = (text: string): string => (failed === operation ? `, or use ${text}` : '')
  const parent = parentOf(path)
  if (code === 'COORD_NO_NODE' && failed.type === 'create' && parent === '/' && path !== '/' && path !== failed.path)
    return `${parentOf(failed.path)}, the root of the namespace and parent of ${path}: create it first${option('{ parents: true }')}`
  if (code === 'COORD_NO_NODE' && failed.type === 'create')
    return `${parent}, the parent of ${path}: create it first${option('{ parents: true }')}`
  if (code === 'COORD_NO_CHILDREN_FOR_EPHEMERALS') return `${parent}, the parent of ${path}`
  if (code === 'COORD_NOT_EMPTY') return `${path}: delete them first${option('{ recursive: true }')}`
  if (code === 'COORD_BAD_VERSION' && 'version' in failed) return `${path} does not have version ${failed.version}`
  if (code === 'COORD_NO_AUTH' && isOfRecipe)
    return `${path}: a recipe's nodes inherit their parent's ACL, so admit this session there, or give the recipe its own acl`
  return undefined
}
