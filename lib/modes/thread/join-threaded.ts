/**
 * Implements `joinEnsemble({ thread })`: the member runs in a worker thread, and the client stays in the calling
 * thread.
 */

import { channel } from 'node:diagnostics_channel'
import type { Worker } from 'node:worker_threads'
import { asListener } from '../../api/events/emit.ts'
import { pickOptions } from '../../api/options/join-option-scopes.ts'
import type { JoinOptions } from '../../api/options/join-options.ts'
import { codecOf } from '../../api/values/values.ts'
import { defaultJoinTimeoutMs, Joining } from '../../api/waiting/joining.ts'
import type { WaitListener } from '../../api/waiting/report-waiting.ts'
import { CoordError } from '../../base/errors.ts'
import { Coord, type CoordParts } from '../../coord/coord.ts'
import { MemberMetrics } from '../../runtime/metrics.ts'
import { bootClock } from '../../runtime/time/boot-clock.ts'
import { abortError } from '../../system/aborts.ts'
import { monotonicNow, threadsNow } from '../../system/ambient.ts'
import { hasSystemWideHrtime } from '../../system/platform.ts'
import { emitWarning, type Warning } from '../../system/warnings.ts'
import { MemberProxy } from '../member-proxy/member-proxy.ts'
import { relayLease } from './lease-relay.ts'
import { pulse, pulseBytes } from './main-clock.ts'
import { MemberThread } from './member-thread.ts'
import { errorOf, type ThreadData, type ThreadReport, UnloadedModule } from './messages.ts'
import { movableOptions } from './movable-options.ts'
import { ThreadConnector } from './thread-connector.ts'

interface ThreadedContext {
  readonly parts: Omit<CoordParts, 'member' | 'life'>
  /**
   * Registers this process for liveness detection and returns its incarnation id. Called before the worker thread
   * starts, so that the thread inherits the id.
   */
  readonly beginIncarnation: () => string | undefined
  readonly fileStorage: ThreadData['fileStorage']
  readonly onWaiting: WaitListener
  readonly start: (data: ThreadData) => Worker
  /** Called when the member's thread has exited or failed to start. */
  readonly closed: () => void
}

/**
 * How many times per `stallAllowanceMs` the main thread writes a heartbeat timestamp to show that its event loop is
 * running.
 */
const pulsesPerAllowance = 5
const pulseMaxMs = 1000
/**
 * The main thread's heartbeat interval during startup, on runtimes whose threads share no clock. The member's thread
 * uses the frequent timestamps to calibrate its estimate of the main thread's clock.
 */
const calibrationPulseMs = 5

export async function joinThreaded(options: JoinOptions, context: ThreadedContext): Promise<Coord<unknown>> {
  try {
    return await join(options, context, false)
  } catch (error) {
    if (!(error instanceof UnloadedModule)) throw error
    return join(options, context, true)
  }
}

