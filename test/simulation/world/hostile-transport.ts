/**
 * A faulty transport that drops, duplicates and reorders frames, and replays frames of old connections on new
 * connections.
 */
import { Random } from '../../../lib/testing/random.ts'
import type { Scheduler } from '../../../lib/testing/scheduler.ts'
import type { FrameFate, VirtualConnection } from '../../../lib/testing/virtual-connection.ts'
import type { BrokenTransport } from '../../../lib/testing/virtual-network.ts'
import { BadPaths } from '../../support/bad-paths.ts'

/** The probability of each fault, per frame or (for `intrude`) per new connection. */
export interface Hostility {
  readonly lose: number
  readonly repeat: number
  readonly reorder: number
  /** The probability that a new connection delivers a frame from an earlier connection. */
  readonly intrude: number
}

export type Misdeed = 'lost' | 'repeated' | 'reordered' | 'intruded'

/** One direction between two machines. */
interface Direction {
  readonly random: Random
  hostility: Hostility | undefined
  /** A frame of an earlier connection, for `intrude`. */
  remembered: Uint8Array | undefined
}

export class HostileTransport implements BrokenTransport {
  readonly paths: BadPaths = new BadPaths()
  readonly #seed: number
  readonly #scheduler: () => Pick<Scheduler, 'schedule'>
  readonly #onMisdeed: (what: Misdeed) => void
  readonly #directions = new Map<string, Direction>()

  constructor(seed: number, scheduler: () => Pick<Scheduler, 'schedule'>, onMisdeed: (what: Misdeed) => void) {
    this.#seed = seed
    this.#scheduler = scheduler
    this.#onMisdeed = onMisdeed
  }

  /** Sets the fault probabilities for one direction. `undefined` makes it reliable again. */
  antagonize(from: string, to: string, hostility: Hostility | undefined): void {
    this.#direction(from, to).hostility = hostility
  }

  fateOf(from: string, to: string, frame: Uint8Array): FrameFate {
    const direction = this.#direction(from, to)
    const { hostility, random } = direction
    if (hostility === undefined) return { type: 'kept' }
    direction.remembered = frame
    const drawn = random.random()
    if (drawn < hostility.lose) return this.#misdeed('lost', { type: 'lost' })
    if (drawn < hostility.lose + hostility.repeat) return this.#misdeed('repeated', { type: 'repeated' })
    if (drawn < hostility.lose + hostility.repeat + hostility.reorder)
      return this.#misdeed('reordered', { type: 'late', byMs: random.between(1, 300) })
    return { type: 'kept' }
  }

  onConnected(from: string, to: string, receiving: VirtualConnection): void {
    this.paths.onConnected(from, to, receiving)
    const { hostility, random, remembered } = this.#direction(from, to)
    if (hostility === undefined || remembered === undefined || !random.chance(hostility.intrude)) return
    this.#scheduler().schedule(random.between(0, 500), () => {
      this.#onMisdeed('intruded')
      receiving.intrude(remembered)
    })
  }

  #misdeed(what: Misdeed, fate: FrameFate): FrameFate {
    this.#onMisdeed(what)
    return fate
  }

  #direction(from: string, to: string): Direction {
    const key = `${from} ${to}`
    const known = this.#directions.get(key)
    if (known !== undefined) return known
    const direction = { random: new Random(this.#seed, `misdeeds ${key}`), hostility: undefined, remembered: undefined }
    this.#directions.set(key, direction)
    return direction
  }
}
