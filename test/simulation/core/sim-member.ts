/**
 * A member of the core simulation. It hosts sessions, can be made to diverge, and exposes its complete log to the
 * invariants.
 */

import { formatZxid, type Zxid, zxidZero } from '../../../lib/base/zxid.ts'
import type { Input } from '../../../lib/core/input.ts'
import type { Output } from '../../../lib/core/output.ts'
import type { Peer } from '../../../lib/core/peer.ts'
import type { Applied, TreeRequest } from '../../../lib/core/tree/operation.ts'
import type { Batch } from '../../../lib/core/zab/batch.ts'
import type { MemberId } from '../../../lib/core/zab/configuration.ts'
import type { Message } from '../../../lib/core/zab/message.ts'
import type { CoreWorld } from './core-world.ts'
import { type DiskJob, readOut, type StoredSnapshot } from './disk.ts'
import { lastDeliveredOf, recordChange, recordProgress, recordStart } from './recorded-log.ts'
import { type Doubt, VirtualMember, type VirtualSpec } from './virtual-member.ts'
import { SimHost } from './workload.ts'

export interface MemberSpec extends VirtualSpec {
  /** The static founder list. Empty for a member that only joins. */
  readonly founders: readonly string[]
  /** The highest feature level that the member supports. */
  readonly features?: number | undefined
  /** The highest feature level supported by all processes that share the member. Omitted if it is not shared. */
  readonly sharedFeatureLevel?: number | undefined
}

/** A diverging member creates this path instead of evaluating its write. */
const divergedPath = '/diverged'
const otherOperation = { type: 'create', path: divergedPath, data: undefined, mode: 'persistent' } as const

export class SimMember extends VirtualMember<MemberSpec> {
  readonly #world: CoreWorld
  host: SimHost
  log: Batch[] = []
  delivered = 0
  committed = 0
  pauses = 0
  #pausedAt = 0
  #pausedMs = 0
  /** The number of steps after which the member crashes mid-turn. */
  crashAfterSteps: number | undefined
  readonly refusals: string[] = []
  /** `pending`: the next write will diverge. `done`: a write has diverged. */
  #divergence: 'none' | 'pending' | 'done' = 'none'
  /** Whether an operator removed the member, so that it cannot rejoin under this id. */
  isRemoved = false
  /** Whether a newer ensemble has superseded the member's ensemble. */
  isSuperseded = false
  #wasSound = true
  /** Whether the replica is sound again while the disk may still have the corrupt checkpoint. */
  #owesCheckpoint = false
  /** Whether the member has rebuilt its state from disk since it came into doubt. */
  #hasReadBack = false

  constructor(world: CoreWorld, spec: MemberSpec) {
    super(world, spec)
    this.#world = world
    this.host = new SimHost(world, this)
  }

  get lastDelivered(): Zxid {
    return lastDeliveredOf(this)
  }

  /** The process's uptime on its own clock, excluding stalls. */
  get runningMs(): number {
    return this.uptimeMs - this.#pausedMs
  }

  /** Whether the member's state may have diverged or is about to. */
  get mayDiverge(): boolean {
    return this.#divergence !== 'none'
  }

  get isDiverged(): boolean {
    return this.#divergence === 'done' && this.peer?.state.tree.find(divergedPath) !== undefined
  }

  /** Whether the member's disk is free of diverged state. */
  get isDiskSound(): boolean {
    const isSound = (snapshot: StoredSnapshot | undefined): boolean =>
      snapshot?.records.every((record) => record.kind !== 'node' || record.path !== divergedPath) !== false
    return this.#divergence === 'none' || isSound(this.disk.image.snapshot)
  }

