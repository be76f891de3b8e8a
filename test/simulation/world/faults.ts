/**
 * Applies a plan's faults to the world and counts those that take effect. A fault is skipped if it has no valid target,
 * for example if the machine is already down or the member must not lose its state.
 */

import { inScope } from '../../../lib/api/work-scope.ts'
import type { MemberId } from '../../../lib/core/zab/configuration.ts'
import type { Coord } from '../../../lib/index.ts'
import type { DiskImage } from '../../../lib/testing/virtual-disk.ts'
import type { Machine, World } from '../../../lib/testing/world.ts'
import { type KnownIds, mayForget } from './budget.ts'
import type { HostileTransport } from './hostile-transport.ts'
import { reportedPlacement } from './machines.ts'
import type { Fault, FaultOf } from './plan.ts'
import type { Recorder } from './recorder.ts'
import { strayStore } from './strays.ts'
import { lockFolder } from './wait-queues.ts'

/** The restart delay for a member that failed or could not join. */
const restartMs = 500
/** After this long, a leader without a quorum has stepped down, and a quorum has elected a leader. */
const electionMs = 7_000
/** How long a situation is kept up while a quorum is demanded. */
const demandMs = 2_000

export interface Chaos {
  readonly world: World
  readonly hostile: HostileTransport
  readonly recorder: Recorder
  /** All machines, with the founders first. */
  readonly machines: Machine[]
  readonly founders: readonly string[]
  readonly syncMs: number
  /** Returns a client's current session id. */
  sessionOf(client: number): bigint | undefined
}

export class Faults {
  readonly #chaos: Chaos
  readonly #ids: KnownIds = new Map<Machine, MemberId>()
  /** The undo functions of active faults. `heal` runs them all. */
  readonly #undone = new Set<() => void>()
  /** Machines that a fault keeps down. */
  readonly #keptDown = new Set<Machine>()
  /** In-memory members that are closing and will lose their state. */
  readonly #leaving = new Set<Machine>()
  /** For machines that are down: the last log entry on the disk, and the member's id. */
  readonly #held = new Map<Machine, { readonly id: MemberId; readonly through: bigint }>()
  readonly #strayStores = new Map<Fault, DiskImage>()
  #isOver = false
  readonly hits: Map<string, number> = new Map()

  constructor(chaos: Chaos) {
    this.#chaos = chaos
    for (const machine of chaos.machines) {
      machine.disk.onFailed = (reason) => chaos.recorder.note(`${machine.name}: ${reason}`)
    }
  }

