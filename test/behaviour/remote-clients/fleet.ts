/** A simulated ensemble with remote clients. Each client is a separate process that dials the members round-robin. */
import assert from 'node:assert/strict'
import type { JoinOptions } from '../../../lib/api/options/join-options.ts'
import { codecOf, type ValueCodec, type ValueEncoding } from '../../../lib/api/values/values.ts'
import { Client, RenewingSession } from '../../../lib/coord/client.ts'
import type { Coord } from '../../../lib/coord/coord.ts'
import { RemoteConnector } from '../../../lib/remote/client/connector.ts'
import type { Channel } from '../../../lib/remote/protocol/channel.ts'
import { frameChannel } from '../../../lib/remote/protocol/frame-channel.ts'
import type { CallFrame, Hello, ItemFrame, Welcome } from '../../../lib/remote/protocol/protocol.ts'
import { fullGrant, type Grant } from '../../../lib/remote/server/grant.ts'
import { RemoteHost } from '../../../lib/remote/server/remote-host.ts'
import type { MemberLimits } from '../../../lib/runtime/limits.ts'
import type { MemberDependencies } from '../../../lib/runtime/member-options.ts'
import { VirtualProcess } from '../../../lib/testing/process.ts'
import { Random } from '../../../lib/testing/random.ts'
import { VirtualHolderFiles } from '../../../lib/testing/virtual-holder-files.ts'
import { type Machine, World } from '../../../lib/testing/world.ts'

const limits = { frameBytesMax: 16 * 1024 * 1024, dialTimeoutMs: 5000 }

type Named = { readonly name: string }

export interface FleetOptions {
  readonly members?: number
  readonly seed?: number
  readonly delayMs?: { readonly min: number; readonly max: number }
  readonly clockDrift?: number
  readonly join?: JoinOptions
  readonly durable?: boolean
  readonly syncMs?: number
  /** Whether all processes share a machine, so that members can detect their deaths. */
  readonly sharesHost?: boolean
  /** How other machines reach the members: as members too, through an exposed transport, or only as clients. */
  readonly reachedBy?: 'members' | 'clients' | undefined
  readonly limits?: Partial<MemberLimits>
  /** Reads the backup from which the ensemble starts. */
  readonly restoration?: MemberDependencies['restoration']
}

export interface RemoteOptions {
  readonly valueEncoding?: ValueEncoding | undefined
  readonly sessionTimeoutMs?: number | undefined
  readonly requestTimeoutMs?: number | undefined
  readonly strictOrder?: boolean | undefined
  readonly root?: string | undefined
  readonly grant?: Grant | undefined
  /**
   * Fault injection: `misread` rewrites the frames that the client receives, and `misspeak` rewrites the frames that it
   * sends.
   */
  readonly misread?: ((frame: ItemFrame, now: number) => ItemFrame) | undefined
  readonly misspeak?: ((frame: CallFrame) => CallFrame) | undefined
  /** Overrides fields of the handshake, to imitate a client or a member of an older release. */
  readonly hello?: Partial<Hello> | undefined
  readonly welcome?: Partial<Welcome> | undefined
}

/** A simulated process that runs a remote client and no member. */
export class RemoteProcess<V> {
  readonly process: VirtualProcess
  readonly client: Client<V>
  /** The number of channels that the client has dialled. */
  dials: number = 0
  /** The member that the client dialled last. */
  asked: Machine

  constructor(fleet: VirtualFleet, name: string, options: RemoteOptions) {
    const { world, clockDrift } = fleet
    const random = new Random(world.seed, `client ${name}`)
    this.process = new VirtualProcess(name, world.scheduler, {
      offsetMs: random.between(0, 1_000_000),
      rate: random.clockRate(clockDrift),
      timersFirst: random.chance(0.5),
    })
    const { clock } = this.process
    const transport = world.network.transport(this.process, `mem://${name}`)
    let last = random.between(0, fleet.machines.length - 1)
    this.asked = fleet.machines[last] as Machine
    const dial = async (signal: AbortSignal, isSame: boolean, limitMs: number): Promise<Channel> => {
      this.dials += 1
      if (!isSame) last = (last + 1) % fleet.machines.length
      this.asked = fleet.machines[last] as Machine
      const connection = await transport.dial(
        fleet.doorOf(this.asked, options.grant),
        { ...limits, dialTimeoutMs: limitMs },
        signal,
      )
      const channel = frameChannel(connection)
      const { misread = (frame): ItemFrame => frame, misspeak = (frame): CallFrame => frame } = options
      return mistaken(channel, (frame) => misread(frame, clock.now()), misspeak, options)
    }
    const sessionFactory = new RemoteConnector({ clock, entropy: random, dial })
    const renewing = new RenewingSession({
      sessionFactory,
      clock,
      entropy: random,
      timeoutMs: options.sessionTimeoutMs ?? 10_000,
      requestTimeoutMs: options.requestTimeoutMs ?? 10_000,
      strictOrder: options.strictOrder,
      pid: fleet.processes.length + 1,
    })
    this.client = new Client(renewing, options.root ?? '', codecOf(options.valueEncoding) as ValueCodec<V>)
  }
}

