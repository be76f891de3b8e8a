/**
 * Runs a recipe workload (test/simulation/swarm) in the seeded world, in every process of the selected machines. The
 * workload checks its own guarantees, and a failure becomes a violation named after the workload.
 */
import { setMaxListeners } from 'node:events'
import type { Client, Coord } from '../../../lib/index.ts'
import { Operator } from '../../../lib/operator/index.ts'
import type { VirtualProcess } from '../../../lib/testing/process.ts'
import { Random } from '../../../lib/testing/random.ts'
import type { Machine, World } from '../../../lib/testing/world.ts'
import { childJobs } from '../swarm/child-jobs.ts'
import { isExpected, type Life, tolerate, type Workload } from '../swarm/workload.ts'
import { workloads } from '../swarm/workloads.ts'
import type { Faults } from './faults.ts'
import type { Entry } from './history.ts'
import { operatedWorkloads } from './operators/index.ts'
import type { OperatedWorld } from './operators/operated.ts'
import { protectedJobs } from './operators/protected-jobs.ts'
import { type ClosingWorld, ownCloses } from './own-closes.ts'
import type { RecipePlan } from './plan.ts'
import type { Recorder } from './recorder.ts'
import { Violation } from './violation.ts'

/** The interval for polling for a new process. */
const lookMs = 500
/** After the test expires a session, the process's view is ignored for this long, until it must have noticed. */
const doubtMs = 15_000
const eventuallyMs = 120_000
/** The time until leftovers, such as ephemeral nodes, must be gone. */
const tidyMs = 10_000
/** How far the wall clock may run ahead of elapsed time through drift, before the difference counts as a jump. */
const leapMs = 50
const root = '/recipes'

class ProcessLife implements Life {
  readonly coord: Client<unknown>
  readonly name: string
  readonly process: VirtualProcess
  /** The operator API of this process's member. */
  readonly operator: Operator
  readonly #owner: Coord<unknown>
  readonly #random: Random

  constructor(owner: Coord<unknown>, machine: Machine, random: Random) {
    this.#owner = owner
    this.operator = new Operator(owner)
    this.coord = owner.namespace<unknown>(root, { valueEncoding: 'json' })
    this.name = machine.name
    this.process = machine.process
    this.#random = random
  }

  get isOver(): boolean {
    return this.process.isDead || this.#owner.state === 'closed'
  }

  sleep(min: number, max: number): Promise<void> {
    const forMs = this.#random.between(min, max)
    return new Promise((resolve) => this.process.clock.setTimer(forMs, resolve))
  }
}

export class Recipe implements OperatedWorld, ClosingWorld {
  readonly root: string = root
  readonly seed: number
  readonly random: Random
  readonly lives: ProcessLife[] = []
  readonly #world: World
  readonly #recorder: Recorder
  readonly #machines: readonly Machine[]
  readonly #faults: Faults
  readonly #name: string
  readonly #workload: Workload
  readonly #ending = new AbortController()
  readonly #running = new Map<Promise<void>, ProcessLife>()
  #violation: Violation | undefined