  /** Creates the stores that the faults need. */
  async prepare(faults: readonly Fault[]): Promise<void> {
    const { world, founders } = this.#chaos
    const names = founders.map((_, index) => this.#name(index))
    for (const fault of faults)
      if (fault.kind === 'stray') this.#strayStores.set(fault, await strayStore(world.seed, names, fault))
  }

  schedule(faults: readonly Fault[]): void {
    const { world } = this.#chaos
    for (const fault of faults) {
      world.scheduler.schedule(fault.at - world.now, () => {
        if (!this.#isOver) this.#do(fault)
      })
    }
  }

  /** Counts a fault that took effect. */
  hit(kind: string): void {
    this.hits.set(kind, (this.hits.get(kind) ?? 0) + 1)
  }

  /** Ends all faults, repairs what is broken and starts the machines that are down. */
  heal(): void {
    this.#isOver = true
    for (const undo of [...this.#undone]) undo()
    const { world, machines } = this.#chaos
    world.network.heal()
    for (const machine of machines) {
      machine.disk.isFull = false
      machine.disk.syncMs = () => this.#chaos.syncMs
      if (!machine.isUp) this.start(machine)
    }
  }

  /** Starts a member, and restarts it whenever it fails. */
  start(machine: Machine, peers: readonly string[] = this.#chaos.founders): void {
    if (machine.isUp) return
    this.#keptDown.delete(machine)
    const { world, recorder } = this.#chaos
    recorder.note(`${machine.name} starts`)
    const starting = world.start(machine, peers, { waitFor: 'start' })
    const { process } = machine
    const again = (why: string): void => {
      if (machine.process !== process || process.isDead) return
      recorder.note(`${machine.name} stops by itself: ${why}`)
      if (this.hits.has('stray') || /invariant|TypeError|not a function|undefined/.test(why))
        recorder.history.breakdowns.push(`${machine.name}: ${why}`)
      this.#stop(machine, {})
      // Recover as an operator would: wipe the disk and restart the member empty.
      if (/damaged/.test(why)) {
        this.hit('damage noticed')
        machine.disk.wipe()
        this.#ids.delete(machine)
      }
      this.#later(restartMs, () => this.start(machine))
    }
    starting.then(
      (coord) => {
        if (machine.process === process) this.#watch(machine, coord, again)
      },
      (error: Error) => again(error.message),
    )
  }

  #watch(machine: Machine, coord: Coord<unknown>, again: (why: string) => void): void {
    const { process } = machine
    let last = 'closed'
    coord.member.on('warning', (message) => {
      last = message
    })
    coord.on('state', (next) => {
      if (next === 'closed' && !this.#keptDown.has(machine)) this.#chaos.world.scheduler.schedule(0, () => again(last))
    })
    this.#noteId(machine, process)
    if (machine.member?.peer === undefined)
      coord.ready().then(
        () => this.#noteId(machine, process),
        () => {},
      )
  }

  #noteId(machine: Machine, process: Machine['process']): void {
    const { peer, self } = machine.member ?? {}
    if (machine.process !== process || peer === undefined || self === undefined) return
    this.#ids.set(machine, self.id)
    const held = this.#held.get(machine)
    this.#held.delete(machine)
    if (held?.id !== self.id) return
    const { recorder } = this.#chaos
    const life = `${machine.name} ${machine.starts}`
    recorder.history.returns.push({ order: recorder.next(), life, before: held.through, now: peer.zab.begun.lastZxid })
  }

  #do(fault: Fault): void {
    const did = this.#perform(fault)
    if (!did) return
    this.hit(fault.kind)
    const { at: _, kind, ...rest } = fault
    this.#chaos.recorder.note(`FAULT ${kind} ${JSON.stringify(rest)}`)
  }

  #perform(fault: Fault): boolean {
    switch (fault.kind) {
      case 'isolate':
        return this.#cut(this.#directions(fault.machine, true, true), fault.forMs)
      case 'cut-out':
        return this.#cut(this.#directions(fault.machine, true, false), fault.forMs)
      case 'cut-in':
        return this.#cut(this.#directions(fault.machine, false, true), fault.forMs)
      case 'cut-one-way':
        return this.#cut([[this.#name(fault.machine), this.#name(fault.far)]], fault.forMs)
      case 'cut-pair':
        return this.#cut(both(this.#name(fault.machine), this.#name(fault.far)), fault.forMs)
      case 'split':
        return this.#split(fault)
      case 'flap':
        return this.#flap(fault)
      case 'reset':
      case 'half-open':
        return this.#reset(fault)
      case 'delay':
      case 'narrow':
      case 'hostile':
        return this.#worsen(fault)
      case 'late':
        return this.#delay(fault)
      case 'crash':
      case 'vanish':
      case 'power-cut':
        return this.#crash(fault)
      case 'power-cut-all':
        return this.#powerCutAll(fault)
      case 'close':
      case 'leave':
        return this.#close(this.#machine(fault.machine), fault)
      case 'transfer':
        return this.#transfer(fault)
      case 'busy':
        return this.#keepBusy(fault)
      case 'pause':
      case 'suspend':
        return this.#pause(fault)
      case 'clean-up':
        return this.#cleanUp(fault)
      case 'wall-jump':
        this.#machine(fault.machine).process.jumpWallClock(fault.byMs)
        return this.#machine(fault.machine).isUp
      case 'sync-error':
      case 'disk-full':
        return this.#failDisk(fault)
      case 'slow-disk':
        return this.#slowDisk(fault)
      case 'wipe':
      case 'bit-flip':
        return this.#damage(fault)
      case 'stray':
        return this.#stray(fault)
      case 'machine-failure':
        return this.#failMachine(fault)
      case 'join':
        return this.#join(fault)
      case 'expire':
        return this.#expire(fault)
    }
  }

  #machine(index: number): Machine {
    const { machines } = this.#chaos
    return machines[index % machines.length] as Machine
  }

