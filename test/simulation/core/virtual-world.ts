/**
 * Virtual time, and seeded delays for messages, writes, turns and timers. Each concern has its own random stream, so a
 * draw for one member or link direction does not affect the others.
 */
import type { Input } from '../../../lib/core/input.ts'
import type { Output } from '../../../lib/core/output.ts'
import type { MemberId } from '../../../lib/core/zab/configuration.ts'
import { TimerQueue } from '../../../lib/runtime/time/timer-queue.ts'
import { Network } from './network.ts'
import { Prng } from './prng.ts'
import { describeInput, describeOutput } from './timeline.ts'
import type { VirtualMember } from './virtual-member.ts'

/** The properties of a world's machines and network. */
export interface Hardware {
  readonly seed: number
  /** The mean message latency. `spikeChance` is the probability of a much longer delay. */
  readonly latencyMs: number
  readonly spikeChance: number
  readonly diskMs: number
  /** The maximum clock drift as a fraction: 0.01 is 1%. */
  readonly drift: number
  /** Whether each message is delivered in a separate turn. */
  readonly isChoppy: boolean
}

const wallBegin = 1_790_000_000_000

export abstract class VirtualWorld {
  abstract readonly members: readonly VirtualMember[]
  readonly network: Network = new Network(this)
  /** The number of times each coverage point was reached. */
  readonly marks: Map<string, number> = new Map()
  /** Whether latency spikes in the network and disks are disabled. */
  isCalm = false
  now = 0
  steps = 0
  /** A hash of the trace, for checking determinism. */
  traceHash = 0x811c9dc5
  readonly #hardware: Hardware
  readonly #onTrace: ((line: string) => void) | undefined
  readonly #queue = new TimerQueue()
  readonly #streams = new Map<string, Prng>()
  readonly #wallSkew = new Map<string, number>()

  constructor(hardware: Hardware, onTrace: ((line: string) => void) | undefined) {
    this.#hardware = hardware
    this.#onTrace = onTrace
  }

  random(concern: 'network' | 'disk' | 'clock' | 'story', whose: string): Prng {
    const name = `${concern} ${whose}`
    let stream = this.#streams.get(name)
    if (stream === undefined) {
      stream = new Prng(this.#hardware.seed, name)
      this.#streams.set(name, stream)
    }
    return stream
  }

  mark(name: string): void {
    this.marks.set(name, (this.marks.get(name) ?? 0) + 1)
  }

  // Time

  at(time: number, action: () => void): void {
    this.#queue.add(Math.max(time, this.now), action)
  }

  after(delay: number, action: () => void): void {
    this.at(this.now + delay, action)
  }

  /** Runs until the time `until`, or until `done` returns true. Returns whether `done` was satisfied. */
  run(until: number, done?: () => boolean): boolean {
    for (let { first } = this.#queue; first !== undefined && first.at <= until; { first } = this.#queue) {
      if (done?.()) return true
      this.now = first.at
      this.#queue.shift()?.()
    }
    if (done?.()) return true
    this.now = Math.max(this.now, until)
    return done?.() === true
  }

  runFor(duration: number, done?: () => boolean): boolean {
    return this.run(this.now + duration, done)
  }

  wallOf(member: VirtualMember): number {
    let skew = this.#wallSkew.get(member.name)
    if (skew === undefined) {
      skew = this.random('clock', member.name).between(-5000, 5000)
      this.#wallSkew.set(member.name, skew)
    }
    return Math.floor(wallBegin + this.now + skew)
  }

  jumpWall(member: VirtualMember, byMs: number): void {
    this.wallOf(member)
    this.#wallSkew.set(member.name, (this.#wallSkew.get(member.name) ?? 0) + byMs)
  }

  /** Draws the relative clock error of a new process. */
  drawDrift(clock: Prng): number {
    return clock.real(-1, 1) * this.#hardware.drift
  }

  // Delays

  latency(random: Prng): number {
    const { latencyMs, spikeChance } = this.#hardware
    if (!this.isCalm && random.chance(spikeChance)) return random.real(50, 800)
    return 0.05 + random.exponential(latencyMs)
  }

  /** Draws the gap between two consecutive messages in one direction. */
  gap(random: Prng): number {
    return this.#hardware.isChoppy ? random.real(0.001, 0.5) : 0
  }

  turnDelay(member: VirtualMember): number {
    return this.#hardware.isChoppy ? 0 : this.random('clock', member.name).real(0, 0.3)
  }

  diskDelay(member: VirtualMember): number {
    const disk = this.random('disk', member.name)
    if (this.isCalm) return Math.max(disk.real(0, 1), member.diskStalledUntil - this.now)
    const { diskMs } = this.#hardware
    const delay = disk.chance(0.02) ? disk.real(0, 40 * diskMs) : disk.exponential(diskMs)
    return Math.max(delay, member.diskStalledUntil - this.now)
  }

  lateness(member: VirtualMember): number {
    const clock = this.random('clock', member.name)
    return clock.chance(0.01) ? clock.real(0, 100) : clock.real(0, 2)
  }

  // Members

  isReached(from: VirtualMember, id: MemberId, address: string): boolean {
    const other = this.members.find((one) => one.spec.address === address && one.id === id)
    return other?.isUp === true && !other.isPaused && !this.network.isCut(from, other)
  }

  // Traces

  trace(member: VirtualMember, text: string): void {
    this.#hash(text.length + member.name.charCodeAt(0) * 256)
    this.#onTrace?.(`${this.now.toFixed(2).padStart(10)} ${member.name.padEnd(3)} ${text}`)
  }

  traceInput(member: VirtualMember, input: Input): void {
    this.steps += 1
    this.#hash(Math.floor(this.now * 1000))
    this.#hash(input.type.length + (input.type === 'message' ? input.message.type.charCodeAt(2) * 64 : 0))
    if (this.#onTrace === undefined) return
    const text = describeInput(input)
    if (text !== undefined) this.trace(member, `  < ${text}`)
  }

  traceOutput(member: VirtualMember, output: Output): void {
    this.#hash(output.type.length + (output.type === 'send' ? output.message.type.charCodeAt(3) * 64 : 0))
    if (this.#onTrace === undefined) return
    const text = describeOutput(output, (id) => this.members.find((one) => one.id === id)?.name ?? id)
    if (text !== undefined) this.trace(member, `  > ${text}`)
  }

  #hash(value: number): void {
    this.traceHash = Math.imul(this.traceHash ^ (value | 0), 0x01000193) >>> 0
  }
}
