/**
 * The load balancing strategies of the service registry. Each consumer has its own strategy object, which tracks that
 * consumer's selections and receives the current list of instances on every call. Every strategy starts at a random
 * instance, so that short-lived consumers do not all pick the same instance. The `'sticky'` strategy achieves this by
 * giving each consumer a random default affinity key.
 */
import { firstWhere } from '../../base/arrays.ts'
import { rendezvous } from '../common/rendezvous.ts'

/** The properties of an instance that load balancing uses. */
export interface Candidate {
  readonly id: string
  /**
   * The instance's relative share of requests under `'weighted'`. An instance with weight 0 is picked only if all
   * weights are 0.
   * @defaultValue 1
   */
  readonly weight?: number | undefined
}

/**
 * The names of the load balancing strategies.
 *
 * - `'round-robin'`: picks each instance in turn.
 * - `'random'`: picks uniformly at random.
 * - `'least-used'`: picks the instance with the fewest unreleased picks. Ties go to the least recently picked instance.
 * - `'sticky'`: picks the same instance for the same key. When an instance is removed, only its keys move.
 * - `'weighted'`: picks in proportion to the weights, evenly interleaved.
 */
export const strategyNames = ['round-robin', 'random', 'least-used', 'sticky', 'weighted'] as const
/** The name of a load balancing strategy. See {@link strategyNames}. */
export type StrategyName = (typeof strategyNames)[number]

export abstract class Strategy {
  /** Returns a random number in [0, 1). */
  protected readonly random: () => number

  constructor(random: () => number) {
    this.random = random
  }

  /** Returns the candidates that this strategy can pick. */
  eligible<C extends Candidate>(candidates: readonly C[]): readonly C[] {
    return candidates
  }

  /** Picks one of `candidates`, which are sorted by id and not empty. Only `'sticky'` uses `key`. */
  abstract pick<C extends Candidate>(candidates: readonly C[], key: string): C

  /** Records that a request to the instance has finished. */
  release(_id: string): void {}

  protected anyOf<C>(candidates: readonly C[]): C {
    return candidates[Math.floor(this.random() * candidates.length)] as C
  }
}

/**
 * Round-robin selection. It tracks the id of the last picked instance instead of its index, so that no instance is
 * skipped or repeated when the list changes.
 */
class RoundRobin extends Strategy {
  #last: string | undefined

  pick<C extends Candidate>(candidates: readonly C[]): C {
    const last = this.#last
    const next =
      last === undefined ? undefined : firstWhere(0, candidates.length, (at) => (candidates[at] as C).id > last)
    const picked = next === undefined ? this.anyOf(candidates) : (candidates[next % candidates.length] as C)
    this.#last = picked.id
    return picked
  }
}

class RandomPick extends Strategy {
  pick<C extends Candidate>(candidates: readonly C[]): C {
    return this.anyOf(candidates)
  }
}

interface Use {
  used: number
  lastPick: number
}

class LeastUsed extends Strategy {
  /**
   * Usage by instance id. Entries for removed instances are retained, because an instance may be registered again or
   * still have requests in flight.
   */
  readonly #uses = new Map<string, Use>()
  #candidates: readonly Candidate[] = []
  /** The usage counters of the instances in `#candidates`, in the same order. */
  #present: readonly Use[] = []
  #picks = 0

