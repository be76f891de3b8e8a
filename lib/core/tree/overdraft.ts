/**
 * Bounds the state once the reserve is spent, from feature level 13. Some writes are accepted although the budget is
 * full (pressure.ts), because running work needs them. Together, they may still add an *overdraft* to the tree. Whatever
 * leaves the tree pays it back, and it ends when the reserve has room again. Only work that frees room is exempt, and
 * each command's contract names that work (command-contract.ts).
 *
 * Ephemeral nodes and containers have counts of their own, so that no overdraft can stop a lock or a consumer.
 * The rules and numbers in this file are part of the log format.
 */
import { featureLevel, hasLevel13 } from '../features.ts'
import type { DataTree } from './data-tree.ts'
import { isTurn } from './ephemeral-nodes.ts'
import type { EntryStamp } from './operation.ts'
import type { SessionId } from './session-id.ts'

const MiB = 2 ** 20
/** How much of the overdraft each kind of write may reach. Each leaves room for the next, which is closer to freeing some. */
export const overdraftMax = { smallWrite: MiB, work: 3 * MiB, smallWork: 4 * MiB } as const
export const smallWriteBytes = 4096
/** A session may have this many ephemeral nodes of a small write's size, and more if they are short turns. */
export const lastEphemerals = { nodes: 1000, turns: 5000, turnBytes: 1024 } as const
/** The containers in the whole tree that are still waiting for their first child. */
export const lastContainers = { unused: 1000 } as const

export interface OverdraftContext {
  readonly tree: DataTree
  readonly stamp: EntryStamp
  /** The tree's weight at which the overdraft is 0. Undefined while writes are not checked against it. */
  floor?: number | undefined
  /** The kinds of item that the contract of the current command exempts. */
  freesRoom?: readonly string[] | undefined
  /** Whether the budget has rejected the current operation, or one of its items. */
  isOverBudget?: boolean | undefined
}

export const isSpent = ({ pressure, level = featureLevel }: EntryStamp): boolean =>
  pressure?.reserve === 'spent' && hasLevel13(level)

function reject(context: OverdraftContext): true {
  context.isOverBudget = true
  return true
}

/** Whether the overdraft has no room for this growth, of which the tree already has `applied`. */
export function rejectsOverdraft(context: OverdraftContext, bytes: number, isWork: boolean, applied = 0): boolean {
  const { tree, floor } = context
  if (floor === undefined || bytes <= 0) return false
  const isSmall = bytes <= smallWriteBytes
  const max = isWork ? overdraftMax[isSmall ? 'smallWork' : 'work'] : overdraftMax.smallWrite
  return (!(isSmall || isWork) || tree.weight - applied + bytes - floor > max) && reject(context)
}

/** Whether the session may not have one more ephemeral node of this size, or with `added` 0, may not enlarge one to it. */
export function rejectsEphemeral(
  context: OverdraftContext,
  { session, path, bytes }: { readonly session: SessionId; readonly path: string; readonly bytes: number },
  added: 0 | 1 = 1,
): boolean {
  const { tree, stamp } = context
  if (!isSpent(stamp)) return false
  if (bytes <= smallWriteBytes && tree.ephemeralCount(session) + added <= lastEphemerals.nodes) return false
  const isShortTurn = bytes <= lastEphemerals.turnBytes && isTurn(path)
  return !(isShortTurn && tree.turnCount(session) + added <= lastEphemerals.turns) && reject(context)
}

/** The parents of a lock are used at once, so they need no place among the unused containers. */
export function rejectsContainer(context: OverdraftContext, bytes: number, isUsedAtOnce: boolean): boolean {
  if (!isSpent(context.stamp)) return false
  const hasPlace = isUsedAtOnce || context.tree.unusedContainers < lastContainers.unused
  return (bytes > smallWriteBytes || !hasPlace) && reject(context)
}

/**
 * Suspends the checks, and returns the function that resumes them. What the tree gains meanwhile is no overdraft. What it
 * loses pays the overdraft back, unless it was never part of the data, such as an assignment.
 */
export function exempt(context: OverdraftContext, paysBack: boolean): () => void {
  const { tree, floor } = context
  const before = tree.weight
  context.floor = undefined
  return () => {
    const growth = tree.weight - before
    if (floor !== undefined) context.floor = floor + (paysBack ? Math.max(0, growth) : growth)
  }
}

/** An item of a command. `bytes` is how much it may add. */
export interface Item {
  readonly kind: string
  readonly bytes: number
  readonly isWork: boolean
  /** What the nodes that come with it may add. That does not make the item a large write. */
  readonly overhead?: number
}

/** Evaluates an item, or returns undefined if it is rejected. A kind that the contract does not name is never exempt. */
export function admitItem<T>(context: OverdraftContext, item: Item, apply: () => T): T | undefined {
  const { kind, bytes, isWork, overhead = 0 } = item
  if (context.freesRoom?.includes(kind) !== true)
    return rejectsOverdraft(context, bytes, isWork, -overhead) ? undefined : apply()
  const resume = exempt(context, true)
  const result = apply()
  resume()
  return result
}