function mistaken(
  channel: Channel,
  misread: (frame: ItemFrame) => ItemFrame,
  misspeak: (frame: CallFrame) => CallFrame,
  { hello, welcome }: RemoteOptions,
): Channel {
  const isOf = (message: unknown, kind: string): boolean => (message as { readonly kind: string }).kind === kind
  return {
    bufferedBytes: 0,
    open: (handlers) =>
      channel.open({
        ...handlers,
        message: (message) => {
          if (isOf(message, 'items')) handlers.message(misread(message as ItemFrame))
          else handlers.message(isOf(message, 'welcome') ? { ...(message as Welcome), ...welcome } : message)
        },
      }),
    send: (message) =>
      channel.send(isOf(message, 'calls') ? misspeak(message as CallFrame) : { ...(message as Hello), ...hello }),
    close: (reason) => channel.close(reason),
  }
}

export class VirtualFleet implements AsyncDisposable {
  readonly world: World
  readonly machines: Machine[]
  readonly clockDrift: number
  readonly processes: RemoteProcess<unknown>[] = []
  readonly hosts: Map<Machine, RemoteHost> = new Map()
  authenticate = (grant: Grant): Grant | Promise<Grant> => grant
  readonly #grants = new Map<string, Grant>()
  readonly #reachedBy: FleetOptions['reachedBy']

  private constructor({
    members = 3,
    seed = 1,
    delayMs,
    clockDrift = 0,
    join = {},
    durable = false,
    syncMs = 0,
    sharesHost = false,
    reachedBy,
    limits: inner,
    restoration,
  }: FleetOptions) {
    this.#reachedBy = reachedBy
    this.clockDrift = clockDrift
    this.world = new World({
      seed,
      network: { delayMs: delayMs ?? { min: 0, max: 0 } },
      syncMs,
      clockDrift,
      join: reachedBy === 'members' ? { ...join, secret: 'a secret that is only for this test' } : join,
      sharesHost,
      exposed: reachedBy === 'members',
      inner: { ...(inner && { limits: inner }), restoration },
    })
    this.machines = ['a', 'b', 'c', 'd', 'e'].slice(0, members).map((name) => this.world.addMachine(name, durable))
  }

  static async start(options: FleetOptions = {}): Promise<VirtualFleet> {
    const fleet = new VirtualFleet(options)
    await fleet.until(Promise.all(fleet.machines.map((machine) => fleet.startMember(machine))))
    return fleet
  }

  async startMember(machine: Machine): Promise<Coord<unknown>> {
    const peers = this.machines.map(({ address }) => address)
    const coord = await this.world.start(machine, peers)
    const admitted = this.#reachedBy === undefined ? undefined : coord.hosting.admitOtherMachines?.()
    const host = new RemoteHost(coord.hosting)
    this.hosts.set(machine, host)
    for (const [name, grant] of [['', fullGrant] as const, ...this.#grants])
      await this.#listen(machine, host, name, grant)
    if (admitted !== undefined) await admitted
    return coord
  }

  /** Returns the address at which the machine serves clients with this grant. */
  doorOf(machine: Machine, grant?: Grant): string {
    return `${machine.address}/clients${grant === undefined ? '' : `?${JSON.stringify(grant)}`}`
  }

  /** Makes all members also serve clients with this grant. */
  async offer(grant: Grant): Promise<void> {
    const name = `?${JSON.stringify(grant)}`
    this.#grants.set(name, grant)
    for (const [machine, host] of this.hosts) await this.#listen(machine, host, name, grant)
  }

  connect<V = Uint8Array>(options: RemoteOptions = {}): RemoteProcess<V> {
    const process = new RemoteProcess<V>(this, `client-${this.processes.length + 1}`, options)
    this.processes.push(process as RemoteProcess<unknown>)
    return process
  }

  /** The first machine, for tests with a single member. */
  get machine(): Machine {
    return this.machines[0] as Machine
  }

  /** Returns a member, other than `other`, that is serving a client. */
  serving(other?: Machine): Machine {
    return this.machines.find((one) => one !== other && this.hosts.get(one)?.sessionCount) ?? assert.fail('none serves')
  }

  crash(machine: Machine): void {
    this.world.crash(machine)
  }

  /** Kills a member, and takes away its store and holder files, like a new container without a volume. */
  replace(machine: Machine): void {
    this.crash(machine)
    machine.disk.wipe()
    machine.holderFiles = new VirtualHolderFiles(this.world.scheduler, machine.name)
  }

  /** Resets a client's connections to all members, dropping the messages in flight. */
  cut({ process }: { readonly process: VirtualProcess }): void {
    for (const machine of this.machines) this.world.network.reset(process, machine.process)
  }

  kill({ process }: { readonly process: VirtualProcess }): void {
    process.kill()
    this.world.network.abandon(process)
  }

  until<T>(promise: Promise<T>, limitMs = 120_000): Promise<T> {
    return this.world.until(promise, 'what was waited for', limitMs)
  }

  get now(): number {
    return this.world.now
  }

  advance(ms: number): Promise<void> {
    return this.world.scheduler.advance(ms)
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.world.scheduler.schedule(ms, resolve))
  }

  /** Partitions `one` from `others` in both directions until the network heals. Connections stay open. */
  separate(one: Named, others: readonly Named[] = this.machines): void {
    for (const { name } of others) {
      if (name === one.name) continue
      this.world.network.block(name, one.name)
      this.world.network.block(one.name, name)
    }
  }

  /** Partitions the client from all members. */
  isolate({ process }: { readonly process: VirtualProcess }): void {
    this.separate(process)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { process } of this.processes) process.kill()
    await this.world.end()
  }

  async #listen(machine: Machine, host: RemoteHost, name: string, grant: Grant): Promise<void> {
    const transport = this.world.network.transport(machine.process, `${machine.address}/clients${name}`)
    await transport.listen(
      (connection) => host.serve(frameChannel(connection), () => this.authenticate({ ...grant })),
      limits,
    )
  }
}
