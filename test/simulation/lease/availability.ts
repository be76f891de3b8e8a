/**
 * One seeded run of a service that always keeps enough replicas up, with the default timeouts. Replicas are deployed,
 * scaled, killed, stalled and partitioned, and single calls to the lease fail. The ensemble must keep its identity, every
 * acknowledged write and the sessions of all undisturbed replicas, and must return to a healthy voter set.
 *
 * The orchestrator never looks at the voters. It follows only the rules of the guide: it stops a minority of at least
 * three ready replicas, and pauses between two stops.
 */
import assert from 'node:assert/strict'
import { clockDriftMax } from '../../../lib/ports/clock-drift.ts'
import type { Lock } from '../../../lib/recipes/index.ts'
import { sleep } from '../../../lib/system/sleep.ts'
import { Random } from '../../../lib/testing/random.ts'
import { type Replica, Replicas } from '../../support/replicas.ts'
import type { LeaseCallFault } from '../../support/virtual-lease.ts'
import { describeVoterFault, healingMsFor, Invariants } from './invariants.ts'

const episodeCount = 4
/** The time after which new replicas have their votes. */
const promotionMs = 3000
/** The shortest pause after each way of stopping a replica. The peers notice a silent stop only after 2 s. */
const pausesMs = { close: 0, kill: 2000, 'silent kill': 4000 } as const
type Stop = keyof typeof pausesMs
const stops = Object.keys(pausesMs) as Stop[]

/** The ways in which one call to the lease fails, with the time by which that may delay an election. */
const callFaults: readonly (readonly [LeaseCallFault, delayMs: number])[] = [
  [{ failure: 'rejected' }, 1500],
  [{ failure: 'dropped' }, 5500],
  [{ replyMs: 10_000 }, 5500],
]

class Run {
  readonly #replicas: Replicas
  readonly #random: Random
  readonly #trace: ((line: string) => void) | undefined
  readonly #invariants = new Invariants()
  /** The running replicas, oldest first. */
  #running: readonly Replica[] = []
  /** The lock that each undisturbed replica has held since it joined. */
  readonly #locks = new Map<Replica, Lock>()
  readonly #acknowledged: string[] = []
  #callFault: { readonly call: 'read' | 'replace'; readonly fault: LeaseCallFault } | undefined
  /** The earliest time of the next stop. */
  #calmAt = 0

