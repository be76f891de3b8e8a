/** Clients and members that repeatedly acquire one lock while their processes and the members' processes fail. */
import type { Lock } from '../../../lib/recipes/locks/held.ts'
import type { VirtualProcess } from '../../../lib/testing/process.ts'
import type { Random } from '../../../lib/testing/random.ts'
import type { VirtualFleet } from './fleet.ts'

export type Locking = { lock(path: string): Promise<Lock> }

export class Contenders {
  readonly #fleet: VirtualFleet
  readonly #random: Random
  readonly #held = new Map<Lock, VirtualProcess>()
  taken = 0
  /** The fencing tokens that were not greater than the previous token. */
  readonly late: string[] = []
  #lastToken = 0n

  constructor(fleet: VirtualFleet, random: Random) {
    this.#fleet = fleet
    this.#random = random
  }

  /** Acquires and releases the lock repeatedly until the process is killed. */
  async contend(client: Locking, process: VirtualProcess): Promise<void> {
    while (!process.isDead) {
      const lock = await client.lock('/lock').catch(() => undefined)
      if (lock !== undefined) {
        this.taken += 1
        if (lock.token <= this.#lastToken) this.late.push(`${lock.token} after ${this.#lastToken}`)
        this.#lastToken = lock.token
        this.#held.set(lock, process)
        await this.#fleet.sleep(this.#random.between(10, 3000))
        if (!lock.held) this.#held.delete(lock)
        await lock.release().catch(() => {})
        this.#held.delete(lock)
      }
      await this.#fleet.sleep(this.#random.between(1, 500))
    }
  }

  /** The live processes that currently believe that they hold the lock. */
  get holders(): readonly string[] {
    return [...this.#held].filter(([lock, process]) => !process.isDead && lock.held).map(([, { name }]) => name)
  }
}
