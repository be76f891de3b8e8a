/**
 * Marks the writes that may exceed a budget by its reserve (core/tree/pressure.ts). A producer and a handler may share
 * a session and a queue, so only the async context tells them apart.
 */
import { continuesWork } from '../core/tree/continued-work.ts'
import type { Operation } from '../core/tree/operation.ts'
import { featureLevels } from '../core/zab/features.ts'
import { currentScope, inScope } from './work-scope.ts'

/** Lets `work` use the reserve until it settles, as the function of a job or task may. */
export async function withReserve<T>(work: () => T): Promise<Awaited<T>> {
  const scope = { isActive: true }
  try {
    return await inScope(scope, work)
  } finally {
    scope.isActive = false
  }
}

const isWorking = (): boolean => currentScope()?.isActive === true

export const hasReserve = (level: number | undefined): boolean => (level ?? 0) >= featureLevels['0.5.0']

/** Marks an item of a batch. Call it in the context of the application's call. */
export function markItem<T extends object>(
  item: T,
  context: { readonly session: { readonly level: number | undefined } },
): T {
  return isWorking() && hasReserve(context.session.level) ? { ...item, usesReserve: true } : item
}

/**
 * A fenced transaction is exempt unless it is marked. Recipes record finished work with theirs, whereas the
 * application's could grow without limit.
 */
export function needsMark(operation: Operation, isRecipe: boolean): boolean {
  if (operation.type !== 'multi' || !continuesWork(operation)) return isWorking()
  return !isRecipe && operation.operations.every(({ type }) => type !== 'delete')
}

export function markOperation<T extends Operation>(operation: T): T {
  if (operation.type === 'multi') return { ...operation, operations: operation.operations.map(markOperation) }
  return operation.type === 'create' || operation.type === 'setData' ? { ...operation, usesReserve: true } : operation
}