  /** Cancels a divergence that is still pending. */
  stayAlike(): void {
    if (this.#divergence === 'pending') this.#divergence = 'none'
  }

  /** Simulates silent corruption: the next write is evaluated as another operation. */
  diverge(): void {
    const { peer } = this
    if (peer === undefined) return
    const { state } = peer
    const apply = state.apply.bind(state)
    this.#divergence = 'pending'
    state.apply = (stamp, request): Applied => {
      const isIt =
        this.#divergence === 'pending' && request.type === 'write' && request.operation.type !== 'closeSession'
      if (!isIt) return apply(stamp, request)
      const { result, ...applied } = apply(stamp, { ...request, operation: otherOperation })
      if (result.type === 'create' && result.path === divergedPath) {
        this.#divergence = 'done'
        this.#world.trace(this, `evaluates ${formatZxid(stamp.zxid)} otherwise`)
      }
      return { ...applied, request, result }
    }
  }

  /** Starts the member. Pass `doubt` when a doubtful member is only rebuilding its state from disk. */
  start(doubt?: Doubt): void {
    if (this.isUp || ((this.isRemoved || this.isSuperseded) && this.spec.isDurable)) return
    this.boot(() => this.#world.zabOptions(this.spec), undefined, doubt)
    this.#wasSound = this.status?.health === 'sound'
    this.#hasReadBack = !this.#wasSound
    this.#owesCheckpoint = false
    this.isRemoved = false
    this.isSuperseded = false
    if (this.#divergence === 'pending') this.#divergence = 'none'
    this.#pausedMs = 0
    this.crashAfterSteps = undefined
    this.host = new SimHost(this.#world, this)
    if (this.#world.isChecked) recordStart(this.#world, this, this.disk.image)
    this.#world.trace(this, 'starts')
    this.receive({ type: 'tick', lateMs: 0 })
    this.host.start()
    this.#world.network.dialAll()
  }

  override wipe(): void {
    super.wipe()
    this.isRemoved = false
    this.isSuperseded = false
    this.#world.check('onCrash', this)
  }

  override crash(): void {
    if (!this.isUp) return
    super.crash()
    this.#world.check('onCrash', this)
  }

  /** Fails the store's next commit. The member stops, and any part of the commit may be durable. */
  failNextCommit(): void {
    this.disk.failNext = () => this.crash()
  }

  pause(): void {
    if (!this.isPaused) this.#pausedAt = this.localNow
    this.isPaused = true
    this.disturbedAt = this.#world.now
    this.#world.trace(this, 'pauses')
  }

  resume(): void {
    if (!this.isPaused) return
    this.isPaused = false
    this.disturbedAt = this.#world.now
    this.#pausedMs += this.localNow - this.#pausedAt
    this.#world.trace(this, 'resumes')
    if (!this.isUp) return
    this.pauses += 1
    this.host.resume()
    this.catchUp()
  }

  /** Schedules a rebuild from disk, as runtime/member.ts does: once per doubt, and without clearing the doubt. */
  #readBackLater(): void {
    this.later(this.#world.options.timing.syncLimitMs, () => {
      if (this.#hasReadBack || this.status?.health !== 'doubtful') return
      this.#world.mark('divergence.readBack')
      if (this.peer === undefined) return
      const { log: previousLog } = this.peer.zab
      const doubt = { doubtedAt: this.peer.zab.machine.lastZxid, previousLog }
      this.crash()
      this.start(doubt)
    })
  }

  protected override takeRequests(): readonly TreeRequest[] {
    return this.host.takeRequests()
  }

  protected override onInput(input: Input): void {
    super.onInput(input)
    this.#world.check('onInput', this, input)
  }

  protected override onStepped(peer: Peer): void {
    super.onStepped(peer)
    if (this.isRemoved) this.crash()
    if (this.isSuperseded) this.#beginAnotherLife()
    if (!this.isUp) return
    if (this.#world.options.dropsState) this.#makeRoom(peer)
    if (this.#owesCheckpoint && this.checkpoint()) this.#owesCheckpoint = false
    if (this.#world.isChecked) recordProgress(this.#world, this, peer)
    this.#world.check('onStep', this)
    if (this.crashAfterSteps !== undefined) {
      this.crashAfterSteps -= 1
      if (this.crashAfterSteps <= 0) this.crash()
    }
  }

  /** Drops the state during a snapshot, as runtime/memory/member-memory.ts does. The tree may not fit until later. */
  #makeRoom(peer: Peer): void {
    const { zab, state } = peer
    if (zab.reception === undefined || state.lastZxid === zxidZero || !state.isWhole) return
    if (this.#world.random('disk', `${this.name} memory`).chance(0.2)) peer.dropState(this.spec.isDurable)
  }

  /** Restarts a volatile member without its state. A durable member waits for an operator. */
  #beginAnotherLife(): void {
    this.crash()
    if (!this.spec.isDurable) this.#world.after(1, () => this.start())
  }

  protected override onOutput(output: Output): void {
    super.onOutput(output)
    this.#world.check('onOutput', this, output)
    switch (output.type) {
      case 'persist':
        this.#world.check('onPersist', this, output.change)
        this.#world.frozen(output.change.append)
        if (this.#world.isChecked) recordChange(this.#world, this, output.change)
        return
      case 'readReady':
        this.host.onReadReady(output.id, output.zxid)
        return
      case 'heartbeatConfirmed':
        this.host.onHeartbeatConfirmed(output.id, output.ended)
        return
      case 'status':
        this.host.onStatus(output.status)
        if (!this.#wasSound && output.status.health === 'sound') this.#owesCheckpoint = true
        this.#wasSound = output.status.health === 'sound'
        if (output.status.health === 'sound') this.#hasReadBack = false
        if (output.status.health === 'doubtful' && this.spec.isDurable) this.#readBackLater()
        return
      case 'superseded':
        this.isSuperseded = true
        return
      case 'stateNeeded':
        this.crash()
        this.#world.after(1, () => this.start())
        return
      case 'refused':
        this.refusals.push(output.code)
        if (output.code === 'COORD_REMOVED') this.isRemoved = true
        return
      case 'installed':
        this.host.onInstalled()
        return
      case 'applied':
        this.#world.check('onApplied', this, output.applied)
        if (this.#world.isChecked) this.host.onApplied(output.applied)
        return
      default:
        return
    }
  }

  protected override onStoreOutdated(reason: string): void {
    if (this.#world.isChecked) super.onStoreOutdated(reason)
    this.crash()
  }

  protected override send(to: MemberId, message: Message): void {
    this.#world.check('onSend', this, message)
    super.send(to, this.#world.frozen(message))
  }

  protected override write(job: DiskJob): void {
    this.#world.frozen(job.change.install ?? job.change.checkpoint)
    super.write(job)
  }

  protected override onDurable(): void {
    this.#world.noteDurable(this)
  }

  /** Checkpoints the applied state. Returns false if that is not possible now. */
  checkpoint(): boolean {
    const { peer } = this
    if (peer === undefined || !this.spec.isDurable || peer.state.lastZxid === zxidZero) return false
    const zxid = peer.state.lastZxid
    this.#world.trace(this, `checkpoints ${formatZxid(zxid)}`)
    if (peer.state.isFrozen || !peer.state.isWhole || peer.status.health !== 'sound') return false
    const { zab, state } = peer
    const head = { zxid, configurations: zab.configurations.at(zxid), marks: zab.memberWatermarks() }
    this.write({ token: undefined, change: { checkpoint: readOut({ ...head, state: state.freeze() }) } })
    return true
  }
}