  constructor(seed: number, replicas: Replicas, trace: ((line: string) => void) | undefined) {
    this.#replicas = replicas
    this.#random = new Random(seed, 'lease availability')
    this.#trace = trace
    replicas.lease.onWrite = (_process, text) => this.#invariants.onWrite(text)
    replicas.lease.faultOf = (process, call) => {
      const planned = this.#callFault
      if (planned?.call !== call)
        return { requestMs: this.#random.between(0, 20), replyMs: this.#random.between(0, 20) }
      this.#callFault = undefined
      this.#note(`a ${call} of ${process} fails: ${JSON.stringify(planned.fault)}`)
      return planned.fault
    }
  }

  async run(): Promise<void> {
    const random = this.#random
    await this.#start(random.pick([1, 2, 3, 3, 3, 4, 5, 6]))
    const episodes = Object.entries({
      'a rolling deploy': () => this.#deploy(true),
      'a rolling deploy without a surge': () => this.#deploy(false),
      'a surge that crashes and is rolled back': () => this.#rollBack(),
      scaling: () => this.#scale(random.between(1, 6)),
      'a stall or a partition': () => this.#disturb(),
    })
    for (let count = 0; count < episodeCount; count += 1) {
      const [name, episode] = random.pick(episodes)
      this.#note(`episode: ${name}`)
      await episode()
      if (this.#running.length > 2 && random.chance(0.3)) await this.#untilHealthy()
    }
    await this.#untilHealthy()
    const { coord } = random.pick(this.#running)
    const expected = [...this.#acknowledged]
    const { children } = await this.#replicas.until(coord.getChildren('/', { consistency: 'linearizable' }))
    const missing = expected.filter((name) => !children.includes(name))
    assert.deepEqual(missing, [], 'acknowledged writes were lost')
  }

  async #deploy(surges: boolean): Promise<void> {
    const random = this.#random
    const stop = random.pick(stops)
    const old = random.chance(0.5) ? this.#running : this.#running.toReversed()
    for (const replica of old) {
      const startsFirst = surges || this.#running.length < 3
      if (startsFirst) await this.#start(1)
      await this.#stop([replica], stop)
      if (!startsFirst) await this.#start(1)
    }
  }

  async #rollBack(): Promise<void> {
    const broken = await this.#start(this.#random.between(1, Math.min(3, this.#running.length)))
    await this.#advance(this.#random.pick([0, 1000, 5000]))
    const stop = this.#random.pick<Stop>(['kill', 'silent kill'])
    if (broken.length === 2 && this.#running.length >= 5) await this.#stop(broken, stop)
    else for (const replica of broken) await this.#stop([replica], stop)
  }

  async #scale(size: number): Promise<void> {
    const stop = this.#random.pick(stops)
    if (size > this.#running.length) await this.#start(size - this.#running.length)
    while (this.#running.length > size) await this.#stop([this.#pickVictim()], stop)
  }

  /** Cuts one replica off for a while. Only that replica may lose its session. */
  async #disturb(): Promise<void> {
    if (this.#running.length < 3) return
    await this.#untilCalm()
    const victim = this.#pickVictim()
    const ms = this.#random.pick([300, 1500, 3000, 12_000])
    const isStall = this.#random.chance(0.5)
    this.#note(`${victim.name} is ${isStall ? 'stalled' : 'partitioned'} for ${ms} ms`)
    this.#locks.delete(victim)
    if (isStall) victim.machine.process.pause(ms)
    else this.#replicas.world.scheduler.schedule(ms, this.#replicas.isolate(victim))
    await this.#advance(ms + pausesMs['silent kill'] + promotionMs)
  }

  #pickVictim(): Replica {
    const leader = this.#running.find(({ coord }) => coord.member.role === 'leader')
    return leader !== undefined && this.#random.chance(0.4) ? leader : this.#random.pick(this.#running)
  }

  /** Starts replicas, and waits until they are ready. */
  async #start(count: number): Promise<readonly Replica[]> {
    const started: Replica[] = []
    while (started.length < count) started.push(await this.#replicas.start())
    for (const replica of started) {
      const { coord, name } = replica
      this.#note(`${name} starts`)
      coord.member.on('role', (role) => {
        this.#note(`${name} is ${role}`)
        if (role === 'leader') this.#invariants.onLeading(replica)
      })
    }
    for (const replica of started) {
      await this.#replicas.until(replica.coord.ready())
      this.#locks.set(replica, await this.#replicas.until(replica.coord.lock(`/locks/${replica.name}`)))
      void this.#write(replica)
    }
    // A service with one or two replicas may have a single voter, whose crash it does not survive.
    if (this.#running.length < 3) this.#pause(promotionMs)
    this.#running = [...this.#running, ...started]
    return started
  }

  async #write({ coord, machine, name }: Replica): Promise<void> {
    for (let count = 0; coord.state !== 'closed'; count += 1) {
      const acknowledge = (): unknown => this.#acknowledged.push(`${name}-${count}`)
      await coord.create(`/${name}-${count}`).then(acknowledge, () => {})
      await sleep(machine.process.clock, this.#random.between(1, 6000))
    }
  }

  /** Stops replicas. A service that is too small to survive a kill closes them instead. */
  async #stop(victims: readonly Replica[], wanted: Stop): Promise<void> {
    const random = this.#random
    const stop = this.#running.length < 3 ? 'close' : wanted
    await this.#untilCalm()
    if (victims.length > 1) await this.#advance(promotionMs)
    this.#note(`${stop}: ${victims.map(({ name }) => name).join(' ')}`)
    this.#running = this.#running.filter((replica) => !victims.includes(replica))
    for (const victim of victims) this.#locks.delete(victim)
    const [fault, delayMs] = random.chance(0.3) ? random.pick(callFaults) : [undefined, 0]
    this.#callFault = fault && { fault, call: random.pick(['read', 'replace', 'replace']) }
    if (stop === 'close') await this.#replicas.until(Promise.all(victims.map(({ coord }) => coord.close())))
    for (const victim of victims) this.#replicas.crash({ ...victim, silently: stop === 'silent kill' })
    this.#pause(pausesMs[stop] + delayMs + random.pick([0, 0, 1000, 6000]))
    // Limit the failed call to this stop. A new replica's call would otherwise fail at any later time.
    await this.#advance(Math.min(3000, this.#calmAt - this.#replicas.now))
    this.#callFault = undefined
  }

  #pause(ms: number): void {
    this.#calmAt = Math.max(this.#calmAt, this.#replicas.now + ms)
  }

  #untilCalm(): Promise<void> {
    return this.#advance(this.#calmAt - this.#replicas.now)
  }

  async #untilHealthy(): Promise<void> {
    await this.#untilCalm()
    const deadline = this.#replicas.now + healingMsFor(this.#running.length)
    while (describeVoterFault(this.#running) !== undefined && this.#replicas.now < deadline) await this.#advance(1000)
    assert.equal(describeVoterFault(this.#running), undefined)
  }

  /** Advances the clock, and checks the invariants. */
  async #advance(ms: number): Promise<void> {
    const invariants = this.#invariants
    await this.#replicas.advance(Math.max(0, ms))
    invariants.require(invariants.ensembles === 1, 'the ensemble was replaced')
    for (const [{ name }, lock] of this.#locks) invariants.require(lock.held, `${name} lost its session`)
    for (const { name, coord } of this.#running)
      invariants.require(coord.failure === undefined, `${name} failed: ${coord.failure?.message}`)
    assert.deepEqual(invariants.violations, [], `at ${this.#replicas.now} ms`)
  }

  #note(line: string): void {
    this.#trace?.(`${(this.#replicas.now / 1000).toFixed(2).padStart(7)} ${line}`)
  }
}

export async function runAvailabilitySeed(seed: number, trace?: (line: string) => void): Promise<void> {
  await using replicas = new Replicas({ seed, network: { delayMs: { min: 1, max: 5 } }, clockDrift: clockDriftMax })
  await new Run(seed, replicas, trace).run()
}
