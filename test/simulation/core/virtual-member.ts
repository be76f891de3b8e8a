/**
 * A member on virtual hardware: successive processes at one address, with a drifting clock, a disk that can be lost,
 * and the world's network. Inputs queue in an inbox; each turn feeds them to the core one by one and ends with `flush`.
 */
import type { Input } from '../../../lib/core/input.ts'
import type { Output, Status } from '../../../lib/core/output.ts'
import { Peer, type PeerOptions, type PeerStart } from '../../../lib/core/peer.ts'
import type { ApplyListener } from '../../../lib/core/state/tree-machine.ts'
import type { TreeRequest } from '../../../lib/core/tree/operation.ts'
import { type MemberId, type MemberRecord, memberIdFrom } from '../../../lib/core/zab/configuration.ts'
import type { MembershipOutcome, MembershipRequest } from '../../../lib/core/zab/membership/membership-request.ts'
import type { Message } from '../../../lib/core/zab/message.ts'
import type { PersistChange } from '../../../lib/core/zab/output.ts'
import { Disk, type DiskJob, jobOf } from './disk.ts'
import { Driver } from './driver.ts'
import { Violation } from './invariants/invariant.ts'
import type { VirtualWorld } from './virtual-world.ts'

export interface VirtualSpec {
  readonly name: string
  /** The name that the member reports, if it differs from `name`. */
  readonly alias?: string | undefined
  readonly address: string
  /** Whether the member's disk and id survive a crash. */
  readonly isDurable: boolean
  readonly preferredRole?: 'auto' | 'voter' | 'observer' | undefined
}

/** The state that a doubtful member carries over when it rebuilds from disk. */
export type Doubt = Pick<PeerStart, 'doubtedAt' | 'previousLog'>

type Answered = (outcome: MembershipOutcome) => void

/** The timeout of a membership request, as in the library. */
const askedForMs = 10_000
/** If a timer is later than this, pending input is processed first. */
const latenessMs = 20

export abstract class VirtualMember<Spec extends VirtualSpec = VirtualSpec> extends Driver {
  readonly spec: Spec
  readonly disk: Disk = new Disk()
  id: MemberId
  /** The number of processes started so far. */
  incarnation = 0
  isPaused = false
  /** The time of the member's last crash, start, stall or partition. */
  disturbedAt = 0
  /** No write becomes durable before this time. */
  diskStalledUntil = 0
  /**
   * The start time of the process in world time. The next fields hold the same time on its own clock, and that clock's
   * rate.
   */
  #bootedAt = 0
  #bootLocal = 0
  #rate = 1
  #inbox: Input[] = []
  #isTurnDue = false
  #tickGeneration = 0
  #spins = 0
  #lastTurnAt = -1
  /** Unanswered membership requests, which are resent in each term. */
  readonly #asked = new Map<number, { readonly request: MembershipRequest; readonly answered: Answered | undefined }>()
  #lastAsked = 0
  #asksAgain = false
  /** Completes the write in progress ahead of its schedule. */
  #completeWrite: (() => void) | undefined
  readonly #world: VirtualWorld

  constructor(world: VirtualWorld, spec: Spec) {
    super()
    this.#world = world
    this.spec = spec
    this.id = this.#newId()
  }

  get name(): string {
    return this.spec.name
  }

  get record(): MemberRecord {
    return { id: this.id, name: this.spec.alias ?? this.spec.name, address: this.spec.address }
  }

  get status(): Status | undefined {
    return this.peer?.status
  }

