/**
 * Implements `joinEnsemble({ share })`. It connects to the member that the processes on this machine share, and starts
 * that member in this process if no other process runs it.
 */

import { resolve } from 'node:path'
import { isMainThread } from 'node:worker_threads'
import { isStaticList } from '../../api/options/join-option-checks.ts'
import { checkConflicts, pickOptions } from '../../api/options/join-option-scopes.ts'
import type { JoinOptions } from '../../api/options/join-options.ts'
import { codecOf } from '../../api/values/values.ts'
import { Joining } from '../../api/waiting/joining.ts'
import { reportWaiting, type WaitListener } from '../../api/waiting/report-waiting.ts'
import { CoordError, messageOf } from '../../base/errors.ts'
import { Coord, type CoordParts } from '../../coord/coord.ts'
import { levelMaxOf } from '../../core/features.ts'
import type { SessionFactory } from '../../ports/session-link.ts'
import { RemoteConnector, type RemoteConnectorOptions } from '../../remote/client/connector.ts'
import { MemberMetrics } from '../../runtime/metrics.ts'
import { abortError } from '../../system/aborts.ts'
import { hasOneProcessTable, isLinux } from '../../system/platform.ts'
import { emitWarning, type WarningCode } from '../../system/warnings.ts'
import { MemberProxy } from '../member-proxy/member-proxy.ts'
import type { MemberView, NetworkOptions } from '../member-proxy/member-view.ts'
import { SharedDirectory } from './directory.ts'
import { HostFinder } from './host-finder.ts'
import type { HostedMemberOptions } from './hosted-member.ts'

/**
 * Throws a `TypeError` for options that conflict with `share`, or `COORD_UNIMPLEMENTED` on an unsupported platform or
 * in a worker thread.
 */
export function checkShareOptions(options: JoinOptions): void {
  const { listen } = options
  checkConflicts(options, 'share')
  if (listen === undefined) {
    const [name] = Object.keys(pickOptions(options, ({ scope }) => scope === 'network'))
    if (name !== undefined) throw new TypeError(`with share, ${name} requires listen: remove ${name}, or add listen`)
  } else if ('server' in listen) {
    throw new TypeError(
      "the share option requires a dedicated port, because the member can move to another process and the application's server cannot. Use listen.port instead of listen.server",
    )
  } else if (listen.port === 0) {
    throw new TypeError(
      'listen.port cannot be 0 when the share option is set: use the same listen.port in every process, because any process can become the host of the shared member',
    )
  }
  const remedy = 'run a separate member in each process, using the listen and peers options'
  if (!isLinux() && !hasOneProcessTable())
    throw new CoordError(
      'COORD_UNIMPLEMENTED',
      `the share option is supported only on Linux, macOS and Windows, not on ${process.platform}: ${remedy}`,
    )
  // Worker threads must not host the member. A terminating thread's sockets can close while the thread is still writing
  // to the store. Another process would then take over, and the store would have two writers.
  if (!isMainThread)
    throw new CoordError(
      'COORD_UNIMPLEMENTED',
      'the share option is not supported in worker threads: call joinEnsemble in the main thread, or use the storage option instead',
    )
}

function networkOf({ name, listen, advertise, peers }: JoinOptions): NetworkOptions {
  const port = listen !== undefined && 'port' in listen ? `${listen.host ?? '127.0.0.1'}:${listen.port}` : undefined
  return { name, listen: port, advertise, peers: isStaticList(peers) ? [...peers].sort().join(',') : undefined }
}

interface SharedJoinContext extends Pick<HostedMemberOptions, 'storeIn' | 'start' | 'serve'> {
  readonly parts: Omit<CoordParts, 'member'>
  readonly onWaiting: WaitListener
  /** Waits for an overdue checkpoint if this process is the host. */
  readonly awaitCheckpoint: (tookMs: number, joinTimeoutMs: number) => Promise<void> | undefined
  /** Called after the `Coord` and its sessions have closed. */
  readonly closed: () => void
}

