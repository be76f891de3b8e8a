/**
 * A leader that is a quorum on its own renews a session with ephemeral nodes only after completing a write issued after
 * the heartbeat. Any process that takes over the disk therefore starts the session's timeout later.
 */
import type { Input } from '../../../../lib/core/input.ts'
import type { Output } from '../../../../lib/core/output.ts'
import type { SessionId } from '../../../../lib/core/tree/session-id.ts'
import type { MemberId } from '../../../../lib/core/zab/configuration.ts'
import type { CoreWorld } from '../core-world.ts'
import type { SimMember } from '../sim-member.ts'
import { type Invariant, Violation } from './invariant.ts'
import { isTrueQuorum } from './quorum.ts'

interface Heartbeat {
  readonly sessions: readonly SessionId[]
  /** The number of writes issued before the heartbeat arrived. */
  readonly writes: number
}

/** The writes of one process, which become durable in order. */
class Writes {
  left = 0
  durable = 0
  readonly heartbeats = new Map<string, Heartbeat>()
}

export class VerifiedDisk implements Invariant {
  readonly #writes = new WeakMap<object, Writes>()

  #of({ peer }: SimMember): Writes {
    const process = peer as object
    const writes = this.#writes.get(process) ?? new Writes()
    this.#writes.set(process, writes)
    return writes
  }

  onInput(_world: CoreWorld, member: SimMember, input: Input): void {
    const writes = this.#of(member)
    if (input.type === 'persisted') writes.durable += 1
    const heartbeat = input.type === 'message' && input.message.type === 'heartbeat' ? input.message : input
    if (heartbeat.type !== 'heartbeat') return
    const from = input.type === 'message' ? input.from : member.id
    writes.heartbeats.set(`${from} ${heartbeat.id}`, { sessions: heartbeat.sessions, writes: writes.left })
  }

  onOutput(_world: CoreWorld, member: SimMember, output: Output): void {
    if (output.type === 'persist') this.#of(member).left += 1
    else if (output.type === 'heartbeatConfirmed') this.#check(member, member.id, output.id, output.ended)
    else if (output.type === 'send' && output.message.type === 'heartbeatReply')
      this.#check(member, output.to, output.message.id, output.message.ended)
  }

  #check(member: SimMember, to: MemberId, id: number, ended: readonly SessionId[]): void {
    const { zab, state } = member.peer ?? {}
    const writes = this.#of(member)
    const heartbeat = writes.heartbeats.get(`${to} ${id}`)
    if (zab?.role.name !== 'leading' || heartbeat === undefined || writes.durable > heartbeat.writes) return
    if (!isTrueQuorum(zab.configurations.active, (one) => one === member.id)) return
    const held = heartbeat.sessions.find((session) => !ended.includes(session) && holds(state, session))
    if (held !== undefined) throw new Violation('VerifiedDisk', `${member.name} confirms a session without its disk`)
  }
}

function holds(state: NonNullable<SimMember['peer']>['state'] | undefined, session: SessionId): boolean {
  return (state?.tree.ephemeralCount(session) ?? 0) > 0
}
