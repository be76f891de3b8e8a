/**
 * The writes that are rejected when memory or disk space is short. The leader records the pressure in each batch
 * (core/zab/budgets.ts), so every replica rejects the same writes, and a replay gives the same results. The rules and
 * numbers in this file are therefore part of the log format.
 *
 * Work often adds data before it frees any. Its writes carry `usesReserve`, and may exceed the budget by a reserve.
 */

import { isSystemPath } from './data-tree.ts'
import type { DecisionRequest } from './decisions.ts'
import type { CreateOperation, EntryStamp, Operation } from './operation.ts'
import type { Znode } from './znode.ts'

/** A value of up to this size may always be overwritten, so that a counter can gain a digit. */
const smallValueBytes = 512
const backlog = { bytes: 0x10_0000, bytesPerNode: 512 } as const

export interface PressureContext {
  readonly stamp: EntryStamp
  /** Whether the current operation is exempt from the budget. */
  continuesWork?: boolean | undefined
  /**
   * Whether the current item may use the reserve. Such an item is rejected once the reserve is spent, even if
   * `continuesWork` is set.
   */
  usesReserve?: boolean | undefined
  /** Whether the budget has rejected the current operation, or one of its items. */
  isOverBudget?: boolean | undefined
}

interface Item {
  readonly usesReserve?: boolean | undefined
}

/** Must precede the checks of each item that can carry `usesReserve`. */
export function beginItem(context: PressureContext, usesReserve: boolean | undefined): void {
  if (context.stamp.pressure !== undefined) context.usesReserve = usesReserve
}

/** Returns the items of a request that can carry `usesReserve`. */
export function itemsOf(request: DecisionRequest): readonly Item[] {
  if (request.of === 'jobs') return request.add
  if (request.of === 'keyValue') return request.commands
  if (request.of === 'topic') return [request]
  return request.of === 'limit' ? request.items : []
}

const hasFlag = (item: object): boolean => (item as Item).usesReserve !== undefined

export function mentionsReserve(operation: Operation): boolean {
  if (operation.type === 'decide') return itemsOf(operation.request).some(hasFlag)
  return operation.type === 'multi' ? operation.operations.some(hasFlag) : hasFlag(operation)
}

function reject(context: PressureContext): boolean {
  if (context.usesReserve === true ? context.stamp.pressure?.reserve !== 'spent' : context.continuesWork === true)
    return false
  context.isOverBudget = true
  return true
}

export function rejectsGrowth(context: PressureContext): boolean {
  return context.stamp.pressure?.isFull === true && reject(context)
}

/**
 * Whether a queue with these folders rejects a new item. Queues do so before the budget is used up, which leaves
 * room for the writes of the work that drains them. Long queues are first, because that work may feed other queues.
 */
export function rejectsWork(context: PressureContext, ...folders: readonly (Znode | undefined)[]): boolean {
  const { pressure } = context.stamp
  return pressure !== undefined && (pressure.includesShortQueues || folders.some(isBacklog)) && reject(context)
}

export function rejectsCreate(context: PressureContext, { path, mode }: CreateOperation, parent?: Znode): boolean {
  if (context.stamp.pressure === undefined || !mode.startsWith('persistent') || isSystemPath(path)) return false
  return mode.includes('sequential') ? rejectsWork(context, parent) : rejectsGrowth(context)
}

export function rejectsOverwrite(context: PressureContext, node: Znode, bytes: number): boolean {
  if (context.stamp.pressure === undefined || node.mode === 'ephemeral') return false
  return bytes > Math.max(node.dataLength, smallValueBytes) && rejectsGrowth(context)
}

function isBacklog(folder: Znode | undefined): boolean {
  return folder !== undefined && folder.childBytes + backlog.bytesPerNode * folder.numChildren >= backlog.bytes
}
