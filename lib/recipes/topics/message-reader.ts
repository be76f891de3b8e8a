/**
 * Converts the events of a topic's watch stream into messages and gap notifications. The reader keeps its position when
 * a new session replaces the stream.
 */
import type { StreamEvent } from '../../ports/session-link.ts'

/** The name of the topic's child node that holds the latest message. */
export const messageName = 'message'
const messageSuffix = `/${messageName}`

/** Returns the topic of a message node. */
export const topicOf = (path: string): string => path.slice(0, -messageSuffix.length) || '/'

export type TopicItem =
  | { readonly type: 'message'; readonly zxid: bigint; readonly path: string; readonly data: Uint8Array | undefined }
  | { readonly type: 'gap'; readonly zxid: bigint }

type Message = Extract<TopicItem, { type: 'message' }>

export class MessageReader {
  /** The items that have not been delivered, in log order. */
  readonly pending: TopicItem[] = []
  /**
   * The zxid up to which every message has been read, inclusive. Undefined until the subscription has a starting
   * position.
   */
  through: bigint | undefined
  /** The absolute path of the topic. */
  readonly #path: string
  readonly #isRecursive: boolean
  /**
   * The zxid of the last message received. Until the first message arrives, it is the zxid at which the subscription
   * started.
   */
  #last: bigint
  /** The existing message nodes, collected while the stream sends its initial listing. Undefined at other times. */
  #listed: Message[] | undefined
  /**
   * A newly created node named `message` that has no data and cannot be classified yet. It is either an empty message,
   * or the parent node of a nested topic whose path contains `message`, such as `/chat/message`. The next event
   * resolves the ambiguity: if it has the same zxid, the node is a parent that was created together with its child.
   */
  #ambiguous: Message | undefined

  constructor(path: string, isRecursive: boolean, from: bigint | undefined) {
    this.#path = path
    this.#isRecursive = isRecursive
    this.through = from
    this.#last = from ?? 0n
  }

  /**
   * Resets the reader's per-stream state before a new watch stream is opened. Returns the zxid from which that stream
   * must resume, or undefined if the subscription has no starting position yet.
   */
  restart(): bigint | undefined {
    this.#listed = this.through === undefined ? [] : undefined
    this.#ambiguous = undefined
    return this.through
  }

  onEvents(events: readonly StreamEvent[], through: bigint): void {
    for (const event of events) {
      if (event.type === 'gap') {
        this.#listed = []
        this.#ambiguous = undefined
      } else if (event.type === 'synced') this.#onSynced(event.zxid)
      else this.#onNodeEvent(event)
    }
    this.onProgress(through)
  }

  onProgress(through: bigint): void {
    if (this.#listed !== undefined || this.through === undefined || through <= this.through) return
    this.through = through
    if (this.#ambiguous === undefined || this.#ambiguous.zxid > through) return
    this.#accept(this.#ambiguous)
    this.#ambiguous = undefined
  }

  #onNodeEvent({ type, path, zxid, data }: Extract<StreamEvent, { path: string }>): void {
    if (this.#ambiguous !== undefined && this.#ambiguous.zxid !== zxid) this.#accept(this.#ambiguous)
    this.#ambiguous = undefined
    if ((type !== 'created' && type !== 'changed') || path === this.#path || !path.endsWith(messageSuffix)) return
    const message = { type: 'message', zxid, path, data } as const
    if (this.#listed !== undefined) this.#listed.push(message)
    else if (type === 'created' && data === undefined) this.#ambiguous = message
    else this.#accept(message)
  }

  #accept(message: Message): void {
    // After a reconnect, a stream may repeat events that were in flight.
    if (message.zxid <= this.#last) return
    this.#last = message.zxid
    this.pending.push(message)
  }

  /**
   * Handles the end of the stream's listing of existing nodes. From now on, the stream reports every change after
   * `zxid`.
   */
  #onSynced(zxid: bigint): void {
    const listed = this.#listed ?? []
    // Skip nodes that changed during the listing, because the stream reports them again as change events, in order.
    const current = listed.filter((node) => node.zxid <= zxid).sort((a, b) => Number(a.zxid - b.zxid))
    const { through } = this
    // No message was missed if the topic's message node is unchanged. A recursive subscription cannot rely on this
    // check, because a nested topic may have been created and have expired while the stream was interrupted.
    const isUnchanged = !this.#isRecursive && current[0]?.zxid === this.#last
    if (through !== undefined && !isUnchanged) {
      this.pending.push({ type: 'gap', zxid: this.pending.at(-1)?.zxid ?? 0n })
      for (const node of current)
        if (node.zxid > through && node.zxid > this.#last && node.data !== undefined) this.pending.push(node)
    }
    this.#last = current.at(-1)?.zxid ?? zxid
    this.through = zxid
    this.#listed = undefined
  }
}
