/**
 * A local proxy for a member that runs in a worker thread or is shared by several processes.
 * The proxy is also used in the process that hosts a shared member.
 */

import { CoordError } from '../../base/errors.ts'
import { type Zxid, zxidZero } from '../../base/zxid.ts'
import { type CoordMember, EnsembleMember } from '../../coord/ensemble-member.ts'
import { RemoteOperatorChannel } from '../../operator/remote-operator-channel.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import type { MemberReading } from '../../ports/metrics.ts'
import type { SessionFactory } from '../../ports/session-link.ts'
import type { Channel } from '../../remote/protocol/channel.ts'
import { openValidated } from '../../remote/protocol/validated-channel.ts'
import type { MemberExplanation } from '../../runtime/explanation.ts'
import type { MembershipRequest, Status } from '../../runtime/member.ts'
import type { MemberMetrics } from '../../runtime/metrics.ts'
import type { SnapshotFileOptions, SnapshotInfo } from '../../runtime/store/snapshot-file.ts'
import { LagAwareTimer } from '../../runtime/time/lag-aware-timer.ts'
import { StallWatch } from '../../runtime/time/stall-watch.ts'
import { throwReason, untilAborted } from '../../system/bounded-waits.ts'
import { every } from '../../system/coalesced-task.ts'
import { sleep } from '../../system/sleep.ts'
import { type ChannelRequest, type MemberView, type Settled, statusMessage } from './member-view.ts'

/** The thread or process that runs the member, as seen by the proxy. */
export interface MemberRunner {
  /** How error messages refer to the thread or process that runs the member. */
  readonly name: string
  /** Whether other processes share the member, in which case the member outlives this process. */
  readonly isShared: boolean
  /** The id of the process that runs the member, if it is known before the member's first status update arrives. */
  readonly pid?: number | undefined
  /** Opens a channel to the thread or process that runs the member. If the member is not running, waits until it is. */
  dial(signal: AbortSignal): Promise<Channel>
  /**
   * Returns a description of the thread or process that runs the member, for use in status messages. If that thread or
   * process is unresponsive, the description says why. Returns `undefined` if there is nothing to add to the member's
   * own status.
   */
  describe(pid: number | undefined, isAnswering: boolean): string | undefined
  leaving?(): void
  /** Resolves when so many members have left that the rest cannot form a quorum. */
  quorumDeparted?(): Promise<void>
  setRef?(isHeld: boolean): void
  /** Disconnects this process from the member. If `leaves` is true, the member is also removed from the ensemble. */
  close(timeoutMs: number | undefined, leaves: boolean): Promise<void>
}

interface MemberProxyOptions<Message> {
  readonly clock: Clock
  readonly runner: MemberRunner
  /** The name to report for the member until its first status update arrives. */
  readonly name: string
  /** The counters and histograms that this process records locally, as opposed to those that the member reports. */
  readonly metrics: MemberMetrics
  /** Creates the factory that opens sessions at the member. */
  readonly createSessionFactory: (clock: Clock) => SessionFactory
  /**
   * Called with each status update (`MemberView`), and with any additional message that the member's thread or host
   * process sends.
   */
  readonly onMessage: (message: MemberView | Message) => void
}

/**
 * The thread or process that runs the member is considered unresponsive after this long without a status update.
 * Updates normally arrive every second.
 */
const silenceMaxMs = 3000

/**
 * The interval of a no-op timer that detects event-loop stalls by firing late. A dedicated timer is needed because few
 * other timers are active in a process that does not run the member.
 */
const stallProbeIntervalMs = 1000

const redialMs = 100

export class MemberProxy<Message extends { readonly kind: string } = never> implements CoordMember {
  /** The public `coord.member` object. */
  readonly view: EnsembleMember = new EnsembleMember(this)
  readonly sessions: SessionFactory
  readonly metrics: MemberMetrics
  readonly operatorChannel: RemoteOperatorChannel
  /**
   * Resolves once the ensemble has ended the sessions of all processes that were already dead when this process joined.
   */
  readonly settled: Promise<void>
  readonly #options: MemberProxyOptions<Message>
  readonly #clock: Clock
  readonly #closing = new AbortController()
  /** Tracks stalls of this event loop, as opposed to the event loop on which the member runs. */
  readonly #stalls: StallWatch
  readonly #stallProbe: Timer
  readonly #silenceTimer: LagAwareTimer
  #known: MemberView
  #isAnswering = false
  /**
   * The highest zxid that this process's sessions have seen. It may be newer than the zxid in the last status update.
   */
  #seen: Zxid = zxidZero
  #leaves = false
  #isClosed = false

