/** The entry point of the member's thread. It joins the ensemble and executes the main thread's commands. */

import { parentPort, workerData } from 'node:worker_threads'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { checkMergedOptions } from '../../api/options/join-option-checks.ts'
import type { JoinOptions } from '../../api/options/join-options.ts'
import { messageOf } from '../../base/errors.ts'
import type { Zxid } from '../../base/zxid.ts'
import type { Coord } from '../../coord/coord.ts'
import { holderFilesOf } from '../../join/adapters.ts'
import { joinWith } from '../../join/start-member.ts'
import { OperatorServer } from '../../operator/server.ts'
import type { Channel } from '../../remote/protocol/channel.ts'
import { portChannel } from '../../remote/protocol/port-channel.ts'
import { SystemLivenessProbe } from '../../runtime/liveness/system-liveness-probe.ts'
import type { Member } from '../../runtime/member.ts'
import { readMemoryLimits } from '../../runtime/memory/system-memory.ts'
import { SystemEntropy } from '../../runtime/system-entropy.ts'
import { SystemClock } from '../../runtime/time/system-clock.ts'
import { threadsNow } from '../../system/ambient.ts'
import { Deferred } from '../../system/deferred.ts'
import { setWarningHandler } from '../../system/warnings.ts'
import { routeByFirstMessage, type Settled } from '../member-proxy/member-view.ts'
import { GuardRegistry } from './guard-registry.ts'
import { relayedLease } from './lease-relay.ts'
import { estimatedFromPulse, MainClock } from './main-clock.ts'
import { plainError, type ThreadCommand, type ThreadData, UnloadedModule } from './messages.ts'
import { withExported } from './movable-options.ts'
import { Reporter } from './reporter.ts'
import { SessionServer } from './session-server.ts'
import { StalledJobRequeuer } from './stalled-jobs.ts'

class MemberWorker {
  readonly #data: ThreadData
  readonly #clock = new SystemClock()
  readonly #reporter: Reporter
  /** Aborts a join that is still in progress when the thread closes. */
  readonly #abortJoin = new AbortController()
  readonly #coord: Promise<Coord<unknown> | undefined>
  #member: Member | undefined
  #isClosing = false
  /** Resolves once the member exists and can serve sessions. */
  readonly #sessions = new Deferred<SessionServer>()

