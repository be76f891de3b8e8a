/**
 * The status protocol between a member proxy and the thread or process that runs the member. In addition to its session
 * channels, the proxy has one channel on which it receives views: snapshots of the member's status. Operator clients
 * use separate channels.
 *
 * Processes on one machine may run different releases, so fields may be added but never changed or removed.
 */

import type { ErrorCode } from '../../base/errors.ts'
import {
  anyList,
  anyText,
  anything,
  bigint,
  type DecodeSchema,
  natural,
  object,
  oneOf,
  optional,
  type Shape,
  union,
  where,
} from '../../base/shapes.ts'
import type { Zxid } from '../../base/zxid.ts'
import type { Clock } from '../../ports/clock.ts'
import type { DurationName, MemberReading } from '../../ports/metrics.ts'
import type { Channel, ChannelHandlers } from '../../remote/protocol/channel.ts'
import { hello } from '../../remote/protocol/client-messages.ts'
import type { Hello } from '../../remote/protocol/protocol.ts'
import type { MemberExplanation } from '../../runtime/explanation.ts'
import { findJoinObstacle } from '../../runtime/join-report.ts'
import type { OperatorPurpose } from '../../runtime/links/operator-links.ts'
import type { Member, MemberInfo, MemberRecord, Status } from '../../runtime/member.ts'

/**
 * The first message on a control channel, as opposed to a session channel. A `look` request subscribes to the member's
 * status updates.
 */
export type ChannelRequest =
  | { readonly kind: 'look' }
  /** Requests a connection for administrative commands. The channel is then handled by `OperatorServer`. */
  | { readonly kind: 'operate'; readonly purpose: OperatorPurpose }

export interface MemberView {
  readonly kind: 'view'
  /** The id of the process that runs the member. */
  readonly pid: number
  readonly self: MemberRecord
  readonly status: Status | undefined
  readonly members: readonly MemberInfo[]
  readonly lastZxid: Zxid
  readonly reading: SharedReading
  readonly explanation: MemberExplanation
  readonly linkFailures: readonly string[]
  /** The error that prevents the member from joining a multi-member ensemble, if any. */
  readonly obstacle: { readonly code: ErrorCode; readonly reason: string } | undefined
  /** The time that the wait of a new ensemble adds to `joinTimeoutMs`. */
  readonly joinDelayMs?: number | undefined
  readonly network?: NetworkOptions | undefined
  /** Per-process statistics. Present only if the member runs in a worker thread of this process. */
  readonly own?: OwnView | undefined
}

/**
 * The member's network options, as comparable strings. All processes that share the member must agree on them, because
 * any process may become the host.
 */
export interface NetworkOptions {
  readonly name: string | undefined
  readonly listen: string | undefined
  readonly advertise: string | undefined
  readonly peers: string | undefined
}

/** The metrics that are the same for all processes that share the member. Maps are sent as arrays of entries. */
type SharedReading = Pick<
  MemberReading,
  | 'callsOutstanding'
  | 'sessions'
  | 'stalledSeconds'
  | 'znodes'
  | 'dataBytes'
  | 'memory'
  | 'disk'
  | 'watches'
  | 'voters'
  | 'votersReachable'
  | 'otherEnsembles'
  | 'isPlacementAtRisk'
  | 'isLeaderBusy'
  | 'storeStalledSeconds'
  | 'certificateExpiresAt'
> & {
  readonly lagEntries: readonly (readonly [name: string, entries: number])[]
  readonly linkBufferedBytes: readonly (readonly [name: string, bytes: number])[]
}

/**
 * Statistics that a member in a worker thread reports to the application's thread. A shared member does not report
 * them, because each process that shares the member keeps its own statistics.
 */
interface OwnView {
  readonly written: { readonly commits: number; readonly entries: number }
  readonly isVolatile: boolean
  readonly damage: { readonly message: string } | undefined
  readonly reading: Pick<MemberReading, 'leaderChanges' | 'sessionsLost' | 'stalledSeconds' | 'deadLettersRemoved'>
  /** The duration samples recorded since the previous status update. */
  readonly durations: readonly (readonly [name: DurationName, seconds: number])[]
}

/**
 * A message that tells a joining process that dead processes have been cleaned up. The ensemble has ended the sessions
 * of all processes that were known to be dead when the channel opened.
 */
export interface Settled {
  readonly kind: 'settled'
}

const record = object({ id: anyText, name: anyText, address: anyText })
const entries = anyList(anyList(anything(1)))
const view = object({
  self: record,
  status: optional(object({ role: anyText, leader: optional(record) })),
  members: anyList(record),
  lastZxid: bigint,
  reading: object({
    lagEntries: entries,
    linkBufferedBytes: entries,
    memory: optional(object({})),
    disk: optional(object({})),
  }),
  explanation: object({ reason: anyText, missing: anyList(object({})), lagging: anyList(object({})) }),
  linkFailures: anyList(anyText),
  obstacle: optional(object({ code: anyText, reason: anyText })),
  joinDelayMs: optional(natural),
})