  constructor(options: MemberProxyOptions<Message>) {
    const { runner, metrics, name, createSessionFactory } = options
    this.#options = options
    this.#known = unknownView(name)
    this.metrics = metrics
    this.#stalls = new StallWatch(options.clock)
    const { clock } = this.#stalls
    this.#clock = clock
    this.#stallProbe = every(clock, stallProbeIntervalMs, () => {})
    this.#silenceTimer = new LagAwareTimer(clock, () => this.#noteSilence())
    this.operatorChannel = new RemoteOperatorChannel({
      clock,
      dial: () => this.#dial({ kind: 'operate', purpose: 'ask' }),
      name: runner.name,
    })
    const sessionFactory = createSessionFactory(clock)
    this.sessions = {
      open: (opening, deliver) =>
        sessionFactory.open(opening, (item) => {
          if (item.kind === 'reply' && item.zxid > this.#seen) this.#seen = item.zxid
          // The ensemble lost its data and was replaced. Reset the high-water mark, because the new ensemble's zxids
          // restart from zero.
          if (item.kind === 'state' && item.loss?.cause === 'majorityLost') this.#seen = zxidZero
          deliver(item)
        }),
    }
    this.settled = new Promise((resolve) => {
      void this.#follow(resolve)
    })
  }

  /** The id of the process that runs the member, or that ran it last. */
  get pid(): number | undefined {
    const { pid } = this.#options.runner
    // After another process takes over the member, the last status update still identifies the old process. Until the
    // new process sends an update, prefer the process id that was obtained when connecting to it.
    return (this.#isAnswering ? this.#known.pid : pid) || this.#known.pid || pid
  }

  get self(): MemberView['self'] {
    return this.#known.self
  }

  get status(): Status | undefined {
    const { status } = this.#known
    if (status === undefined || this.#isAnswering) return status
    return { ...status, serving: false, leader: undefined, reason: this.explain().reason }
  }

  get state(): CoordMember['state'] {
    const { lastZxid } = this.#known
    return { lastZxid: lastZxid > this.#seen ? lastZxid : this.#seen }
  }

  get written(): CoordMember['written'] {
    return this.#known.own?.written ?? { commits: 0, entries: 0 }
  }

  get isVolatile(): boolean {
    return this.#known.own?.isVolatile === true
  }

  get bootstrapLease(): CoordMember['bootstrapLease'] {
    return this.#known.explanation.bootstrapLease
  }

  get damage(): CoordMember['damage'] {
    return this.#known.own?.damage
  }

  explain(): MemberExplanation {
    const { status, explanation } = this.#known
    const runner = this.#options.runner.describe(this.pid, this.#isAnswering)
    if (runner === undefined) return explanation
    const { noLeader, reason } = explanation
    if (!this.#isAnswering)
      return { noLeader: status === undefined ? 'starting' : 'noQuorum', reason: runner, missing: [], lagging: [] }
    return { ...explanation, reason: noLeader === undefined ? runner : `${runner}: ${reason}` }
  }

  /** The error that prevents the member from joining a multi-member ensemble, if any. */
  get obstacle(): MemberView['obstacle'] {
    return this.#isAnswering ? this.#known.obstacle : undefined
  }

  /**
   * Returns the member's metrics. If several processes share the member, they all report the same gauges, but each
   * process reports its own event counters.
   */
  read(): MemberReading {
    const { durations, leaderChanges, sessionsLost } = this.metrics
    const { lagEntries, linkBufferedBytes, ...counts } = this.#known.reading
    return {
      ...counts,
      lagEntries: new Map(lagEntries),
      linkBufferedBytes: new Map(linkBufferedBytes),
      hasLeader: this.status?.serving === true,
      durations,
      leaderChanges,
      sessionsLost,
      stalledSeconds: this.#stalls.totalMs / 1000,
      ...this.#known.own?.reading,
    }
  }

  linkFailures(): readonly string[] {
    return this.#known.linkFailures
  }

  exportSnapshot(file: string, options: SnapshotFileOptions): Promise<SnapshotInfo> {
    return this.operatorChannel.exportSnapshot(file, options)
  }

  async request(request: MembershipRequest, signal: AbortSignal): Promise<void> {
    const { isShared } = this.#options.runner
    switch (request.kind) {
      case 'mayStop':
      case 'reserveStop':
        // Check that stopping the member would not break the quorum. Skip the check if the ensemble's only member is
        // shared by several processes, because another process will restart that member. In a larger ensemble, even a
        // shared member needs the check, because it is briefly unavailable while it restarts.
        if (!isShared || this.#known.members.length > 1)
          await untilAborted(this.#requireMayStop(request), signal, throwReason)
        break
      case 'change': {
        const { add, remove, seats: voters } = request
        await untilAborted(this.operatorChannel.request('reconfigure', { add, remove, voters }), signal, throwReason)
        break
      }
      case 'transfer':
        await untilAborted(this.operatorChannel.request('transferLeadership', request.name), signal, throwReason)
        break
      default: {
        // Only record the request here: the member leaves the ensemble when it closes.
        this.#leaves ||= request.kind === 'leave'
        if (!isShared) break
        const remedy = `after all of those processes have exited, call coord.reconfigure({ remove: ['${this.self.name}'] }) on another member`
        throw new CoordError('COORD_BAD_ARGUMENTS', `other processes might still share this member; ${remedy}`)
      }
    }
  }

  async #requireMayStop({ kind }: MembershipRequest): Promise<void> {
    const reservation = kind === 'reserveStop' ? 'whileConnected' : undefined
    const { mayStop, reason } = await this.operatorChannel.request('mayStop', undefined, reservation)
    if (!mayStop) throw new CoordError('COORD_NO_QUORUM', reason)
  }

  quorumDeparted(): Promise<void> {
    return this.#options.runner.quorumDeparted?.() ?? new Promise(() => {})
  }

  async relinked(): Promise<void> {}

  async handOver(): Promise<void> {}

  setRef(isHeld: boolean): void {
    this.#clock.setRef(isHeld)
    this.#options.runner.setRef?.(isHeld)
  }

  leaving(): void {
    this.#options.runner.leaving?.()
  }

  async close(timeoutMs?: number): Promise<void> {
    this.#isClosed = true
    await this.#options.runner.close(timeoutMs, this.#leaves)
    this.#closing.abort()
  }

  /** Subscribes to the member's status updates, and resubscribes whenever the channel closes. */
  async #follow(settled: () => void): Promise<void> {
    const { signal } = this.#closing
    while (!signal.aborted) {
      try {
        const channel = await this.#dial({ kind: 'look' })
        const isMalformed = await new Promise<boolean>((end) => {
          openValidated<MemberView | Settled | Message>(channel, statusMessage, {
            message: (message) => this.#onMessage(message, settled),
            malformed: () => end(true),
            closed: () => end(false),
          })
        })
        this.#noteSilence()
        if (isMalformed) await sleep(this.#clock, redialMs)
      } catch {
        // Reconnect after a short delay without reporting the error. If the member stays unreachable, each session
        // reports the failure when it times out.
        await sleep(this.#clock, redialMs)
      }
    }
    this.#silenceTimer.cancel()
    this.#stallProbe.cancel()
    settled()
  }

  #onMessage(message: MemberView | Settled | Message, settled: () => void): void {
    if (message.kind === 'settled') settled()
    else {
      if (message.kind === 'view') this.#show(message as MemberView)
      this.#options.onMessage(message as MemberView | Message)
    }
  }

  /**
   * Opens a dedicated channel to the thread or process that runs the member. The channel is closed when the proxy
   * closes.
   */
  async #dial(greeting: ChannelRequest): Promise<Channel> {
    const { signal } = this.#closing
    const channel = await this.#options.runner.dial(signal)
    const close = (): void => channel.close('the coord is closed')
    signal.addEventListener('abort', close)
    channel.send(greeting)
    return {
      open: (handlers) => {
        channel.open({
          clock: handlers.clock,
          message: (message) => handlers.message(message),
          closed: (reason) => {
            signal.removeEventListener('abort', close)
            handlers.closed(reason)
          },
        })
        if (signal.aborted) close()
      },
      send: (message) => channel.send(message),
      close: (reason) => channel.close(reason),
    }
  }

  #noteSilence(): void {
    this.#isAnswering = false
    if (this.status !== undefined && !this.#isClosed) this.view.onStatus(this.status)
  }

  #show(view: MemberView): void {
    const hasOtherMembers = JSON.stringify(view.members) !== JSON.stringify(this.#known.members)
    this.#known = view
    this.#isAnswering = true
    this.#silenceTimer.set(this.#clock.now() + silenceMaxMs)
    for (const [name, seconds] of view.own?.durations ?? []) this.metrics.add(name, seconds * 1000)
    if (view.status !== undefined) this.view.onStatus(view.status)
    if (hasOtherMembers) this.view.onMembers(view.members)
  }
}

/** The placeholder status that is used until the member's first status update arrives. */
const unknownView = (name: string): MemberView => ({
  kind: 'view',
  pid: 0,
  self: { id: '' as MemberView['self']['id'], name, address: '' },
  status: undefined,
  members: [],
  lastZxid: zxidZero,
  reading: {
    callsOutstanding: 0,
    sessions: 0,
    stalledSeconds: 0,
    znodes: 0,
    dataBytes: 0,
    watches: 0,
    voters: 0,
    votersReachable: 0,
    lagEntries: [],
    linkBufferedBytes: [],
  },
  explanation: { noLeader: 'starting', reason: 'this member is starting', missing: [], lagging: [] },
  linkFailures: [],
  obstacle: undefined,
})
