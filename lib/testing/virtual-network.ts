/**
 * The simulated network. Connections deliver in order and support latency, bandwidth limits, one-way and two-way
 * partitions, resets and half-open connections. A fault applies to one direction between two machines, so it persists
 * when their processes restart.
 */
import { CoordError } from '../base/errors.ts'
import type { Connection, Listener, Transport, TransportLimits } from '../ports/transport.ts'
import type { VirtualProcess } from './process.ts'
import { Random } from './random.ts'
import type { Scheduler } from './scheduler.ts'
import { type FrameFate, VirtualConnection } from './virtual-connection.ts'

/** A range of delays in milliseconds, from which each delay is drawn at random. */
export interface DelayRange {
  /** The shortest delay. */
  readonly min: number
  /** The longest delay. */
  readonly max: number
}

/** Hooks that make the network violate TCP's guarantees by losing, repeating, reordering or injecting frames. */
export interface BrokenTransport {
  fateOf(from: string, to: string, frame: Uint8Array): FrameFate
  /** Called when a connection opens. `receiving` is the end on machine `to`. */
  onConnected(from: string, to: string, receiving: VirtualConnection): void
}

export interface NetworkOptions {
  /** The default one-way latency. */
  readonly delayMs: DelayRange
  readonly broken?: BrokenTransport | undefined
}

interface Listening {
  readonly process: VirtualProcess
  readonly accept: (connection: Connection) => void
  readonly frameBytesMax: number
}

/** The state of one direction of traffic between two machines. */
interface Direction {
  readonly random: Random
  blocks: number
  delayMs: DelayRange | undefined
  bytesPerMs: number
}

const kept: FrameFate = { type: 'kept' }

export class VirtualNetwork {
  readonly #scheduler: Scheduler
  readonly #seed: number
  readonly #options: NetworkOptions
  readonly #listening = new Map<string, Listening>()
  readonly #connections = new Set<VirtualConnection>()
  readonly #directions = new Map<string, Direction>()

  constructor(scheduler: Scheduler, seed: number, options: NetworkOptions) {
    this.#scheduler = scheduler
    this.#seed = seed
    this.#options = options
  }

  /** The connections that are still open at one end or both. */
  get connections(): ReadonlySet<Connection> {
    return this.#connections
  }

  /** Creates the transport for a process that listens at `address`. */
  transport(process: VirtualProcess, address: string): Transport {
    return {
      exposed: false,
      listen: async (accept, { frameBytesMax }) => this.#listen(address, { process, accept, frameBytesMax }),
      dial: (to, limits, signal) => this.#dial(process, to, limits, signal),
      normalize: (text) => text,
      setRef: () => {},
      close: async () => this.#unlisten(process, address),
    }
  }

  /** Blocks one direction between two machines. A direction that is blocked twice has to be unblocked twice. */
  block(from: string, to: string): void {
    this.#direction(from, to).blocks += 1
  }

  unblock(from: string, to: string): void {
    const direction = this.#direction(from, to)
    direction.blocks = Math.max(0, direction.blocks - 1)
    if (direction.blocks === 0) this.#flow()
  }

  isBlocked(from: string, to: string): boolean {
    return this.#direction(from, to).blocks > 0
  }

  /** Removes all blocks, latency overrides and bandwidth limits, and delivers queued frames. */
  heal(): void {
    for (const direction of this.#directions.values()) {
      direction.blocks = 0
      direction.delayMs = undefined
      direction.bytesPerMs = Number.POSITIVE_INFINITY
    }
    this.#flow()
  }

  /** Sets the delay of one direction; `undefined` restores the default. */
  delay(from: string, to: string, delayMs: DelayRange | undefined): void {
    this.#direction(from, to).delayMs = delayMs
  }

  /** Limits the bandwidth of one direction. Infinity removes the limit. */
  narrow(from: string, to: string, bytesPerMs: number): void {
    this.#direction(from, to).bytesPerMs = bytesPerMs
    this.#flow()
  }