  pick<C extends Candidate>(candidates: readonly C[]): C {
    if (candidates !== this.#candidates) this.#take(candidates)
    const isLess = (a: Use, b: Use): boolean => a.used < b.used || (a.used === b.used && a.lastPick < b.lastPick)
    const least = this.#present.reduce((best, use) => (isLess(use, best) ? use : best))
    this.#picks += 1
    least.used += 1
    least.lastPick = this.#picks
    return candidates[this.#present.indexOf(least)] as C
  }

  override release(id: string): void {
    const use = this.#uses.get(id)
    if (use !== undefined && use.used > 0) use.used -= 1
  }

  #take(candidates: readonly Candidate[]): void {
    this.#candidates = candidates
    this.#present = candidates.map(({ id }) => {
      // Give a new instance a random `lastPick` below 1. The pick counter starts at 1, so instances that were never
      // picked win ties, in random order.
      const use = this.#uses.get(id) ?? { used: 0, lastPick: this.random() }
      this.#uses.set(id, use)
      return use
    })
    if (this.#uses.size <= 2 * candidates.length) return
    const present = new Set(this.#present)
    for (const [id, use] of this.#uses) if (use.used === 0 && !present.has(use)) this.#uses.delete(id)
  }
}

/** The maximum number of keys in the sticky strategy's cache. */
const keysMax = 10_000

class Sticky extends Strategy {
  #candidates: readonly Candidate[] = []
  /** Caches the instance for each key, because rendezvous hashing costs one hash per instance. */
  readonly #picked = new Map<string, Candidate>()

  pick<C extends Candidate>(candidates: readonly C[], key: string): C {
    if (candidates !== this.#candidates || this.#picked.size >= keysMax) this.#picked.clear()
    this.#candidates = candidates
    const picked = this.#picked.get(key) ?? (rendezvous(key, candidates, ({ id }) => id) as C)
    this.#picked.set(key, picked)
    return picked as C
  }
}

/**
 * Smooth weighted round-robin. Before each selection, every instance's credit is increased by its weight. The instance
 * with the highest credit is selected, and its credit is then reduced by the sum of all weights.
 */
class Weighted extends Strategy {
  #candidates: readonly Candidate[] = []
  #weights: readonly number[] = []
  #credits: number[] = []
  /**
   * The index of the first instance that this strategy picked, which is chosen at random. Every later search for the
   * best instance starts at this index, so that different consumers break ties differently.
   */
  #start: number | undefined

  override eligible<C extends Candidate>(candidates: readonly C[]): readonly C[] {
    const weighted = candidates.filter(({ weight }) => weight !== 0)
    return weighted.length > 0 ? weighted : candidates
  }

  pick<C extends Candidate>(candidates: readonly C[]): C {
    if (candidates !== this.#candidates) this.#take(candidates)
    let [richest, sum] = [-1, 0]
    const start = this.#start ?? this.#randomByWeight()
    for (let step = 0; step < candidates.length; step += 1) {
      const index = (start + step) % candidates.length
      const weight = this.#weights[index] as number
      if (weight === 0) continue
      sum += weight
      const credit = (this.#credits[index] as number) + weight
      this.#credits[index] = credit
      if (richest === -1 || credit > (this.#credits[richest] as number)) richest = index
    }
    if (this.#start === undefined) richest = start
    this.#start = start
    this.#credits[richest] = (this.#credits[richest] as number) - sum
    return candidates[richest] as C
  }

  /** Picks a random index, with a probability proportional to its weight. */
  #randomByWeight(): number {
    let remaining = this.random() * this.#weights.reduce((sum, weight) => sum + weight, 0)
    for (const [index, weight] of this.#weights.entries()) {
      remaining -= weight
      if (remaining < 0) return index
    }
    return this.#weights.findLastIndex((weight) => weight > 0)
  }

  /** Switches to a new list of instances, preserving the weighted round-robin credit of those that remain. */
  #take(candidates: readonly Candidate[]): void {
    const credits = new Map(this.#candidates.map(({ id }, index) => [id, this.#credits[index] as number]))
    this.#credits = candidates.map(({ id }) => credits.get(id) ?? 0)
    this.#candidates = candidates
    // If all weights are 0, they count as equal.
    const areEqual = candidates.every(({ weight }) => weight === 0)
    this.#weights = candidates.map(({ weight = 1 }) => (areEqual ? 1 : weight))
  }
}

const strategies: Readonly<Record<StrategyName, new (random: () => number) => Strategy>> = {
  'round-robin': RoundRobin,
  random: RandomPick,
  'least-used': LeastUsed,
  sticky: Sticky,
  weighted: Weighted,
}

export function strategyOf(name: StrategyName, random: () => number): Strategy {
  if (strategyNames.includes(name)) return new strategies[name](random)
  throw new TypeError(`strategy must be one of ${strategyNames.join(', ')}, not ${String(name)}`)
}
