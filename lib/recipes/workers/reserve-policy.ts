/** Slows a worker's new jobs while the reserve (api/reserve.ts) is low, so that its workflows in progress can finish. */
import type { RecipeContext } from '../../api/recipe-context.ts'

/** Some jobs still start, because the suspended jobs may be waiting for them. */
const startIntervalMs = 60_000

const clientsWithLowReserve = new WeakSet<object>()

export function noteReserve({ owner }: RecipeContext, isLow: boolean): void {
  if (isLow) clientsWithLowReserve.add(owner)
  else clientsWithLowReserve.delete(owner)
}

export class ReservePolicy {
  readonly #context: RecipeContext
  /** Set while new jobs suspend. Such a job keeps its step results, and frees its slot for the next job. */
  #nextStartAt: number | undefined

  constructor(context: RecipeContext) {
    this.#context = context
  }

  /** Returns whether a job without recorded steps may start now. */
  admitNewJob(): boolean {
    if (this.#nextStartAt === undefined || !clientsWithLowReserve.has(this.#context.owner)) return true
    if (this.#context.clock.now() < this.#nextStartAt) return false
    this.noteNewJob(false)
    return true
  }

  noteNewJob(hasFinished: boolean): void {
    this.#nextStartAt = hasFinished ? undefined : this.#context.clock.now() + startIntervalMs
  }
}
