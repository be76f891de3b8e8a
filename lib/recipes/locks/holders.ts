/**
 * Determines the holders and waiters of a lock, semaphore or election. Shared by `lockStatus` and the operator tools.
 */

import { below } from '../common/paths.ts'
import { isContender, isDecided, isLease, isShared, isWaiter, permitsOf } from './contenders.ts'
import { inSequence } from './sequences.ts'

/**
 * The child names of a lock's node, and of its `leases` and `line` (wait queue) nodes. The lists may include unrelated
 * application nodes.
 */
export interface ChildNames {
  readonly names: Iterable<string>
  readonly leases: Iterable<string>
  readonly line: Iterable<string>
}

/** The maximum numbers of holders and waiters to list. */
export interface ListLimits {
  readonly holders: number
  readonly waiting: number
}

export const all: ListLimits = { holders: Number.POSITIVE_INFINITY, waiting: Number.POSITIVE_INFINITY }
export const onlyHolders: ListLimits = { ...all, waiting: 0 }

/** The paths of the listed holders and waiters in acquisition order, and their total counts. */
export interface HoldersAndWaiters {
  readonly holders: readonly string[]
  readonly holderCount: number
  readonly waiting: readonly string[]
  readonly waitingCount: number
}

/** Omits the leases that have lost a race for the last permit, and are about to be deleted. */
function withoutLosers(leases: readonly string[]): readonly string[] {
  if (leases.every((name) => permitsOf(name) >= leases.length)) return leases
  const ordered = inSequence(leases.filter((name) => !isDecided(name)))
  const losers = new Set(ordered.filter((name, earlier) => earlier >= permitsOf(name)))
  return leases.filter((name) => !losers.has(name))
}

export function holdersAndWaitersIn(
  path: string,
  { names, leases, line: waitQueue }: ChildNames,
  named: ListLimits,
): HoldersAndWaiters {
  const at = (parent: string, children: readonly string[]): string[] => children.map((name) => below(parent, name))
  const contenders = inSequence([...names].filter(isContender))
  // The first contender always holds the lock. If it requested a shared lock, every contender ahead of the first
  // exclusive contender holds the lock too.
  const writer = contenders.findIndex((name) => !isShared(name))
  const holding = writer === -1 ? contenders.length : Math.max(1, writer)
  const holders = [
    ...at(path, contenders.slice(0, holding)),
    ...at(below(path, 'leases'), withoutLosers([...leases].filter(isLease))),
  ]
  const waiting = [
    ...at(path, contenders.slice(holding)),
    ...at(below(path, 'line'), inSequence([...waitQueue].filter(isWaiter))),
  ]
  return {
    holders: holders.slice(0, named.holders),
    holderCount: holders.length,
    waiting: waiting.slice(0, named.waiting),
    waitingCount: waiting.length,
  }
}
