/**
 * A member replies to a request only on the link on which it arrived. On a later link, the reply could reach a
 * restarted process that reuses the same ids, and that process would rely on a session renewal or read index that was
 * never confirmed to it.
 */
import type { Input } from '../../../../lib/core/input.ts'
import type { Output } from '../../../../lib/core/output.ts'
import type { Peer } from '../../../../lib/core/peer.ts'
import type { MessageType } from '../../../../lib/core/zab/message.ts'
import type { CoreWorld } from '../core-world.ts'
import type { SimMember } from '../sim-member.ts'
import { type Invariant, Violation } from './invariant.ts'

const questions: ReadonlyMap<MessageType, MessageType> = new Map([
  ['heartbeatReply', 'heartbeat'],
  ['readIndexReply', 'readIndex'],
  ['membershipReply', 'membership'],
])

export class RepliesOnSameLink implements Invariant {
  /** The requests that each process has received on its open links. */
  readonly #asked = new WeakMap<Peer, Map<string, Set<string>>>()

  onInput(_world: CoreWorld, { peer }: SimMember, input: Input): void {
    if (peer === undefined) return
    if (input.type === 'linkUp') this.#linksOf(peer).set(input.peer.id, new Set())
    if (input.type !== 'message' || !('id' in input.message) || typeof input.message.id !== 'number') return
    this.#linksOf(peer).get(input.from)?.add(`${input.message.type} ${input.message.id}`)
  }

  onOutput(_world: CoreWorld, { name, peer }: SimMember, output: Output): void {
    if (output.type !== 'send' || peer === undefined) return
    const { message, to } = output
    const question = questions.get(message.type)
    if (question === undefined || !('id' in message) || typeof message.id !== 'number') return
    if (this.#linksOf(peer).get(to)?.has(`${question} ${message.id}`) === true) return
    throw new Violation(
      'RepliesOnSameLink',
      `${name} answers ${question} ${message.id} of ${to}, which has not asked that over this link`,
    )
  }

  #linksOf(peer: Peer): Map<string, Set<string>> {
    let links = this.#asked.get(peer)
    if (links === undefined) {
      links = new Map()
      this.#asked.set(peer, links)
    }
    return links
  }
}
