/**
 * A stage provides the clients for the recipe tests. The tests in `cases/` run on two stages: a virtual ensemble
 * (`virtual-stage.ts`), where the test advances the clock, and Apache ZooKeeper servers (`test/interop/zookeeper`), in
 * real time. A test therefore states a condition and a time limit. A real-time stage polls the condition for up to a
 * minute, and shortens plain waits.
 */
import type { ValueEncoding, ValueOf } from '../../../lib/api/values/values.ts'
import type { Client } from '../../../lib/coord/client.ts'

export interface StageOptions<S extends number = number, E extends ValueEncoding = 'view'> {
  /** The number of clients, each connected to its own member or server. Defaults to 3. */
  readonly size?: S | undefined
  readonly seed?: number | undefined
  readonly valueEncoding?: E | undefined
  readonly sessionTimeoutMs?: number | undefined
  /** The one-way latency of the virtual network. */
  readonly networkDelayMs?: { readonly min: number; readonly max: number } | undefined
}

/** The clients of a stage, typed as a tuple if the size is a literal. */
export type Clients<S extends number, V> = number extends S ? Client<V>[] : TupleOf<S, Client<V>>
type TupleOf<S extends number, T, R extends T[] = []> = R['length'] extends S ? R : TupleOf<S, T, [...R, T]>

export interface Stage<S extends number, V> extends AsyncDisposable {
  readonly clients: Clients<S, V>
  /** The `member` option that identifies each client, or undefined if its member is already named a, b or c. */
  readonly memberOptions: readonly (string | undefined)[]
  /** Whether the clock is virtual. Only then can a test assert exact times or use hundreds of waiters. */
  readonly isVirtual: boolean
  /** The current time in milliseconds, from an arbitrary origin. */
  readonly now: number
  until<T>(promise: Promise<T>): Promise<T>
  /** Checks a condition after `ms` virtual milliseconds. In real time, polls until `check` does not throw. */
  within(ms: number, check: () => void | Promise<void>): Promise<void>
  /** Waits for a period in which nothing should happen. In real time, waits only a fraction of `ms`. */
  quiet(ms: number): Promise<void>
  /** Partitions the client in both directions until `heal` is called. */
  cutOff(client: Client<V>): void
  heal(): void
  /** Kills the client's process. */
  crash(client: Client<V>): void
  /** Starts a replacement for a crashed client. */
  restart(client: Client<V>): Promise<Client<V>>
  /** Stalls the client's event loop for `ms`. */
  pause(client: Client<V>, ms: number): Promise<void>
  /** Makes the ensemble expire the client's session. */
  expireSession(client: Client<V>): Promise<void>
  /**
   * Performs a linearizable read. A stage that does not support such reads asserts that they are rejected, and reads
   * after a `sync` instead.
   */
  linearizable<T>(client: Client<V>, read: (consistency: 'linearizable' | 'session') => Promise<T>): Promise<T>
}

/** Options that only a real-time stage uses. */
export interface RealTimeOptions {
  /**
   * The index of the client whose session must time out during `cutOff` or `pause`. Only that client gets a short
   * session timeout, so that a stall of the machine does not expire the other sessions.
   */
  readonly expiringClient?: number
}

export type OpenStage = <const S extends number = 3, const E extends ValueEncoding = 'view'>(
  options?: StageOptions<S, E>,
  realTime?: RealTimeOptions,
) => Promise<Stage<S, ValueOf<E>>>
