/** A test client that sends raw protocol messages over an in-memory connection, so it can violate any rule. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/coord/coord.ts'
import { featureLevel } from '../../../lib/core/features.ts'
import type { CallResult } from '../../../lib/ports/session-link.ts'
import type { Connection, ConnectionHandlers } from '../../../lib/ports/transport.ts'
import { Reassembly } from '../../../lib/remote/protocol/fragments.ts'
import { frameChannel } from '../../../lib/remote/protocol/frame-channel.ts'
import type { ItemFrame, MemberMessage } from '../../../lib/remote/protocol/protocol.ts'
import { valueFromBytes, valueToBytes } from '../../../lib/remote/protocol/value-bytes.ts'
import { fullGrant, type Grant } from '../../../lib/remote/server/grant.ts'
import { RemoteHost } from '../../../lib/remote/server/remote-host.ts'

const link = 'ab'.repeat(16)

export class HandClient {
  readonly messages: MemberMessage[] = []
  /** The reason why the member closed the connection, or `undefined` while it is open. */
  ended: string | undefined
  #handlers!: ConnectionHandlers
  #lastId = 0

  constructor(
    coord: Pick<Coord<never>, 'hosting'>,
    grant: Grant = fullGrant,
    host: Pick<RemoteHost, 'serve'> = new RemoteHost(coord.hosting),
  ) {
    const { clock } = coord.hosting
    const connection: Connection = {
      remoteAddress: 'memory',
      bufferedBytes: 0,
      open: (handlers) => {
        this.#handlers = handlers
      },
      send: (frame) => void this.messages.push(valueFromBytes(frame) as MemberMessage),
      close: (reason = 'closed') => {
        if (this.ended !== undefined) return
        this.ended = reason
        clock.defer(() => this.#handlers.closed(reason))
      },
    }
    host.serve(frameChannel(connection), () => grant)
  }

  /** Delivers arbitrary bytes to the member as one frame. */
  sendBytes(frame: Uint8Array): void {
    if (this.ended === undefined) this.#handlers.frame(frame)
  }

  send(message: unknown): void {
    this.sendBytes(valueToBytes(message))
  }

  greet(opening: object = {}, hello: object = {}): void {
    const known = { timeoutMs: 10_000, requestTimeoutMs: 10_000, answeredThrough: 0, ...opening }
    const names = { kind: 'hello', version: 1, level: featureLevel, link, nextLink: link }
    this.send({ ...names, opening: known, received: 0, sentAt: 1, ...hello })
  }

  /** Sends a call with the next sequence number, and returns that number. */
  call(call: object): number {
    this.#lastId += 1
    const received = this.#items.length
    this.send({ kind: 'calls', calls: [{ ...call, id: this.#lastId }], received, sentAt: 1 })
    return this.#lastId
  }

  /** Acknowledges the received items, so that the member sends more. */
  acknowledge(): void {
    this.send({ kind: 'calls', calls: [], received: this.#items.length, sentAt: 1 })
  }

  /** Simulates a broken connection. */
  leave(): void {
    if (this.ended !== undefined) return
    this.ended = 'the client has left'
    this.#handlers.closed(this.ended)
  }

  resultOf(id: number): CallResult | undefined {
    const reassembly = new Reassembly()
    const items = this.#items.flatMap((item) => (item.kind === 'fragment' ? (reassembly.add(item) ?? []) : item))
    const reply = items.find((item) => item.kind === 'reply' && item.id === id)
    return reply?.kind === 'reply' ? reply.result : undefined
  }

  /** Advances time until the call is answered, and returns the result's type or error code. */
  async outcomeOf(id: number, time: { advance(ms: number): Promise<void> }): Promise<string> {
    for (;;) {
      const result = this.resultOf(id)
      if (result !== undefined) return result.type === 'error' ? result.code : result.type
      assert.equal(this.ended, undefined)
      if (this.#isAmidReply) this.acknowledge()
      await time.advance(1)
    }
  }

  /** Whether only some fragments of a reply have arrived. */
  get #isAmidReply(): boolean {
    const last = this.#items.at(-1)
    return last?.kind === 'fragment' && !last.isLast
  }

  get #items(): ItemFrame['items'] {
    return this.messages.flatMap((message) => (message.kind === 'items' ? message.items : []))
  }
}