  /** @param view - The channel on which the main thread receives the member's status updates. */
  constructor(data: ThreadData, view: Channel) {
    view.open({ message: () => {}, closed: () => {} })
    this.#data = data
    this.#reporter = new Reporter(this.#clock, view)
    // The application's warning handler is in the main thread.
    setWarningHandler((warning) => this.#reporter.report({ kind: 'warning', warning }))
    this.#coord = this.#join(view)
  }

  serveSession(channel: Channel): void {
    void this.#sessions.promise.then((server) => server.serve(channel))
  }

  /** Serves operator requests, with the same results as for a member in the main thread. */
  async answerOperator(channel: Channel): Promise<void> {
    const coord = await this.#coord
    if (coord !== undefined) new OperatorServer(coord).serveChannel(channel, 'ask')
  }

  async execute(command: Exclude<ThreadCommand, { kind: 'serve' }>): Promise<void> {
    if (command.kind === 'audit') this.#reporter.audit(command.isWanted)
    else if (command.kind === 'closing') this.#member?.leaving()
    else if (command.kind === 'close') await this.#close(command)
    else {
      await this.#member?.quorumDeparted(this.#abortJoin.signal)
      parentPort?.postMessage(command.kind)
    }
  }

  async #join(view: Channel): Promise<Coord<unknown> | undefined> {
    const reporter = this.#reporter
    try {
      const options = await this.#options()
      const coord = await joinWith(options, {
        clock: this.#clock,
        entropy: new SystemEntropy(),
        liveness: new SystemLivenessProbe(this.#clock),
        memoryLimits: readMemoryLimits(this.#data.execArgv),
        ...holderFilesOf(options),
        sessionTimeoutMs: this.#data.sessionTimeoutMs,
        onWaiting: (reason, waitedMs) => reporter.report({ kind: 'waiting', reason, waitedMs }),
        onMember: (member) => this.#serve(member),
        onStatus: () => reporter.viewSoon(),
        onMembers: (members) => reporter.viewSoon(members),
      })
      // The main thread delivers warnings to the application. Without a listener, this thread would also emit them as
      // process warnings.
      coord.member.on('warning', () => {})
      coord.on('state', (state) => {
        if (state !== 'closed' || this.#isClosing) return
        reporter.report({ kind: 'failed', error: plainError(coord.failure ?? new Error('the member has stopped')) })
      })
      reporter.view()
      view.send({ kind: 'settled' } satisfies Settled)
      return coord
    } catch (error) {
      reporter.report({ kind: 'failed', error: plainError(error) })
      return undefined
    }
  }

  async #options(): Promise<JoinOptions> {
    const { options: copied, fileStorage, module, lease, sessionTimeoutMs } = this.#data
    const storage = fileStorage && new FileStorage(fileStorage.directory, fileStorage)
    const own: JoinOptions = {
      ...copied,
      ...(storage && { storage }),
      ...(lease && { bootstrap: relayedLease(lease) }),
    }
    const exported = module === undefined ? {} : await this.#exportedBy(module)
    const options = withExported(own, exported, module ?? '')
    checkMergedOptions(own, { ...options, sessionTimeoutMs })
    return {
      ...options,
      signal: this.#abortJoin.signal,
      onProgress: ({ phase, done, total }) =>
        this.#reporter.report({ kind: 'progress', progress: { phase, done, total } }),
    }
  }

  async #exportedBy(module: string): Promise<unknown> {
    try {
      return ((await import(module)) as { readonly default?: unknown }).default
    } catch (error) {
      throw this.#data.hasPreloads ? error : new UnloadedModule(messageOf(error))
    }
  }

  #serve(member: Member): void {
    const { pulse, originMs, stallAllowanceMs } = this.#data
    this.#member = member
    this.#reporter.follow(member)
    const awakeMs = originMs === undefined ? estimatedFromPulse(pulse, threadsNow) : () => threadsNow() - originMs
    const main = new MainClock(pulse, awakeMs)
    // Take a first reading to calibrate the estimate of the main thread's clock. The main thread publishes timestamps
    // more often during startup, so the estimate is most accurate now.
    main.now()
    const guards = new GuardRegistry(member)
    guards.listener = new StalledJobRequeuer(this.#coord, main, this.#clock, guards)
    const server = new SessionServer({
      hosting: {
        door: {
          open: (opening, deliver) => member.sessions.open({ ...opening, pid: process.pid }, deliver),
        },
        clock: this.#clock,
        get serving(): boolean {
          return member.status?.serving ?? false
        },
        get lastZxid(): Zxid {
          return member.state.lastZxid
        },
      },
      main,
      stallAllowanceMs,
      guards,
    })
    this.#sessions.resolve(server)
  }

  /** Closes the member and exits the thread once all writes have finished. */
  async #close({ leaves, timeoutMs }: Extract<ThreadCommand, { kind: 'close' }>): Promise<void> {
    this.#isClosing = true
    this.#abortJoin.abort()
    const coord = await this.#coord
    await (leaves ? coord?.leave({ timeoutMs }) : coord?.close({ timeoutMs }))
    process.exit()
  }
}

if (parentPort !== null) {
  const clock = new SystemClock()
  const view = new Deferred<Channel>()
  const worker = view.promise.then((channel) => new MemberWorker(workerData as ThreadData, channel))
  parentPort.on('message', (command: ThreadCommand) => {
    if (command.kind !== 'serve') {
      void worker.then((memberWorker) => memberWorker.execute(command))
      return
    }
    routeByFirstMessage(portChannel(command.port), clock, undefined, (greeting, channel) => {
      if (greeting?.kind === 'look') view.resolve(channel)
      else
        void worker.then((memberWorker) =>
          greeting === undefined ? memberWorker.serveSession(channel) : memberWorker.answerOperator(channel),
        )
    })
  })
}
