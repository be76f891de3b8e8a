/**
 * Accepts connections in the process that hosts a shared member, and routes each connection by its first message. An
 * application process either opens a session or subscribes to the member's status updates. An administrative client,
 * such as the CLI, either sends requests or opens its own session.
 */

import { minOf } from '../../base/arrays.ts'
import { version } from '../../base/version.ts'
import type { Coord } from '../../coord/coord.ts'
import { oldestCompatibleLevel } from '../../core/features.ts'
import { OperatorServer } from '../../operator/server.ts'
import type { Channel } from '../../remote/protocol/channel.ts'
import type { Refused } from '../../remote/protocol/protocol.ts'
import { fullGrant } from '../../remote/server/grant.ts'
import { RemoteHost } from '../../remote/server/remote-host.ts'
import { localServedLimits } from '../../remote/server/serving.ts'
import {
  featureLevelIn,
  firstMessage,
  type MemberView,
  routeByFirstMessage,
  type Settled,
} from '../member-proxy/member-view.ts'

interface HostServerOptions {
  readonly coord: Coord<unknown>
  /** Resolves when the shared member is ready to open sessions. */
  readonly served: Promise<void>
  /** Returns the member's current status. */
  readonly view: () => MemberView
  /** Returns the number of `Coord` instances in the host process that have joined this member. */
  readonly localJoins: () => number
  /** Returns the ensemble's committed feature level. */
  readonly level: () => number
  /** Resolves once the ensemble has ended the sessions of all processes that are currently known to be dead. */
  readonly deadSessionsEnded: (signal: AbortSignal) => Promise<void>
}

/**
 * A subscriber with more unread bytes than this is assumed to be suspended or hung. It receives no further status
 * updates until it catches up.
 */
const unreadBytesMax = 0x1_0000

/** The highest feature levels that a process supports, and that its `compatibleWith` allows. */
interface Levels {
  readonly level: number
  readonly levelMax: number
}

export class HostServer {
  readonly #options: HostServerOptions
  readonly #sessions: RemoteHost
  readonly #operators: OperatorServer
  /** The status channel of each process that shares the member, with the feature levels of the process. */
  readonly #viewers = new Map<Channel, Levels>()

  constructor(options: HostServerOptions) {
    const { coord, served } = options
    this.#options = options
    this.#sessions = new RemoteHost(coord.hosting, localServedLimits, served)
    this.#operators = new OperatorServer(coord, { served, hasStandby: () => this.#hasStandby })
  }

  /** Starts handling a new channel. Calls `greeted` when the channel's first message arrives. */
  receive(channel: Channel, greeted: () => void = () => {}): void {
    routeByFirstMessage(channel, this.#options.coord.hosting.clock, firstMessage, (greeting, chosen, first) => {
      greeted()
      const peerLevel = featureLevelIn(first) ?? 0
      const levelMax = featureLevelIn(first, 'levelMax') ?? peerLevel
      if (greeting?.kind === 'look') this.#show(chosen, { level: peerLevel, levelMax })
      else if (greeting === undefined) this.#sessions.serve(chosen, () => this.#rejectionOf(peerLevel) ?? fullGrant)
      else this.#operators.serveChannel(chosen, greeting.purpose)
    })
  }

  /** Sends the member's current status to all subscribed processes. */
  broadcastView(): void {
    if (this.#viewers.size === 0) return
    const view = this.#options.view()
    for (const [viewer, { level }] of this.#viewers)
      if ((viewer.bufferedBytes ?? 0) <= unreadBytesMax) viewer.send(this.#viewFor(level, view))
  }

  /**
   * The highest feature level that every connected process allows. Processes below `oldestCompatibleLevel` are
   * rejected and do not count.
   */
  get commonFeatureLevel(): number {
    const compatible = [...this.#viewers.values()].filter(({ level }) => level >= oldestCompatibleLevel)
    return minOf(compatible.map(({ levelMax }) => levelMax))
  }

  /** Whether another process is connected that could take over hosting the shared member. */
  get #hasStandby(): boolean {
    const compatible = [...this.#viewers.values()].filter(({ level }) => this.#rejectionOf(level) === undefined)
    return compatible.length > this.#options.localJoins()
  }

  /**
   * Disconnects all sessions without reporting them as lost, so that they resume once another process hosts the member.
   */
  close(): void {
    this.#sessions.close()
  }

  /**
   * Returns a rejection if a connecting process runs a release that is too old for this release or for the ensemble's
   * feature level (features.ts). Such a process could not take over hosting the member. Returns undefined otherwise.
   */
  #rejectionOf(peerLevel: number): Refused | undefined {
    const required = Math.max(oldestCompatibleLevel, this.#options.level())
    if (peerLevel >= required) return undefined
    const reason = `this process runs an earlier release that cannot share a member with release ${version}, which requires feature level ${required}; deploy the newer release`
    return { kind: 'refused', code: 'COORD_PROTOCOL', reason }
  }

  #viewFor(peerLevel: number, view: MemberView): MemberView {
    const rejection = this.#rejectionOf(peerLevel)
    if (rejection === undefined) return view
    const { code, reason } = rejection
    return { ...view, explanation: { ...view.explanation, noLeader: 'closed', reason }, obstacle: { code, reason } }
  }

  #show(channel: Channel, levels: Levels): void {
    const { served, view, deadSessionsEnded } = this.#options
    this.#viewers.set(channel, levels)
    const gone = new AbortController()
    channel.open({
      message: () => {},
      closed: () => {
        gone.abort()
        this.#viewers.delete(channel)
      },
      schema: firstMessage,
    })
    channel.send(this.#viewFor(levels.level, view()))
    void served
      .then(() => deadSessionsEnded(gone.signal))
      .then(() => channel.send({ kind: 'settled' } satisfies Settled))
  }
}
