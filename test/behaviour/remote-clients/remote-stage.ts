/** Runs the recipe tests over remote clients. Each client is a process without a member. */
import type { ValueEncoding, ValueOf } from '../../../lib/api/values/values.ts'
import type { Client } from '../../../lib/coord/client.ts'
import type { Clients, OpenStage, Stage, StageOptions } from '../recipes/stage.ts'
import { type RemoteProcess, VirtualFleet } from './fleet.ts'

class RemoteStage<S extends number, V> implements Stage<S, V> {
  readonly isVirtual = true
  readonly memberOptions: readonly string[]
  readonly #fleet: VirtualFleet
  readonly #processes: RemoteProcess<V>[]
  readonly #connect: () => RemoteProcess<V>

  constructor(fleet: VirtualFleet, processes: RemoteProcess<V>[], connect: () => RemoteProcess<V>) {
    this.#fleet = fleet
    this.#processes = processes
    this.#connect = connect
    this.memberOptions = processes.map((_, index) => 'abcdefghijklmnopqrstuvwxyz'[index] ?? `${index}`)
  }

  get clients(): Clients<S, V> {
    return this.#processes.map(({ client }) => client) as unknown as Clients<S, V>
  }

  get now(): number {
    return this.#fleet.world.now
  }

  until<T>(promise: Promise<T>): Promise<T> {
    return this.#fleet.until(promise)
  }

  async within(ms: number, check: () => void | Promise<void>): Promise<void> {
    await this.#fleet.advance(ms)
    // Remote reads take network time, so run the check while the virtual clock advances.
    await this.#fleet.until(Promise.resolve().then(check))
  }

  quiet(ms: number): Promise<void> {
    return this.#fleet.advance(ms)
  }

  cutOff(client: Client<V>): void {
    this.#fleet.isolate(this.#processOf(client))
  }

  heal(): void {
    this.#fleet.world.network.heal()
  }

  crash(client: Client<V>): void {
    this.#fleet.kill(this.#processOf(client))
  }

  async restart(client: Client<V>): Promise<Client<V>> {
    const process = this.#connect()
    this.#processes[this.#processes.indexOf(this.#processOf(client))] = process
    await this.#fleet.until(process.client.sync())
    return process.client
  }

  async pause(client: Client<V>, ms: number): Promise<void> {
    this.#processOf(client).process.pause(ms)
    await this.#fleet.advance(ms)
  }

  async expireSession(client: Client<V>): Promise<void> {
    this.#fleet.world.expireSession(client.session.id)
  }

  linearizable<T>(_client: Client<V>, read: (consistency: 'linearizable') => Promise<T>): Promise<T> {
    return this.#fleet.until(read('linearizable'))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#fleet[Symbol.asyncDispose]()
  }

  #processOf(wanted: Client<V>): RemoteProcess<V> {
    return this.#processes.find(({ client }) => client === wanted) as RemoteProcess<V>
  }
}

/** Creates stages with a fixed number of members and any number of clients. */
export function remoteStages(members: number): OpenStage {
  return async <const S extends number, const E extends ValueEncoding>(options: StageOptions<S, E> = {}) => {
    const { size = 3, seed, valueEncoding, sessionTimeoutMs, networkDelayMs } = options
    const fleet = await VirtualFleet.start({
      members,
      ...(seed === undefined ? {} : { seed }),
      ...(networkDelayMs === undefined ? {} : { delayMs: networkDelayMs }),
    })
    const connect = (): RemoteProcess<ValueOf<E>> => fleet.connect({ valueEncoding, sessionTimeoutMs })
    const processes = Array.from({ length: size }, connect)
    await fleet.until(Promise.all(processes.map(({ client }) => client.sync())))
    return new RemoteStage<S, ValueOf<E>>(fleet, processes, connect)
  }
}
