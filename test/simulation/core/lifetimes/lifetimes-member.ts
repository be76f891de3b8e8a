/**
 * A simulated member that can restart with a different founder list or use discovery. It hosts no sessions and takes no
 * checkpoints, because only membership is under test.
 */
import type { Output } from '../../../../lib/core/output.ts'
import type { Peer } from '../../../../lib/core/peer.ts'
import { contactsOf } from '../../../../lib/core/zab/membership/contacts.ts'
import { isEstablished } from '../../../../lib/core/zab/roles.ts'
import type { BootstrapSnapshot } from '../../../../lib/core/zab/state-machine.ts'
import { VirtualMember, type VirtualSpec } from '../virtual-member.ts'
import type { LifetimesWorld } from './world.ts'

/** The options with which a process is started. */
export interface StartSpec {
  /** The static founder list. Empty if the process uses discovery. */
  readonly founders: readonly string[]
  /** The addresses to dial in addition to the configuration's: the static list or the discovery results. */
  readonly contacts: readonly string[]
  /** The snapshot to bootstrap from, if any. */
  readonly restoration?: BootstrapSnapshot | undefined
}

export class LifetimesMember extends VirtualMember {
  readonly #world: LifetimesWorld
  /** The options with which the latest process was started. */
  started: StartSpec = { founders: [], contacts: [] }
  /** The error code with which the latest process exited, if any. */
  refusal: string | undefined

  constructor(world: LifetimesWorld, spec: VirtualSpec) {
    super(world, spec)
    this.#world = world
  }

  get cluster(): string {
    return this.peer?.zab.membershipState.cluster ?? ''
  }

  get isLeading(): boolean {
    return this.peer !== undefined && isEstablished(this.peer.zab.role)
  }

  override knows(address: string): boolean {
    return (
      this.started.contacts.includes(address) || (this.peer !== undefined && contactsOf(this.peer.zab).has(address))
    )
  }

  start(how: StartSpec): void {
    if (this.isUp) return
    this.started = how
    this.refusal = undefined
    const { founders, restoration } = how
    const { preferredRole } = this.spec
    this.boot(() => ({ ...this.#world.options, founders: [...founders].sort(), preferredRole, restoration }))
    this.#world.trace(this, `starts as ${this.id}, founders [${founders.join()}]`)
    this.receive({ type: 'tick', lateMs: 0 })
  }

  /** Opens a session on this member, as a minimal write. */
  openSession(): void {
    if (this.status?.serving !== true) return
    this.receive({ type: 'request', requests: [this.#world.nextSession(this)] })
  }

  protected override onOutput(output: Output): void {
    super.onOutput(output)
    if (output.type === 'applied') this.#world.onApplied(this, output.applied)
    if (output.type === 'refused') this.#end(output.code)
    // A volatile member restarts empty, while a durable member waits for an operator.
    if (output.type === 'superseded') this.#end(this.spec.isDurable ? 'COORD_MAJORITY_LOST' : undefined)
  }

  protected override onStepped(peer: Peer): void {
    super.onStepped(peer)
    if (this.peer === peer) this.#world.onStepped(this, peer)
  }

  #end(refusal: string | undefined): void {
    this.crash()
    this.refusal = refusal
    this.#world.mark(refusal ?? 'superseded')
    if (refusal === undefined) this.#world.after(1, () => this.start(this.started))
  }
}
