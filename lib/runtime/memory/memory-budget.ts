/** A member's own memory budget: its default, its usage, and the warnings that precede a rejection. */
import { usageHint } from '../../base/budget-error.ts'
import { bytesText } from '../../base/byte-text.ts'
import {
  backlogShare,
  describeMemory,
  memoryBytesOf,
  memoryShareOf,
  noBudget,
  reserveShare,
  type StateSize,
  unlimited,
} from '../../core/zab/budgets.ts'
import type { MemoryUsage } from '../../ports/metrics.ts'

/** The limits of a process in bytes, or infinity. */
export interface MemoryLimits {
  readonly heap: number
  readonly memory: number
}

export interface MemoryBudgetOptions {
  readonly memoryBudget?: number | undefined
  /** The limits of the process. Simulations have none. */
  readonly memoryLimits?: MemoryLimits | undefined
}

const MiB = 2 ** 20
/** A warning is repeated only after the data has shrunk to this share of its threshold. */
const rearmShare = 0.8
const heapPerCopy = 300
const earlyWarningShare = 0.75

/** Returns the room for each of several trees. The runtime, the log and the garbage collector need the rest. */
function roomFor(trees: number, limits: MemoryLimits | undefined): StateSize {
  if (limits === undefined) return noBudget
  const roomIn = (limit: number, reserved: number): number =>
    Math.min(unlimited, Math.floor(Math.max(0.9 * limit - reserved, limit / 4) / trees))
  // Loading a tree needs buffers that serving it does not.
  const memory = roomIn(limits.memory, (trees === 1 ? 112 : 192) * MiB)
  return { heap: roomIn(limits.heap, 20 * MiB), memory, disk: unlimited }
}

const bytesOf = (used: StateSize, limit: StateSize): number | undefined =>
  Math.min(limit.heap, limit.memory) < unlimited ? memoryBytesOf(used, limit) : undefined

export class MemoryBudget {
  readonly limit: StateSize
  readonly #limits: MemoryLimits | undefined
  readonly #restartLimit: StateSize
  readonly #warn: (message: string) => void
  readonly #warned = { restart: false, early: false, full: false }

  /** @param reloads Whether the member has peers or a store, from which it may load a second tree. */
  constructor({ memoryBudget, memoryLimits }: MemoryBudgetOptions, reloads: boolean, warn: (message: string) => void) {
    this.#limits = memoryBudget === Number.POSITIVE_INFINITY ? undefined : memoryLimits
    this.limit =
      memoryBudget === undefined
        ? roomFor(1, memoryLimits)
        : { ...noBudget, memory: Math.min(Math.ceil(memoryBudget), unlimited) }
    this.#restartLimit = reloads ? roomFor(2, this.#limits) : noBudget
    this.#warn = warn
  }

  /** Whether the process has room for this many trees of the given size. */
  fits(trees: number, size: StateSize): boolean {
    return memoryShareOf(size, roomFor(trees, this.#limits)) <= 1
  }

  /** Whether the heap has room for this many temporary copies of nodes. */
  fitsCopies(nodes: number): boolean {
    return nodes * heapPerCopy <= (this.#limits?.heap ?? unlimited) / 16
  }

  usageOf(used: StateSize): MemoryUsage {
    const share = memoryShareOf(used, this.limit)
    const [budgetBytes, restartBytes] = [bytesOf(used, this.limit), bytesOf(used, this.#restartLimit)]
    return {
      usedBytes: used.memory,
      ...(budgetBytes !== undefined && { budgetBytes }),
      ...(restartBytes !== undefined && { restartBytes }),
      ...(share >= backlogShare && { rejects: share >= 1 ? 'growth' : 'backlog' }),
    }
  }

  /** Warns about each threshold that the data has newly crossed. */
  check(used: StateSize): void {
    if (this.#crosses('restart', memoryShareOf(used, this.#restartLimit))) {
      const safe = Math.max(
        1,
        Math.floor(Math.min(this.#restartLimit.heap, this.#restartLimit.memory / (1 + reserveShare)) / MiB),
      )
      this.#warn(
        `the data takes about ${bytesText(used.memory)}, and a restart can need a second copy, which no longer fits in this process. Give the process more memory, or delete data and set memoryBudget to at most ${safe} * 2 ** 20. ${usageHint}`,
      )
    }
    const share = memoryShareOf(used, this.limit)
    const isEarly = this.#crosses('early', share / earlyWarningShare)
    const isFull = this.#crosses('full', share / backlogShare)
    if (!isEarly && !isFull) return
    this.#warn(
      `the data takes ${Math.floor(100 * share)}% of this member's memoryBudget (${describeMemory(used, this.limit)}). Long queues reject new work from ${100 * backlogShare}%, and all growth is rejected from 100%. Drain the queues, delete data or raise that limit. ${usageHint}`,
    )
  }

  #crosses(threshold: 'restart' | 'early' | 'full', share: number): boolean {
    const wasAbove = this.#warned[threshold]
    const isAbove = share >= (wasAbove ? rearmShare : 1)
    if (isAbove !== wasAbove) this.#warned[threshold] = isAbove
    return isAbove && !wasAbove
  }
}