  /** Resets every connection between two processes. Frames in flight are lost. */
  reset(a: VirtualProcess, b: VirtualProcess): void {
    for (const connection of this.#between(a, b)) connection.breakOff('reset')
  }

  /**
   * Resets every connection between two processes at the `noticing` end only, leaving it half-open at the `other` end.
   */
  resetHalf(noticing: VirtualProcess, other: VirtualProcess): void {
    for (const connection of this.#between(noticing, other)) {
      if (connection.isOf(noticing)) connection.breakHalf('reset')
    }
  }

  /**
   * Closes the listeners and connections of a dead process, as its kernel would. With `silently`, the machine has lost
   * power and its peers notice nothing.
   */
  abandon(process: VirtualProcess, silently = false): void {
    for (const [address, listening] of this.#listening) {
      if (listening.process === process) this.#listening.delete(address)
    }
    for (const connection of [...this.#connections]) {
      if (!connection.isOf(process)) continue
      if (silently) connection.vanish()
      else connection.close('the process is gone')
    }
  }

  #between(a: VirtualProcess, b: VirtualProcess): VirtualConnection[] {
    return [...this.#connections].filter((connection) => connection.isBetween(a, b))
  }

  #direction(from: string, to: string): Direction {
    const key = `${from} ${to}`
    let direction = this.#directions.get(key)
    if (direction === undefined) {
      direction = {
        random: new Random(this.#seed, `network ${key}`),
        blocks: 0,
        delayMs: undefined,
        bytesPerMs: Number.POSITIVE_INFINITY,
      }
      this.#directions.set(key, direction)
    }
    return direction
  }

  #flow(): void {
    for (const connection of this.#connections) connection.flow()
  }

  #listen(address: string, listening: Listening): Listener {
    if (this.#listening.has(address)) throw new CoordError('COORD_ADDRESS_IN_USE', `${address} is taken`)
    if (!listening.process.isDead) this.#listening.set(address, listening)
    return { address, close: async () => this.#unlisten(listening.process, address) }
  }

  #unlisten(process: VirtualProcess, address: string): void {
    if (this.#listening.get(address)?.process === process) this.#listening.delete(address)
  }

  #dial(process: VirtualProcess, to: string, limits: TransportLimits, signal: AbortSignal): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const onAbort = (): void => reject(new Error('aborted'))
      const settle = (end: () => void): void => {
        signal.removeEventListener('abort', onAbort)
        end()
      }
      const fail = (reason: string): void => process.enter('input', () => settle(() => reject(new Error(reason))))
      const timeout = (): void => fail(`no answer from ${to} within ${limits.dialTimeoutMs} ms`)
      signal.addEventListener('abort', onAbort, { once: true })
      const target = this.#listening.get(to)?.process.name ?? ''
      const roundTripMs = this.#delayMs(process.name, target) + this.#delayMs(target, process.name)
      this.#scheduler.schedule(roundTripMs, () => {
        if (signal.aborted) return
        const listening = this.#listening.get(to)
        const other = listening?.process
        if (other !== undefined && (this.#isCut(process, other) || this.#isCut(other, process)))
          this.#scheduler.schedule(limits.dialTimeoutMs, timeout)
        else if (listening === undefined || listening.process.isDead) fail(`nothing listens at ${to}`)
        else this.#connect(process, limits.frameBytesMax, listening, (near) => settle(() => resolve(near)))
      })
    })
  }

  #isCut(from: VirtualProcess, to: VirtualProcess): boolean {
    return this.isBlocked(from.name, to.name)
  }

  #connect(
    process: VirtualProcess,
    frameBytesMax: number,
    target: Listening,
    resolve: (connection: Connection) => void,
  ): void {
    const other = target.process
    const near = new VirtualConnection(this.#context(process, other, frameBytesMax), `to ${other.name}`)
    const far = new VirtualConnection(this.#context(other, process, target.frameBytesMax), `of ${process.name}`)
    near.join(far)
    this.#connections.add(near).add(far)
    other.enter('input', () => target.accept(far))
    process.enter('input', () => resolve(near))
    this.#options.broken?.onConnected(process.name, other.name, far)
    this.#options.broken?.onConnected(other.name, process.name, near)
  }

  #context(
    self: VirtualProcess,
    other: VirtualProcess,
    frameBytesMax: number,
  ): ConstructorParameters<typeof VirtualConnection>[0] {
    const direction = this.#direction(self.name, other.name)
    return {
      self,
      other,
      frameBytesMax,
      schedule: (delayMs, run) => this.#scheduler.schedule(delayMs, run),
      delayMs: () => this.#delayMs(self.name, other.name),
      bandwidth: () => direction.bytesPerMs,
      now: () => this.#scheduler.now,
      isBlocked: () => direction.blocks > 0,
      fateOf: (frame) => this.#options.broken?.fateOf(self.name, other.name, frame) ?? kept,
      gone: (connection) => this.#connections.delete(connection),
    }
  }

  #delayMs(from: string, to: string): number {
    const direction = this.#direction(from, to)
    const { min, max } = direction.delayMs ?? this.#options.delayMs
    return max === 0 ? 0 : min + direction.random.random() * (max - min)
  }
}