  #newId(): MemberId {
    const random = this.#world.random('clock', this.name).between(0x1000, 0xffff).toString(16)
    return memberIdFrom(`${random}-${this.name}.${this.incarnation}`)
  }

  /** Whether the member dials the given address. */
  knows(_address: string): boolean {
    return true
  }

  // Clock

  /** The process's monotonic time in milliseconds. */
  get localNow(): number {
    return this.#bootLocal + (this.#world.now - this.#bootedAt) * this.#rate
  }

  /** How long this process has been running, by its own clock. */
  protected get uptimeMs(): number {
    return this.localNow - this.#bootLocal
  }

  /** The world time at which this process's clock shows `local`. */
  worldTimeOf(local: number): number {
    return this.#bootedAt + (local - this.#bootLocal) / this.#rate
  }

  protected override feed(peer: Peer, input: Input): readonly Output[] {
    return peer.step(input, { wallMs: this.#world.wallOf(this), now: this.localNow })
  }

  // Process lifecycle

  /** Starts a process from its disk. A volatile member gets a new id. */
  protected boot(options: () => PeerOptions, audience?: ApplyListener, doubt?: Doubt): void {
    const clock = this.#world.random('clock', this.name)
    this.incarnation += 1
    if (!this.spec.isDurable) this.#forget()
    this.#bootedAt = this.#world.now
    this.#bootLocal = clock.real(1, 1000)
    this.#rate = 1 + this.#world.drawDrift(clock)
    this.isPaused = false
    this.#asked.clear()
    this.#asksAgain = false
    this.#inbox = []
    this.#isTurnDue = false
    const { clock: proof } = this.disk.image
    const aheadMs = (proof?.aheadMs ?? 0) + this.#world.now - this.localNow
    const start = { ...this.disk.image.startOf(this.record), clock: proof && { ...proof, aheadMs } }
    this.peer = new Peer({ ...start, ...doubt }, options(), audience)
    this.disturbedAt = this.#world.now
  }

  /** Kills the process. A random prefix of its pending writes becomes durable. */
  crash(): void {
    if (!this.isUp) return
    this.disturbedAt = this.#world.now
    this.#world.trace(this, 'crashes')
    this.peer = undefined
    this.#completeWrite = undefined
    this.disk.crash(this.#world.random('disk', this.name).between(0, this.disk.backlog))
    if (!this.spec.isDurable) this.disk.wipe()
    this.#world.network.crash(this)
  }

  /** Wipes the disk of a stopped member, so that its next process gets a new id. */
  wipe(): void {
    this.#world.trace(this, 'loses its disk')
    this.#forget()
  }

  #forget(): void {
    this.disk.wipe()
    this.id = this.#newId()
  }

  /** Runs an action after a delay, unless this process has died by then. */
  later(delay: number, action: () => void): void {
    const { peer } = this
    this.#world.after(delay, () => {
      if (peer !== undefined && this.peer === peer) action()
    })
  }

  // Turns and ticks

  receive(input: Input): void {
    if (!this.isUp) return
    this.#inbox.push(input)
    this.wake()
  }

  /** Returns the writes of the hosted sessions. Called at the end of a turn. */
  protected takeRequests(): readonly TreeRequest[] {
    return []
  }

  /** Schedules a turn. */
  wake(): void {
    if (this.#isTurnDue || this.isPaused || !this.isUp) return
    this.#isTurnDue = true
    this.later(this.#world.turnDelay(this), () => {
      this.#isTurnDue = false
      if (!this.isPaused) this.#turn()
    })
  }

  /** Resumes after a stall, with a backlog of input and overdue timers. */
  protected catchUp(): void {
    if (this.#inbox.length > 0) this.wake()
    this.#scheduleTick()
  }

  #turn(): void {
    this.#noteSpin()
    const inputs = this.#inbox
    this.#inbox = []
    for (const input of inputs) {
      this.step(input)
      if (!this.isUp) return
    }
    const requests = this.takeRequests()
    if (requests.length > 0) this.step({ type: 'request', requests })
    this.step({ type: 'flush' })
    if (this.isUp) this.#scheduleTick()
    if (this.peer?.wantsTurn === true) this.wake()
  }

  #noteSpin(): void {
    this.#spins = this.#world.now - this.#lastTurnAt < 0.001 ? this.#spins + 1 : 0
    this.#lastTurnAt = this.#world.now
    // Applying a long log entry by entry takes many consecutive turns, but not this many.
    if (this.#spins > 5000) throw new Violation('Liveness', `${this.name} spins`)
  }

  #scheduleTick(): void {
    const deadline = this.peer?.deadline ?? Number.POSITIVE_INFINITY
    this.#tickGeneration += 1
    if (deadline === Number.POSITIVE_INFINITY) return
    const generation = this.#tickGeneration
    const due = Math.max(0, this.worldTimeOf(deadline) - this.#world.now)
    this.later(due + this.#world.lateness(this) + 0.01, () => {
      if (generation !== this.#tickGeneration || this.isPaused) return
      const lateMs = this.localNow - deadline
      this.receive({ type: 'tick', lateMs: lateMs > latenessMs ? lateMs : 0 })
    })
  }

  // Membership requests

  get isAsking(): boolean {
    return this.#asked.size > 0
  }

  /** Sends a membership request. It is abandoned after a timeout, because conflicting requests may never succeed. */
  ask(request: MembershipRequest, answered?: Answered): void {
    this.#lastAsked += 1
    const id = this.#lastAsked
    this.#asked.set(id, { request, answered })
    this.receive({ type: 'membership', id, request })
    this.later(askedForMs, () => this.#asked.delete(id))
  }

  /** Resends unanswered requests at the very start of a new term. */
  protected override onStepped(_peer: Peer): void {
    if (!this.#asksAgain) return
    this.#asksAgain = false
    for (const [id, { request }] of this.#asked) this.step({ type: 'membership', id, request })
  }

  // Input and output

  protected override onInput(input: Input): void {
    this.#world.traceInput(this, input)
  }

  protected override onOutput(output: Output): void {
    this.#world.traceOutput(this, output)
    if (output.type === 'status') this.#asksAgain ||= output.status.serving
    if (output.type === 'membershipReply') {
      const asked = this.#asked.get(output.id)
      this.#asked.delete(output.id)
      this.#world.mark(output.outcome.code === undefined ? 'asked.done' : 'asked.refused')
      asked?.answered?.(output.outcome)
    }
    if (output.type === 'forgotten' || (output.type === 'refused' && output.code === 'COORD_CLUSTER_DIFFERS'))
      this.onStoreOutdated(output.reason)
  }

  protected onStoreOutdated(reason: string): void {
    throw new Violation('Marks', `${this.name} is told that it has forgotten: ${reason}`)
  }

  protected override persist(token: number, change: PersistChange): void {
    const { clock: proof } = change
    const aheadMs = (proof?.aheadMs ?? 0) + this.localNow - this.#world.now
    this.write(jobOf(token, { ...change, clock: proof && { ...proof, aheadMs } }))
  }

  protected write(job: DiskJob): void {
    this.disk.write(
      job,
      (action) => {
        const complete = (): void => {
          if (this.#completeWrite !== complete) return
          this.#completeWrite = undefined
          action()
        }
        this.#completeWrite = complete
        this.later(this.#world.diskDelay(this), complete)
      },
      ({ token }) => {
        if (token !== undefined) this.receive({ type: 'persisted', token })
        this.onDurable()
      },
    )
  }

  /** Ends a stall of the disk, also for the write in progress. */
  endDiskStall(): void {
    if (this.diskStalledUntil > this.#world.now && this.#completeWrite !== undefined) this.later(1, this.#completeWrite)
    this.diskStalledUntil = 0
  }

  /** Runs after each durable change. */
  protected onDurable(): void {}

  protected override send(to: MemberId, message: Message): void {
    this.#world.network.send(this, to, message)
  }

  protected override closeLink(to: MemberId): void {
    const other = this.#world.members.find(({ id }) => id === to)
    if (other !== undefined) this.#world.network.reset(this, other)
  }

  protected override probe(id: MemberId, address: string): void {
    this.later(this.#world.random('network', this.name).real(1, 50), () =>
      this.receive({ type: 'probed', id, reached: this.#world.isReached(this, id, address) }),
    )
  }
}
