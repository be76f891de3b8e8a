/**
 * The scenario `oldCopies`. After the plan has passed its checks, one store is replaced with a copy from an earlier
 * moment. The copy may serve beside the ensemble until they meet, which those checks forbid, so this phase has its own.
 */
import { minEpochAt } from '../../../lib/base/zxid.ts'
import type { Coord } from '../../../lib/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import type { DiskImage } from '../../../lib/testing/virtual-disk.ts'
import type { Machine, World } from '../../../lib/testing/world.ts'
import type { Plan } from './plan.ts'
import { earlyFaults, planOf } from './swarm.ts'
import { Violation } from './violation.ts'

const path = '/after-the-copy'
const chaosMs = 15_000

export function oldCopies(seed: number): Plan {
  const random = new Random(seed, 'old copies')
  const plan = planOf(seed)
  const size = random.pick([2, 3, 3, 3, 5])
  const { memoryBudgets: _, ...tight } = plan.ensemble.tight
  const isEarly = ({ at }: { readonly at: number }): boolean => at < chaosMs
  const clients = plan.clients.map((client) => ({
    ...client,
    machine: client.machine % size,
    operations: client.operations.filter(isEarly),
  }))
  const moment = random.pick(['faults', 'one voter', 'one voter', 'lagging voter'] as const)
  return {
    seed,
    // A member that keeps no log cannot tell whether a snapshot includes its entries.
    ensemble: { ...plan.ensemble, durable: Array(size).fill(true), tight: moment === 'lagging voter' ? {} : tight },
    chaosMs,
    faults: earlyFaults(plan.faults, chaosMs),
    clients,
    holders: [],
    oldCopy: moment === 'faults' ? random.between(0, chaosMs) : moment,
  }
}

export class OldCopy {
  readonly #world: World
  readonly #machines: readonly Machine[]
  readonly #moment: NonNullable<Plan['oldCopy']>
  readonly #random: Random
  #copy: { readonly machine: Machine; readonly image: DiskImage } | undefined

  constructor(world: World, machines: readonly Machine[], moment: NonNullable<Plan['oldCopy']>) {
    this.#world = world
    this.#machines = machines
    this.#moment = moment
    this.#random = new Random(world.seed, 'old copy')
    if (typeof moment === 'number') world.scheduler.schedule(moment, () => this.#take(this.#random.pick(machines)))
  }

  /** Restores the copy, and checks that it costs the others nothing. The ensemble must be at rest. */
  async restore(): Promise<void> {
    const [world, random] = [this.#world, this.#random]
    await this.#takeLate()
    const { machine: restored, image } = this.#copy ?? { machine: undefined }
    if (restored === undefined) return
    // The later writes carry the record of who has acknowledged the first.
    for (const suffix of ['', '/1', '/2', '/3', '/4']) await this.#call((coord) => coord.create(`${path}${suffix}`))
    await world.scheduler.advance(2000)
    const witnesses = this.#machines.filter((machine) => machine !== restored && machine.isUp && hasWrite(machine))
    const voters = witnesses[0]?.member?.peer?.zab.configurations.latest?.configuration.voters ?? []
    const areQuorum = voters.filter(({ name }) => witnesses.some((one) => one.name === name)).length * 2 > voters.length
    const lastEpoch = witnesses[0]?.member?.status?.epoch ?? 0

    for (const machine of random.chance(0.5) ? this.#machines : [restored]) world.crash(machine)
    restored.disk.restore(image)
    await world.scheduler.advance(1000)
    const side = this.#machines.filter((machine) => !witnesses.includes(machine))
    for (const one of side)
      for (const other of witnesses) {
        world.network.block(one.name, other.name)
        world.network.block(other.name, one.name)
      }
    for (let starts = random.between(0, 3); starts > 0; starts -= 1) {
      for (const machine of side) this.#restart(machine, lastEpoch)
      await world.scheduler.advance(random.between(500, 3000))
      for (let count = random.between(0, 30); count > 0; count -= 1)
        restored.coord?.create('/alone-', undefined, { mode: 'persistent-sequential' }).catch(() => {})
      await world.scheduler.advance(500)
    }
    world.network.heal()
    // A supervisor restarts the members that have stopped.
    for (let round = 0; round < 3; round += 1) {
      for (const machine of this.#rotated()) {
        if (!machine.isUp || machine.member?.explain().noLeader === 'closed') this.#restart(machine, lastEpoch)
        await world.scheduler.advance(random.between(0, 500))
      }
      await world.scheduler.advance(10_000)
      this.#check(witnesses, areQuorum)
    }
  }

  #check(witnesses: readonly Machine[], areQuorum: boolean): void {
    const serving = this.#machines.filter(({ member }) => member?.explain().noLeader === undefined)
    const stale = serving.find((machine) => !hasWrite(machine))
    const isReported = this.#machines.some(({ member }) => member?.explain().otherEnsembles !== undefined)
    // With lagging members, the copy may have formed a second quorum, which only an operator can end.
    const hasFollowers = (stale?.member?.peer?.zab.configurations.latest?.configuration.voters.length ?? 0) > 1
    if (stale !== undefined && (witnesses.includes(stale) || !(hasFollowers && isReported)))
      throw new Violation('G18', `${stale.name} serves without a write that was acknowledged after the copy`)
    if (areQuorum && !witnesses.every((machine) => serving.includes(machine)))
      throw new Violation('G18', 'the members with the acknowledged write do not serve')
  }

  #rotated(): Machine[] {
    const first = this.#random.between(0, this.#machines.length - 1)
    return [...this.#machines.slice(first), ...this.#machines.slice(0, first)]
  }

  #take(machine: Machine): void {
    this.#copy = { machine, image: machine.disk.image() }
  }

  async #takeLate(): Promise<void> {
    const [world, random] = [this.#world, this.#random]
    if (this.#moment === 'lagging voter') {
      const [machine, lagging] = this.#rotated() as [Machine, Machine]
      if (this.#machines.length > 2) world.crash(lagging)
      this.#take(machine)
    } else if (this.#moment === 'one voter') {
      await this.#call((coord) => coord.reconfigure({ voters: 1 }))
      this.#take(this.#machines.find(({ member }) => member?.status?.role === 'leading') as Machine)
      if (random.chance(0.7)) await this.#call((coord) => coord.reconfigure({ voters: 3 }))
    }
  }

  async #call(call: (coord: Coord<unknown>) => Promise<unknown>): Promise<void> {
    await this.#world.scheduler.advance(3000)
    const coord = this.#machines.find((machine) => machine.isUp)?.coord as Coord<unknown>
    await this.#world.until(call(coord), 'a call before the old copy starts')
    await this.#world.scheduler.advance(3000)
  }

  #restart(machine: Machine, lastEpoch: number): void {
    const peers = this.#machines.map(({ address }) => address)
    this.#world.crash(machine)
    this.#world.start(machine, peers, { waitFor: 'start' }).then(
      // Without a listener, the warnings would be printed.
      ({ member }) => member.on('warning', () => {}),
      () => {},
    )
    // A copy that reuses an epoch of the ensemble is undetectable, and earlier faults may have pushed epochs ahead.
    const { process } = machine
    process.jumpWallClock(Math.max(0, lastEpoch + 1 - minEpochAt(process.clock.wallNow())) * 1000)
  }
}

const hasWrite = ({ member }: Machine): boolean => member?.state.tree.find(path) !== undefined