export async function joinShared(options: JoinOptions, context: SharedJoinContext): Promise<Coord<unknown>> {
  const { share = '', signal, joinTimeoutMs = 60_000, waitFor = 'quorum' } = options
  const { parts, storeIn, start, serve, onWaiting, closed } = context
  const codec = codecOf(options.valueEncoding)
  const { clock, entropy } = parts
  if (signal?.aborted === true) throw abortError(signal)
  const path = resolve(share)
  const directory = await SharedDirectory.open(path)
  await directory[Symbol.asyncDispose]()
  const joining = new Joining()
  let warned: string | undefined
  const warn = (message: string, code: WarningCode = 'COORD_WARN_SHARE'): void => {
    warned = message
    view.onWarning(message, code)
  }
  const network = networkOf(options)
  const metrics = new MemberMetrics()
  const unregister = registerLocalJoin(path)
  const runner = new HostFinder({
    network,
    directory: path,
    levelMax: levelMaxOf(options.compatibleWith),
    clock,
    pid: parts.pid,
    storeIn,
    start,
    serve,
    warn,
    noteObstacle: (message) => {
      warned = message
    },
    metrics,
    localJoins: () => localJoinCount(path),
    closed: () => {
      unregister()
      closed()
    },
    failed: (error) => {
      joining.fail(error)
      const message = `this process could not host the shared member: ${messageOf(error)}`
      // This process keeps retrying to host the member, so suppress repeats of the same warning.
      if (message !== warned) warn(message)
    },
  })
  let reportedDifference: string | undefined
  let joinDelayMs = 0
  const greeted: RemoteConnectorOptions['greeted'] = (rejection) => {
    if (rejection?.code !== 'COORD_PROTOCOL') return
    joining.fail(rejection)
    if (rejection.message !== warned) warn(rejection.message)
  }
  const member = new MemberProxy({
    clock,
    runner,
    name: options.name ?? 'shared',
    metrics,
    createSessionFactory: (watched) => sessionFactoryOf(runner, { clock: watched, entropy, greeted }, parts.pid),
    onMessage: (message) => {
      joinDelayMs = message.joinDelayMs ?? 0
      const difference = differenceOf(message, network)
      if (difference !== undefined && difference !== reportedDifference) emitWarning('COORD_WARN_SHARE', difference)
      reportedDifference = difference
    },
  })
  const { view } = member
  const coord = new Coord<unknown>({ ...parts, member }, view, codec)
  const reason = (): string => {
    if (coord.state === 'connected') return 'the sessions of killed processes have not ended yet'
    const { noLeader, reason: explanation } = member.explain()
    const now =
      noLeader === undefined ? `${explanation}, and has not opened a session for this process yet` : explanation
    return [now, warned].filter((part) => part !== undefined).join('; ')
  }
  const stop = reportWaiting(clock, reason, onWaiting)
  if (waitFor === 'quorum') {
    const late = (): Error => {
      const { code, reason: why = reason() } = member.obstacle ?? {}
      return new CoordError(code ?? 'COORD_TIMEOUT', `not joined within ${joinTimeoutMs} ms: ${why}`)
    }
    const extensionMs = (): number => joinDelayMs
    try {
      await joining.wait(coord, { clock, signal, timeoutMs: joinTimeoutMs, extensionMs, late }, async (cut) => {
        const beganAt = clock.now()
        await coord.ready({ signal: cut })
        // Wait for dead processes' sessions to end, so that a restarted process does not see the ephemeral nodes from
        // its previous run.
        await member.settled
        await context.awaitCheckpoint(clock.now() - beganAt, joinTimeoutMs)
      })
    } catch (error) {
      stop()
      throw error
    }
  }
  coord.ready().then(stop, stop)
  view.onJoined()
  return coord
}

/** Creates the factory that opens this process's sessions with the member that all processes on the machine share. */
function sessionFactoryOf(
  runner: HostFinder,
  options: Pick<RemoteConnectorOptions, 'clock' | 'entropy' | 'greeted'>,
  pid: number,
): SessionFactory {
  const connector = new RemoteConnector({
    ...options,
    dial: (signal) => runner.dial(signal),
    isOnlyMember: true,
  })
  return {
    open: (opening, deliver) => connector.open({ ...opening, clientPid: pid }, deliver),
  }
}

/**
 * Returns a warning if this process's network options differ from those of the process that hosts the member. The
 * options must match, because any process may take over the member.
 */
function differenceOf({ pid, network: theirs }: MemberView, own: NetworkOptions): string | undefined {
  const names = (['listen', 'name', 'advertise', 'peers'] as const).filter((name) => theirs?.[name] !== own[name])
  if (names.length === 0) return undefined
  const parts = names.map((name) => `${name}: ${own[name] ?? 'none'} instead of ${theirs?.[name] ?? 'none'}`)
  return `this process and process ${pid}, which hosts the shared member, have different options (${parts.join('; ')}). The member's configuration will change if this process becomes the host: use the same options in all processes`
}

/**
 * Counts how many times this process has joined each shared member. The host subtracts this count from its connection
 * count to find out how many connections belong to other processes. Process ids cannot be used for this, because
 * processes in different containers that share a directory often have the same pid.
 */
const joins = new Map<string, number>()

const localJoinCount = (directory: string): number => joins.get(directory) ?? 0

/**
 * Increments the join count for the member in `directory`. Returns an idempotent function that decrements the count
 * again.
 */
function registerLocalJoin(directory: string): () => void {
  joins.set(directory, localJoinCount(directory) + 1)
  let isRegistered = true
  return () => {
    if (!isRegistered) return
    isRegistered = false
    const remaining = localJoinCount(directory) - 1
    if (remaining === 0) joins.delete(directory)
    else joins.set(directory, remaining)
  }
}