async function join(options: JoinOptions, context: ThreadedContext, hasPreloads: boolean): Promise<Coord<unknown>> {
  const { signal, thread, waitFor = 'quorum', bootstrap, sessionTimeoutMs } = options
  const { parts, fileStorage } = context
  const codec = codecOf(options.valueEncoding)
  const { clock, entropy, timeoutMs } = parts
  const { stallAllowanceMs = timeoutMs } = options
  const given = pickOptions(options, () => true)
  const movable = movableOptions({ ...given, bootstrap: undefined, ...(fileStorage && { storage: undefined }) })
  if (signal?.aborted === true) throw abortError(signal)
  const incarnation = context.beginIncarnation()
  const memory = new SharedArrayBuffer(pulseBytes)
  const intervalMs = Math.min(pulseMaxMs, stallAllowanceMs / pulsesPerAllowance)
  const pulseTimer = pulse(memory, clock, intervalMs, () => bootClock.suspendedMs)
  const module = thread instanceof URL ? thread.href : undefined
  const ownMs = monotonicNow()
  // Compute the offset between the system-wide clock and the main thread's clock. The system-wide clock is read second,
  // so any delay between the two readings makes the member's thread underestimate the main thread's time, which is
  // safe.
  const originMs = hasSystemWideHrtime() ? threadsNow() - ownMs : undefined
  const calibration =
    originMs === undefined ? pulse(memory, clock, calibrationPulseMs, () => bootClock.suspendedMs) : undefined
  const leaseRelay = bootstrap && relayLease(bootstrap)
  const closed = (): void => {
    leaseRelay?.close()
    pulseTimer.cancel()
    calibration?.cancel()
    context.closed()
  }
  let runner: MemberThread
  try {
    const data = { options: movable, fileStorage, module, hasPreloads, stallAllowanceMs, originMs, pulse: memory }
    runner = new MemberThread(
      context.start({ ...data, execArgv: process.execArgv, sessionTimeoutMs, lease: leaseRelay?.endpoint }),
    )
  } catch (error) {
    closed()
    throw error
  }
  const joining = new Joining()
  let isJoined = false
  let joinDelayMs = 0
  const onFailed = (error: Error): void => {
    if (isJoined && error instanceof CoordError) coord.onFailed(error)
    else joining.fail(error)
  }
  const onProgress = asListener(options.onProgress)
  let connector: ThreadConnector | undefined
  const member = new MemberProxy<ThreadReport>({
    clock,
    runner,
    name: options.name ?? '',
    metrics: new MemberMetrics(),
    createSessionFactory: (watched) => {
      connector = new ThreadConnector({ clock: watched, entropy, dial: () => runner.dial() })
      return connector
    },
    onMessage: (message) => {
      switch (message.kind) {
        case 'view':
          joinDelayMs = message.joinDelayMs ?? 0
          calibration?.cancel()
          runner.audit()
          break
        case 'waiting':
          context.onWaiting(message.reason, message.waitedMs)
          break
        case 'warning':
          emitWarning(message.warning.code, message.warning.message, message.warning.detail)
          break
        case 'progress':
          view.onProgress(message.progress)
          onProgress?.(message.progress)
          break
        case 'diagnosed':
          // Republish the worker thread's diagnostic message, because subscribers listen in the main thread. Warnings
          // are passed to `coord.member` instead, which publishes them on the diagnostics channel itself.
          if (message.name === 'embedded-coord:warning') {
            const warning = message.message as Warning
            view.onWarning(warning.message, warning.code)
          } else channel(message.name).publish(message.message)
          break
        default:
          onFailed(errorOf(message.error))
      }
    },
  })
  const { view } = member
  const coord = new Coord<unknown>({ ...parts, life: incarnation, member }, view, codec)
  void runner.ended.then((reason) => {
    connector?.close(reason)
    closed()
    onFailed(new CoordError('COORD_SYSTEM_ERROR', reason))
  })
  // Compute the join timeout lazily. Its default depends on `replaceAfterMs`, which may be configured inside the worker
  // thread and is unknown here until the member's first status update.
  const joinTimeoutMs = (): number =>
    options.joinTimeoutMs ?? defaultJoinTimeoutMs(member.bootstrapLease?.replaceAfterMs)
  const initialMs = joinTimeoutMs()
  const extensionMs = (): number => joinTimeoutMs() - initialMs + joinDelayMs
  const late = (): Error => new CoordError('COORD_TIMEOUT', `did not join an ensemble within ${joinTimeoutMs()} ms`)
  const isProgressing = (): boolean =>
    options.joinTimeoutMs === undefined && member.bootstrapLease?.archive?.isRestoring === true
  await joining.wait(
    coord,
    { clock, signal, timeoutMs: initialMs + lateMs, extensionMs, isProgressing, late },
    async (cut) => {
      await member.settled
      if (waitFor === 'quorum') await coord.ready({ signal: cut })
    },
  )
  isJoined = true
  view.onJoined()
  return coord
}

/**
 * The extra time added to the join timeout in the main thread, so that the member's thread times out first and reports
 * the reason.
 */
const lateMs = 1000
