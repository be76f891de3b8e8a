/**
 * The core simulation: an ensemble with hosted sessions on virtual hardware. Invariants are checked after every step,
 * and a single seed determines the whole run.
 */
import type { MemberId } from '../../../lib/core/zab/configuration.ts'
import type { LogTail } from '../../../lib/core/zab/log.ts'
import type { Slice, Timing, ZabOptions } from '../../../lib/core/zab/options.ts'
import { isEstablished } from '../../../lib/core/zab/roles.ts'
import { History } from './history.ts'
import { Clients } from './invariants/clients.ts'
import { allInvariants } from './invariants/index.ts'
import { hooks, type Invariant } from './invariants/invariant.ts'
import { Owners } from './invariants/owners.ts'
import { type MemberSpec, SimMember } from './sim-member.ts'
import { type Hardware, VirtualWorld } from './virtual-world.ts'
import type { SimSession } from './workload.ts'

/** The options of a simulation. They must be JSON-serializable, because schedules are saved to files. */
export interface WorldOptions extends Hardware {
  readonly members: readonly MemberSpec[]
  readonly timing: Timing
  readonly tail: LogTail
  readonly batchBytesMax: number
  readonly chunkBytesMax: number
  /** The per-turn work limits. Defaults to `defaultSlice`. */
  readonly slice?: Slice | undefined
  /** The members that use `slice`. Defaults to all members. */
  readonly sliced?: readonly string[] | undefined
  /** The zxid counter at which leaders start a new epoch. */
  readonly counterLast?: number | undefined
  /** Whether to freeze all objects passed between members, so that mutating a shared object throws. */
  readonly isFrozen: boolean
  /** The target number of voters. */
  readonly seats: number
  readonly sessionsPerMember: number
  readonly sessionTimeoutsMs: readonly number[]
  /** The mean time between client actions on each host. */
  readonly actionMs: number
  /** The number of durable changes between checkpoints. 0 disables checkpoints. */
  readonly checkpointEvery: number
  /** Whether members lack the memory for two states, so that they drop their own while they receive a snapshot. */
  readonly dropsState?: boolean | undefined
}

/** Options for observing a run. They do not affect its outcome. */
export interface Watching {
  /** The class names of invariants to skip, to see which other invariants detect a bug. */
  readonly without?: readonly string[] | undefined
  readonly onTrace?: ((line: string) => void) | undefined
}

export const defaultOptions: Omit<WorldOptions, 'seed' | 'members'> = {
  timing: {
    pingIntervalMs: 250,
    syncLimitMs: 2000,
    electionSettleMs: 200,
    seatStableMs: 500,
    seatFailedMs: 3000,
    forgetMs: 8000,
  },
  tail: { entries: 1000, bytes: 1 << 20 },
  batchBytesMax: 1 << 16,
  chunkBytesMax: 1 << 14,
  latencyMs: 2,
  spikeChance: 0,
  diskMs: 1,
  drift: 0.001,
  isChoppy: false,
  isFrozen: false,
  seats: 5,
  sessionsPerMember: 2,
  sessionTimeoutsMs: [4000],
  actionMs: 100,
  checkpointEvery: 0,
}

export const defaultSlice: Slice = { changes: 500, bytes: 1 << 16, pauseMs: 2 }

export class CoreWorld extends VirtualWorld {
  readonly options: WorldOptions
  readonly members: SimMember[] = []
  readonly history: History = new History()
  readonly clients: Clients = new Clients()
  readonly owners: Owners = new Owners()
  /** Every session that any client ever opened. */
  readonly sessions: SimSession[] = []
  /** The number of session takeovers so far. */
  attachments = 0
  /** The session that most recently moved to another member. */
  lastMoved: SimSession | undefined
  /** Whether invariants are checked and logs are recorded, which ends when an old copy starts (old-copy.ts). */
  isChecked = true
  isCheckpointing = true
  /** The invariants that implement each hook. */
  readonly #hooks = new Map<keyof Invariant, readonly Invariant[]>()
  #durableChanges = 0