  constructor(
    world: World,
    recorder: Recorder,
    faults: Faults,
    machines: readonly Machine[],
    { name, machines: count }: RecipePlan,
  ) {
    this.seed = world.seed
    this.random = new Random(world.seed, `recipe ${name}`)
    this.#world = world
    this.#recorder = recorder
    this.#machines = machines.slice(0, count)
    this.#faults = faults
    this.#name = name
    const factory = { ...workloads, ...operatedWorkloads, protectedJobs, childJobs, ownCloses }[name]
    if (factory === undefined) throw new Error(`there is no workload ${name}`)
    // Many loops of a workload may listen to this signal.
    setMaxListeners(0, this.#ending.signal)
    this.#workload = factory(this)
  }

  get now(): number {
    return this.#world.now
  }

  get ending(): AbortSignal {
    return this.#ending.signal
  }

  get isEnding(): boolean {
    return this.#ending.signal.aborted
  }

  get observer(): Client<unknown> {
    const life = this.lives.find(({ isOver }) => !isOver)
    if (life === undefined) throw new Violation(this.#name, 'no life is left')
    return life.coord
  }

  get entries(): readonly Entry[] {
    return this.#recorder.history.entries
  }

  get leaders(): readonly string[] {
    return this.#recorder.history.terms.flatMap(({ isLeader, life }) => (isLeader ? (life.split(' ')[0] ?? []) : []))
  }

  operatorOf({ operator }: ProcessLife): Operator {
    return operator
  }

  closeCoord(life: ProcessLife, kind: 'close' | 'leave', exits: boolean): Promise<void> | undefined {
    const machine = this.#machines.find(({ process }) => process === life.process)
    return machine && this.#faults.closeFromRun(machine, kind, exits)
  }

  isAwake(life: ProcessLife): boolean {
    return life.process.isAwake && !this.#recorder.wasExpired(life.process, doubtMs)
  }

  clockLeaps(ms: number): number {
    const { entries } = this
    let leaps = 0
    for (let index = entries.length - 1; index > 0; index -= 1) {
      const [before, entry] = [entries[index - 1] as Entry, entries[index] as Entry]
      if (entry.at < this.now - ms) break
      const passedMs = Math.max(entry.clockMs - before.clockMs, entry.at - before.at)
      if (entry.timeMs - before.timeMs - passedMs > leapMs) leaps += 1
    }
    return leaps
  }

  fail(what: string): void {
    this.#violation ??= new Violation(this.#name, what, this.#recorder.next())
  }

  start(): void {
    this.#look()
  }

  /** Runs after everything has healed: the workload must settle, end and leave nothing behind. Throws otherwise. */
  async rest(): Promise<void> {
    try {
      // A process that started just before the faults healed may not be connected yet, and the checks need a
      // connection.
      await this.eventually('it runs on all its machines', () => Promise.resolve(this.#isEverywhere()))
      await this.#workload.settle?.()
      this.#ending.abort()
      const running = [...this.#running].filter(([, life]) => !life.isOver)
      await this.until(Promise.all(running.map(([promise, life]) => this.#untilEndOrExit(promise, life))))
      await this.#world.scheduler.advance(tidyMs)
      await this.until(this.observer.sync())
      await this.#workload.check()
    } catch (error) {
      if (error instanceof Violation) throw error
      throw new Violation(this.#name, (error as Error).message)
    } finally {
      this.#ending.abort()
    }
    this.#throwViolation()
  }

  until<T>(promise: Promise<T>): Promise<T> {
    return this.#world.until(promise, `a step of ${this.#name}`, 2 * eventuallyMs)
  }

  async eventually(what: string, holds: () => Promise<boolean>, limitMs: number = eventuallyMs): Promise<void> {
    const limit = this.now + limitMs
    while (!(await this.until(holds()))) {
      this.#throwViolation()
      if (this.now >= limit) throw new Violation(this.#name, `not within ${limitMs} ms: ${what}`)
      await this.#world.scheduler.advance(250)
    }
  }

  /** A process that began to close before the faults healed can still exit, and its promises then never settle. */
  async #untilEndOrExit(running: Promise<void>, { process }: ProcessLife): Promise<void> {
    const ended = running.then(() => true)
    const pause = () => new Promise<void>((resolve) => this.#world.scheduler.schedule(lookMs, () => resolve()))
    while (!process.isDead) if (await Promise.race([ended, pause()])) return
  }

  #throwViolation(): void {
    if (this.#violation !== undefined) throw this.#violation
  }

  #isEverywhere(): boolean {
    return this.#machines.every(({ process }) => this.lives.some((life) => life.process === process && !life.isOver))
  }

  #look(): void {
    if (this.isEnding) return
    for (const machine of this.#machines) {
      const { coord, process, isUp } = machine
      const isKnown = this.lives.some((life) => life.process === process)
      if (isUp && !isKnown && !process.isPaused && coord?.state === 'connected') this.#begin(coord, machine)
    }
    this.#world.scheduler.schedule(lookMs, () => this.#look())
  }

  #begin(coord: Coord<unknown>, machine: Machine): void {
    const life = new ProcessLife(coord, machine, this.random)
    this.lives.push(life)
    const running = this.#run(coord, life).catch((error: unknown) => {
      if (!isExpected(error)) this.fail((error as Error).message)
    })
    this.#running.set(running, life)
  }

  async #run(coord: Coord<unknown>, life: ProcessLife): Promise<void> {
    await tolerate(coord.create(root))
    await this.#workload.run(life)
  }
}
