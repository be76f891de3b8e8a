/**
 * A bounded in-memory log of a member's recent events, for operators. The log records all but the routine diagnostic
 * messages, and is not persisted.
 */

import { oneLine } from '../base/foreign-text.ts'
import { formatSessionId } from '../core/tree/session-id.ts'
import type { Clock } from '../ports/clock.ts'
import type { OperatorEvent } from '../ports/operating.ts'
import type { DiagnosticName, Diagnostics } from './diagnostics.ts'

/** The capacity of the event log. Remote client events are limited separately, by `clientEventsMax`. */
export const eventsMax = 1000
const clientEventsMax = 200
/**
 * The maximum length of a path in an event. Longer paths are omitted, so that clients cannot inflate the log with long
 * node names.
 */
const pathLengthMax = 400

/** The event fields that depend on the diagnostic message. `at` defaults to the current time. */
type EventFields = Omit<OperatorEvent, 'number' | 'at' | 'kind'> & Partial<Pick<OperatorEvent, 'at'>>

/** The channels that are logged. The audit channel is excluded because it has a message for every write. */
type EventName = Exclude<DiagnosticName, 'embedded-coord:write'>

/** Converts each channel's message to an event, or to undefined if the message is not logged. */
const readers: {
  readonly [N in EventName]: (message: Diagnostics[N], names: ReadonlyMap<string, string>) => EventFields | undefined
} = {
  'embedded-coord:role': ({ role, previous }) => ({
    type: role,
    text: `this member changed from ${previous} to ${role}`,
  }),
  'embedded-coord:election': (message) =>
    message.type === 'began'
      ? { type: 'began', text: `this member has no leader: ${message.reason}` }
      : {
          type: 'ended',
          text: `${message.leader.name} became the leader of epoch ${message.epoch} after ${Math.round(message.tookMs)} ms`,
        },
  'embedded-coord:session': (message) => {
    // Only lost sessions are logged, because opening and closing are routine.
    if (message.type !== 'lost') return undefined
    const { type, reason, loss } = message
    const session = BigInt(message.session)
    return { type, session, cause: loss.cause, text: `session ${formatSessionId(session)} was lost: ${reason}` }
  },
  'embedded-coord:expiry': ({ session: id, owner = 'an unknown process', paths: deleted, atMs: at }) => {
    const session = BigInt(id)
    const paths = deleted.filter(({ length }) => length <= pathLengthMax)
    const nodes = paths.length === 0 ? '' : `, and its nodes were deleted: ${paths.join(', ')}`
    const text = `session ${formatSessionId(session)} of ${owner} expired${nodes}`
    return { type: 'expired', at, session, paths, text }
  },
  'embedded-coord:member': (message, names) => {
    const { type } = message
    if (type === 'linked') return { type, text: `connected to ${message.peer.name}` }
    if (type === 'unlinked')
      return { type, text: `the connection to ${names.get(message.peer) ?? message.peer} closed: ${message.reason}` }
    if (type !== 'members') return { type, text: `this member's state is ${type}: ${message.reason}` }
    const list = (members: readonly { readonly name: string }[]): string =>
      members.length === 0 ? 'none' : members.map(({ name }) => name).join(', ')
    return { type, text: `voters: ${list(message.voters)}; observers: ${list(message.observers)}` }
  },
  'embedded-coord:storage': (message) => {
    const { type } = message
    if (type === 'checkpoint' || type === 'checkpointed') return undefined
    return { type, text: 'reason' in message ? message.reason : 'the store was opened' }
  },
  'embedded-coord:warning': ({ message }) => ({ type: 'warning', text: message }),
}

export class EventLog {
  readonly #clock: Clock
  readonly #events: OperatorEvent[] = []
  /** Events about remote clients are kept separately, so that client churn cannot evict the member's own events. */
  readonly #clientEvents: OperatorEvent[] = []
  #lastNumber = 0
  /** The names of current and former peers, by member id. */
  readonly #names = new Map<string, string>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns all events, oldest first. */
  list(): readonly OperatorEvent[] {
    return [...this.#events, ...this.#clientEvents].sort((a, b) => a.number - b.number)
  }

  /** Records a diagnostic message. `isOfClient` marks events that concern a remote client. */
  take<N extends DiagnosticName>(name: N, message: Diagnostics[N], isOfClient: boolean): void {
    if (name !== 'embedded-coord:write') this.#take(name as EventName, message as Diagnostics[EventName], isOfClient)
  }

  #take<N extends EventName>(name: N, message: Diagnostics[N], isOfClient: boolean): void {
    if ('type' in message && message.type === 'linked') this.#noteName(message.peer)
    const fields = readers[name](message, this.#names)
    if (fields === undefined) return
    this.#lastNumber += 1
    const channelKind = name.slice('embedded-coord:'.length) as OperatorEvent['kind'] | 'expiry'
    const kind = channelKind === 'expiry' ? 'session' : channelKind
    const events = isOfClient ? this.#clientEvents : this.#events
    events.push({ number: this.#lastNumber, at: this.#clock.wallNow(), kind, ...fields, text: oneLine(fields.text) })
    if (events.length > (isOfClient ? clientEventsMax : eventsMax)) events.shift()
  }

  /** Remembers a peer's name. The map is bounded, because restarted members can return with new ids indefinitely. */
  #noteName({ id, name }: { readonly id: string; readonly name: string }): void {
    this.#names.delete(id)
    this.#names.set(id, name)
    const [oldest] = this.#names.keys()
    if (this.#names.size > eventsMax && oldest !== undefined) this.#names.delete(oldest)
  }
}
