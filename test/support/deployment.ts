/** Named members on a virtual clock and network, each of which can start with its own list of peers. */
import assert from 'node:assert/strict'
import type { Coord, JoinOptions, Warning, WarningCode } from '../../lib/index.ts'
import { type Machine, World, type WorldOptions } from '../../lib/testing/world.ts'

export interface StartOptions extends JoinOptions {
  /** The label of the data directory, or `memory`. A member keeps one directory per label. */
  readonly disk?: string
}

export class Deployment implements AsyncDisposable {
  readonly world: World
  readonly #machines = new Map<string, Machine>()
  readonly #warnings: (Warning & { readonly name: string })[] = []

  constructor(inner?: WorldOptions['inner']) {
    const network = { delayMs: { min: 1, max: 1 } }
    this.world = new World({ seed: 1, network, syncMs: 0, clockDrift: 0, join: { valueEncoding: 'json' }, inner })
  }

  /** Starts or restarts the members in `names`. Both lists are separated by spaces. */
  async start(names: string, peers: string, options: StartOptions = {}): Promise<void> {
    await this.stop(names)
    await this.until(Promise.all(listOf(names).map((name) => this.launch(name, peers, options))))
  }

  /** Starts a member without advancing the clock. */
  async launch(name: string, peers: string, { disk = 'first', ...join }: StartOptions = {}): Promise<void> {
    let machine = this.#machines.get(`${name} ${disk}`)
    if (machine === undefined) {
      machine = this.world.addMachine(name, disk !== 'memory')
      // The number of starts selects the random id of a new member.
      machine.starts = this.#machines.size * 100
      this.#machines.set(`${name} ${disk}`, machine)
    }
    const addresses = listOf(peers).map((peer) => `mem://${peer}`)
    const { member } = await this.world.start(machine, addresses, join)
    member.on('warning', (message, code) => this.#warnings.push({ name, message, code }))
  }

  /** Kills the members that are running. */
  async stop(names: string): Promise<void> {
    for (const machine of this.world.machines)
      if (machine.isUp && listOf(names).includes(machine.name)) this.world.crash(machine)
    await this.advance(10)
  }

  machine(name: string): Machine {
    return this.world.machines.find((one) => one.name === name && one.isUp) ?? assert.fail(`${name} is not running`)
  }

  coord(name: string): Coord<unknown> {
    return this.machine(name).coord ?? assert.fail(`${name} has not joined`)
  }

  /** Returns the warnings with this code, each as `member: message`. */
  warnings(code: WarningCode): string[] {
    return this.#warnings.flatMap((one) => (one.code === code ? `${one.name}: ${one.message}` : [])).sort()
  }

  advance(ms: number): Promise<void> {
    return this.world.scheduler.advance(ms)
  }

  until<T>(promise: Promise<T>): Promise<T> {
    return this.world.until(promise, 'the awaited promise')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.world.end()
  }
}

const listOf = (names: string): string[] => names.split(' ').filter((name) => name !== '')
