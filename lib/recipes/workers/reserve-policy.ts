/** How a worker uses the reserve above a budget (api/reserve.ts), so that the work that it has started can finish. */
import { withReserve } from '../../api/reserve.ts'
import { budgetError } from '../../base/budget-error.ts'
import type { RecipeContext } from '../common/context.ts'

/** Some jobs still start, because the suspended jobs may be waiting for them. */
const startIntervalMs = 60_000

const clientsWithLowReserve = new WeakSet<object>()

export function noteReserve({ owner }: RecipeContext, isLow: boolean): void {
  if (isLow) clientsWithLowReserve.add(owner)
  else clientsWithLowReserve.delete(owner)
}

export type CallWrapper = <T>(call: () => T) => () => Promise<T>

const postponing: CallWrapper = () => () => Promise.reject(budgetError('the room for running workflows'))

const usingReserve: CallWrapper = (call) => () => withReserve(call)

export class ReservePolicy {
  readonly #context: RecipeContext
  #isNeeded = false
  /** Set while new jobs suspend. Such a job keeps its step results, and frees its slot for the next job. */
  #nextStartAt: number | undefined

  constructor(context: RecipeContext) {
    this.#context = context
  }

  /** Returns how a run calls the application's function. A new job is one without recorded steps. */
  wrapperFor(isNewJob: boolean): CallWrapper | undefined {
    if (isNewJob && !this.#admitNewJob()) return postponing
    return this.#isNeeded ? usingReserve : undefined
  }

  noteRejection(): void {
    this.#isNeeded = true
  }

  #admitNewJob(): boolean {
    if (this.#nextStartAt === undefined || !clientsWithLowReserve.has(this.#context.owner)) return true
    if (this.#context.clock.now() < this.#nextStartAt) return false
    this.noteNewJob(false)
    return true
  }

  noteNewJob(hasFinished: boolean): void {
    this.#nextStartAt = hasFinished ? undefined : this.#context.clock.now() + startIntervalMs
  }
}