/** A message on the status channel. A proxy keeps the last view, so its structure is checked before it is read. */
export const statusMessage: Shape = where(
  object({ kind: anyText }),
  (message) => (message as MemberView).kind !== 'view' || view.accepts(message),
)

export function memberViewOf(pid: number, member: Member, members: readonly MemberInfo[]): MemberView {
  const { self, status, state } = member
  const reading = member.read()
  const { callsOutstanding, sessions, stalledSeconds, znodes, dataBytes, watches, voters, votersReachable } = reading
  return {
    kind: 'view',
    pid,
    self,
    status,
    members,
    lastZxid: state.lastZxid,
    reading: {
      callsOutstanding,
      sessions,
      stalledSeconds,
      znodes,
      dataBytes,
      watches,
      voters,
      votersReachable,
      otherEnsembles: reading.otherEnsembles,
      isPlacementAtRisk: reading.isPlacementAtRisk,
      isLeaderBusy: reading.isLeaderBusy,
      storeStalledSeconds: reading.storeStalledSeconds,
      memory: reading.memory,
      disk: reading.disk,
      certificateExpiresAt: reading.certificateExpiresAt,
      lagEntries: [...reading.lagEntries],
      linkBufferedBytes: [...reading.linkBufferedBytes],
    },
    explanation: member.explain(),
    linkFailures: member.linkFailures(),
    obstacle: findJoinObstacle(member),
    joinDelayMs: member.gracePeriod.joinDelayMs,
  }
}

const requestShapes = {
  look: object({}),
  operate: object<{ purpose: OperatorPurpose }>({ purpose: oneOf('ask', 'session') }),
}
const withFeatureLevel = ({ schema, accepts }: Shape): Shape => ({
  accepts,
  schema:
    schema.kind === 'object'
      ? { ...schema, fields: new Map([...schema.fields, ['level', natural.schema], ['levelMax', natural.schema]]) }
      : schema,
})

const greeting = union<ChannelRequest, 'kind'>('kind', requestShapes)
/**
 * The decoding schema for the first message on a channel. Processes that share a member add a `level` field with the
 * highest feature level that they support, and `levelMax`, the highest that their `compatibleWith` allows.
 */
export const firstMessage: DecodeSchema = union<ChannelRequest | Hello, 'kind'>('kind', {
  hello: withFeatureLevel(hello),
  look: withFeatureLevel(requestShapes.look),
  operate: requestShapes.operate,
}).schema

/**
 * Returns the feature level announced in a channel's first message, or `undefined` if it has none.
 */
export function featureLevelIn(first: unknown, field: 'level' | 'levelMax' = 'level'): number | undefined {
  const level = (first as Readonly<Record<string, unknown>> | null | undefined)?.[field]
  return typeof level === 'number' ? level : undefined
}

const isChannelRequest = (message: unknown): message is ChannelRequest => greeting.accepts(message)

/**
 * Waits for the first message on a channel, then calls `choose`, which hands the channel to the appropriate handler.
 * Messages are buffered until that handler opens the channel. The first message is delivered to the handler too, unless
 * it is a `ChannelRequest`.
 *
 * @param first - The schema for decoding messages until the handler opens the channel.
 */
export function routeByFirstMessage(
  channel: Channel,
  clock: Clock,
  first: DecodeSchema | undefined,
  choose: (greeting: ChannelRequest | undefined, channel: Channel, first: unknown) => void,
): void {
  let handlers: ChannelHandlers | undefined
  let isChosen = false
  const early: unknown[] = []
  let closedBy: string | undefined
  const chosen: Channel = {
    get bufferedBytes(): number | undefined {
      return channel.bufferedBytes
    },
    open: (given) => {
      handlers = given
      for (const message of early.splice(0)) given.message(message)
      if (closedBy !== undefined) given.closed(closedBy)
    },
    send: (value) => channel.send(value),
    close: (reason) => channel.close(reason),
  }
  channel.open({
    clock,
    get schema(): DecodeSchema | undefined {
      return handlers === undefined ? first : handlers.schema
    },
    message: (message) => {
      const request = !isChosen && isChannelRequest(message) ? message : undefined
      if (request === undefined) {
        if (handlers === undefined) early.push(message)
        else handlers.message(message)
      }
      if (isChosen) return
      isChosen = true
      choose(request, chosen, message)
    },
    closed: (reason) => {
      closedBy = reason
      handlers?.closed(reason)
    },
  })
}