  #name(index: number): string {
    return this.#machine(index).name
  }

  /** Runs `undo` after `ms`, or when everything heals. */
  #later(ms: number, undo: () => void): void {
    const once = (): void => {
      if (this.#undone.delete(once)) undo()
    }
    this.#undone.add(once)
    this.#chaos.world.scheduler.schedule(ms, once)
  }

  #directions(index: number, out: boolean, into: boolean): [string, string][] {
    const self = this.#name(index)
    const others = this.#chaos.machines.map(({ name }) => name).filter((name) => name !== self)
    return others.flatMap((name): [string, string][] => [
      ...(out ? [[self, name] as [string, string]] : []),
      ...(into ? [[name, self] as [string, string]] : []),
    ])
  }

  #cut(directions: readonly (readonly [string, string])[], forMs: number): boolean {
    const { network } = this.#chaos.world
    const cut = directions.filter(([from, to]) => from !== to)
    for (const [from, to] of cut) network.block(from, to)
    this.#later(forMs, () => {
      for (const [from, to] of cut) network.unblock(from, to)
    })
    return cut.length > 0
  }

  #split({ side, bridge, forMs }: FaultOf<'split'>): boolean {
    const names = this.#chaos.machines.map(({ name }) => name)
    const left = side.map((index) => this.#name(index))
    const middle = bridge === null ? undefined : this.#name(bridge)
    const cut = names.flatMap((a) =>
      names
        .filter((b) => left.includes(a) !== left.includes(b) && a !== middle && b !== middle)
        .map((b) => [a, b] as const),
    )
    return this.#cut(cut, forMs)
  }

  #flap({ machine, far, everyMs, forMs }: FaultOf<'flap'>): boolean {
    const { world } = this.#chaos
    const until = world.now + forMs
    const flip = (): void => {
      if (this.#isOver || world.now >= until) return
      this.#cut(both(this.#name(machine), this.#name(far)), everyMs)
      world.scheduler.schedule(everyMs * 2, flip)
    }
    flip()
    return this.#name(machine) !== this.#name(far)
  }

  #reset({ kind, machine, far }: FaultOf<'reset' | 'half-open'>): boolean {
    const { network } = this.#chaos.world
    const [a, b] = [this.#machine(machine).process, this.#machine(far).process]
    const before = network.connections.size
    if (kind === 'reset') network.reset(a, b)
    else network.resetHalf(a, b)
    return a !== b && before > 0
  }

  #worsen(fault: FaultOf<'delay' | 'narrow' | 'hostile'>): boolean {
    const { network } = this.#chaos.world
    const [from, to] = [this.#name(fault.machine), this.#name(fault.far)]
    if (from === to) return false
    if (fault.kind === 'delay') network.delay(from, to, fault.delayMs)
    else if (fault.kind === 'narrow') network.narrow(from, to, fault.bytesPerMs)
    else this.#chaos.hostile.antagonize(from, to, fault.hostility)
    this.#later(fault.forMs, () => {
      if (fault.kind === 'delay') network.delay(from, to, undefined)
      else if (fault.kind === 'narrow') network.narrow(from, to, Number.POSITIVE_INFINITY)
      else this.#chaos.hostile.antagonize(from, to, undefined)
    })
    return true
  }

  #delay({ machine, delayMs, forMs }: FaultOf<'late'>): boolean {
    const { network } = this.#chaos.world
    const into = this.#directions(machine, false, true)
    for (const [from, to] of into) network.delay(from, to, delayMs)
    this.#later(forMs, () => {
      for (const [from, to] of into) network.delay(from, to, undefined)
    })
    return into.length > 0
  }

  #mayStop(machine: Machine): boolean {
    return machine.isUp && (machine.disk.durable || mayForget(this.#chaos.machines, this.#ids, this.#leaving, machine))
  }

  #stop(machine: Machine, how: { kept?: number; silently?: boolean }): void {
    this.#keptDown.add(machine)
    this.#noteId(machine, machine.process)
    this.#noteHeld(machine)
    this.#chaos.world.crash(machine, how)
    machine.disk.isFull = false
  }

  #noteHeld(machine: Machine): void {
    this.#held.delete(machine)
    const { peer, self } = machine.member ?? {}
    if (!machine.disk.durable || peer === undefined || self === undefined) return
    const { log, isDrained } = peer.zab
    // An installed snapshot may not be on the disk yet.
    if (isDrained || log.durable > log.base) this.#held.set(machine, { id: self.id, through: log.durable })
  }

  #crash(fault: FaultOf<'crash' | 'vanish' | 'power-cut'>): boolean {
    const machine = this.#machine(fault.machine)
    if (!this.#mayStop(machine)) return false
    if (!machine.disk.durable) this.hit('loss of memory')
    if (fault.kind === 'power-cut' && machine.disk.unsynced > fault.kept) this.hit('un-synced batch lost')
    const silently = fault.kind === 'vanish'
    this.#stop(machine, { ...(fault.kind === 'power-cut' ? { kept: fault.kept } : {}), silently })
    this.#later(fault.forMs, () => this.start(machine))
    return true
  }

  #powerCutAll({ kept, forMs }: FaultOf<'power-cut-all'>): boolean {
    const { machines } = this.#chaos
    const victims = machines.filter((machine) => machine.isUp && machine.disk.durable)
    for (const machine of victims) {
      if (machine.disk.unsynced > kept) this.hit('un-synced batch lost')
      this.#stop(machine, { kept, silently: true })
      this.#later(forMs + victims.indexOf(machine) * 100, () => this.start(machine))
    }
    return victims.length > 1
  }

  /** A graceful restart. A member that leaves rejoins later. */
  /** Closes a coord from inside one of its runs. Unless it `exits`, the process lives until closing is complete. */
  closeFromRun(machine: Machine, kind: 'close' | 'leave', exits: boolean): Promise<void> | undefined {
    if (this.#isOver || this.#keptDown.has(machine)) return undefined
    let call: Promise<void> | undefined
    this.#close(machine, { kind, forMs: 1000 }, (coord) => {
      this.hit(`${kind} from a run`)
      call = coord[kind]()
      return exits ? call : inScope({ isActive: false }, () => coord.close())
    })
    return call
  }

  #close(
    machine: Machine,
    { kind, forMs }: Pick<FaultOf<'close' | 'leave'>, 'kind' | 'forMs'>,
    close = (coord: Coord<unknown>) => coord[kind](),
  ): boolean {
    const { coord, process } = machine
    if (coord === undefined || coord.state === 'closed' || machine.process.isPaused || !this.#mayStop(machine))
      return false
    // The remaining voters might all be members that are about to lose their state.
    if (kind === 'leave' && this.#leaving.size > 0) return false
    this.#keptDown.add(machine)
    this.#noteId(machine, process)
    if (!machine.disk.durable) this.#leaving.add(machine)
    const closed = (): void => {
      this.#leaving.delete(machine)
      if (machine.process !== process || process.isDead) return
      this.#stop(machine, {})
      this.#later(forMs, () => this.start(machine))
    }
    close(coord).then(closed, (error: Error) => {
      this.#chaos.recorder.history.breakdowns.push(`${machine.name} does not close: ${error.message}`)
      closed()
    })
    return true
  }

  #transfer({ machine: index }: FaultOf<'transfer'>): boolean {
    const { coord, process } = this.#machine(index)
    if (coord === undefined || process.isPaused || coord.state !== 'connected') return false
    coord.transferLeadership().catch(() => {})
    return true
  }

  #cleanUp({ machine: index, what }: FaultOf<'clean-up'>): boolean {
    const { coord, process } = this.#machine(index)
    if (coord === undefined || process.isPaused || coord.state !== 'connected') return false
    const deleteFirst = async (): Promise<void> => {
      const { children } = await coord.getChildren(lockFolder)
      const [first] = [...children].sort((a, b) => (a.slice(-10) < b.slice(-10) ? -1 : 1))
      if (first !== undefined) await coord.delete(`${lockFolder}/${first}`)
    }
    const cleaning = what === 'folder' ? coord.delete(lockFolder, { recursive: true }) : deleteFirst()
    cleaning.then(
      () => this.hit(`${what} of a lock deleted`),
      () => {},
    )
    return true
  }

  #pause({ kind, machine: index, first, forMs }: FaultOf<'pause' | 'suspend'>): boolean {
    const machine = this.#machine(index)
    if (!machine.isUp) return false
    if (kind === 'pause') machine.process.pause(forMs, first)
    else machine.process.suspendHost(forMs, first)
    this.hit(first === 'timer' ? 'woken by timers first' : 'woken by input first')
    return true
  }

  #keepBusy({ machine: index, blockMs, forMs }: FaultOf<'busy'>): boolean {
    const { world, machines } = this.#chaos
    const leads = ({ isUp, member }: Machine): boolean => isUp && member?.status?.role === 'leading'
    const machine = index === undefined ? machines.find(leads) : this.#machine(index)
    if (machine?.isUp !== true) return false
    const [{ process }, end] = [machine, world.now + forMs]
    const block = (): void => {
      if (this.#isOver || world.now >= end) return
      process.pause(blockMs)
      world.scheduler.schedule(blockMs / 0.9, block)
    }
    block()
    return true
  }

  #failDisk(fault: FaultOf<'sync-error' | 'disk-full'>): boolean {
    const machine = this.#machine(fault.machine)
    if (!machine.isUp || !machine.disk.durable) return false
    if (fault.kind === 'disk-full') {
      machine.disk.isFull = true
      this.#later(fault.forMs, () => {
        machine.disk.isFull = false
      })
    } else {
      machine.disk.failNextCommit(fault.error)
      this.hit(fault.error === 'lost' ? 'failed sync, not written' : 'failed sync, written')
    }
    return true
  }

  #slowDisk({ machine: index, syncMs, forMs }: FaultOf<'slow-disk'>): boolean {
    const { disk, isUp } = this.#machine(index)
    if (!isUp || !disk.durable) return false
    disk.syncMs = () => syncMs
    this.#later(forMs, () => {
      disk.syncMs = () => this.#chaos.syncMs
      disk.hurry()
    })
    return true
  }

  #damage(fault: FaultOf<'wipe' | 'bit-flip'>): boolean {
    const machine = this.#machine(fault.machine)
    if (!machine.isUp || !machine.disk.durable || !mayForget(this.#chaos.machines, this.#ids, this.#leaving, machine))
      return false
    this.#stop(machine, {})
    this.#ids.delete(machine)
    if (fault.kind === 'wipe') machine.disk.wipe()
    const isDamaged = fault.kind === 'wipe' || machine.disk.flipBit(fault.where)
    this.#later(fault.forMs, () => this.start(machine))
    return isDamaged
  }

  /** Runs a misconfigured process in the place of a member. The others must serve with it, and after it has stopped. */
  #stray(fault: FaultOf<'stray'>): boolean {
    const { world, founders } = this.#chaos
    const machine = this.#machine(fault.machine)
    const status = machine.member?.status
    if (status?.serving !== true || !this.#mayStop(machine)) return false
    this.#stop(machine, {})
    this.hit(fault.mistake)
    const hasPeers = fault.mistake !== 'no peers'
    const stray = !hasPeers && machine.disk.durable ? machine : world.addMachine(machine.name, hasPeers)
    if (stray === machine) this.start(machine, [])
    else {
      // The others take the member for lost, so it does not count towards the budget of faults.
      this.#ids.delete(machine)
      // The number of starts selects the random id of a new member.
      stray.starts = fault.at
      stray.disk.restore(this.#strayStores.get(fault) as DiskImage)
      world.start(stray, hasPeers ? founders : []).catch(() => this.hit('stray rejected'))
    }
    this.#later(fault.forMs, () => {
      this.#demandQuorum(status.cluster, `beside a process with the mistake '${fault.mistake}'`)
    })
    this.#later(fault.forMs + demandMs, () => {
      if (stray === machine) this.#stop(machine, {})
      else world.crash(stray)
      this.#demandQuorumWithout([machine], status.cluster)
    })
    return true
  }

  #failMachine({ machine, silently }: FaultOf<'machine-failure'>): boolean {
    const { machines } = this.#chaos
    const host = this.#name(machine)
    if (reportedPlacement(machines)?.criticalMachines?.includes(host) !== false) return false
    const cluster = machines.find(({ isUp, member }) => isUp && member?.status?.serving)?.member?.status?.cluster ?? ''
    const victims = machines.filter(({ name, isUp }) => isUp && name.split(':')[0] === host)
    for (const victim of victims) this.#stop(victim, { kept: 0, silently })
    this.#demandQuorumWithout(victims, cluster)
    return victims.length > 0
  }

  /** Requires that the ensemble serves without the machines that have just stopped, and then starts those again. */
  #demandQuorumWithout(stopped: readonly Machine[], cluster: string): void {
    this.#later(electionMs, () => this.#demandQuorum(cluster, `without ${stopped.map(({ name }) => name).join()}`))
    for (const machine of stopped) this.#later(electionMs + demandMs, () => this.start(machine))
  }

  /** Requires that the ensemble has a leader. The short wait allows for a change of the epoch. */
  #demandQuorum(cluster: string, when: string): void {
    const { world, machines, recorder } = this.#chaos
    const running = machines.flatMap(({ isUp, member }) => (isUp && member !== undefined ? [member] : []))
    const begun = world.now
    const limitMs = demandMs - 100
    const poll = (): void => {
      const tookMs = world.now - begun
      const isServing = running.some(({ status }) => status?.serving === true && status.cluster === cluster)
      if (isServing || tookMs > limitMs) recorder.history.demands.push({ what: `a quorum ${when}`, tookMs, limitMs })
      else world.scheduler.schedule(50, poll)
    }
    if (!this.#isOver) poll()
  }

  #join({ durable }: FaultOf<'join'>): boolean {
    const { world, machines, recorder } = this.#chaos
    if (machines.length > 8) return false
    const machine = world.addMachine(`j${machines.length}`, durable)
    machine.disk.onFailed = (reason) => recorder.note(`${machine.name}: ${reason}`)
    machines.push(machine)
    this.start(machine)
    return true
  }

  #expire({ client }: FaultOf<'expire'>): boolean {
    const session = this.#chaos.sessionOf(client)
    if (session === undefined) return false
    this.#chaos.recorder.orderExpiry(session)
    return this.#chaos.world.expireSession(session)
  }
}

const both = (a: string, b: string): [string, string][] => [
  [a, b],
  [b, a],
]