  constructor(options: WorldOptions, watching: Watching = {}) {
    super(options, watching.onTrace)
    this.options = options
    const isChecked = (invariant: Invariant): boolean => !watching.without?.includes(invariant.constructor.name)
    const invariants: readonly Invariant[] = [...allInvariants(), this.clients, this.owners].filter(isChecked)
    for (const hook of hooks) {
      this.#hooks.set(
        hook,
        invariants.filter((invariant) => invariant[hook] !== undefined),
      )
    }
    for (const spec of options.members) this.members.push(new SimMember(this, spec))
  }

  // Members

  member(name: string): SimMember {
    const member = this.members.find((one) => one.name === name)
    if (member === undefined) throw new RangeError(`no member ${name}`)
    return member
  }

  memberById(id: MemberId): SimMember | undefined {
    return this.members.find((member) => member.id === id)
  }

  zabOptions(spec: MemberSpec): ZabOptions {
    const { timing, batchBytesMax, chunkBytesMax, sliced, counterLast, seats, dropsState, members } = this.options
    // With a longer tail, the next leader offers entries to a learner that has dropped its state for a snapshot.
    const { tail } = dropsState && members.indexOf(spec) % 3 === 1 ? defaultOptions : this.options
    const { slice = defaultSlice } = sliced?.includes(spec.name) === false ? {} : this.options
    const mark = (name: string): void => this.mark(name)
    const { founders, preferredRole, features } = spec
    const sharedFeatureLevel = (): number => spec.sharedFeatureLevel ?? Number.POSITIVE_INFINITY
    const own = { founders, preferredRole, features, sharedFeatureLevel }
    return { timing, tail, batchBytesMax, chunkBytesMax, slice, ...own, seats, mark, counterLast }
  }

  nextSessionNumber(): number {
    return this.sessions.length + 1
  }

  startAll(): void {
    for (const member of this.members) member.start()
  }

  /** The established leader with the highest epoch, if any. */
  get leader(): SimMember | undefined {
    let best: SimMember | undefined
    for (const member of this.members) {
      const role = member.peer?.zab.role
      if (role === undefined || !isEstablished(role)) continue
      if (best === undefined || role.epoch > (best.peer?.status.epoch ?? 0)) best = member
    }
    return best
  }

  get running(): readonly SimMember[] {
    return this.members.filter(({ isUp }) => isUp)
  }

  isServing(members: readonly SimMember[] = this.running): boolean {
    const leader = this.leader
    if (leader === undefined) return false
    return members.every(({ peer }) => peer?.status.serving && peer.status.leader?.id === leader.id)
  }

  /** Takes a checkpoint after every `checkpointEvery` durable changes. */
  noteDurable(member: SimMember): void {
    this.#durableChanges += 1
    const { checkpointEvery } = this.options
    if (this.isCheckpointing && checkpointEvery > 0 && this.#durableChanges % checkpointEvery === 0) member.checkpoint()
  }

  // Checks

  check<K extends keyof Invariant>(hook: K, ...args: CheckArguments<K>): void {
    if (!this.isChecked) return
    for (const invariant of this.#hooks.get(hook) ?? []) {
      const handler = invariant[hook] as (world: CoreWorld, ...rest: unknown[]) => void
      handler.call(invariant, this, ...args)
    }
  }

  frozen<T>(value: T): T {
    return this.options.isFrozen ? deepFreeze(value) : value
  }
}

type CheckArguments<K extends keyof Invariant> =
  NonNullable<Invariant[K]> extends (world: CoreWorld, ...rest: infer R) => void ? R : never

function deepFreeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || Object.isFrozen(value)) return value
  Object.freeze(value)
  for (const inner of Object.values(value)) deepFreeze(inner)
  return value
}
