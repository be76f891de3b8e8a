/**
 * The `lock` command, which runs a program while holding a lock.
 *
 * Two processes cooperate. The CLI process (this file), which the user's shell started, runs the program on the user's
 * terminal and exits with the program's status. A helper process, the keeper (lock/keeper.ts), holds the lock. If
 * either process dies, the other terminates the program.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { constants } from 'node:os'
import { nextBackoffMs } from '../../../lib/base/backoff.ts'
import { messageOf } from '../../../lib/base/errors.ts'
import { withoutPreloads } from '../../../lib/runtime/preloads.ts'
import { clearInterval, setImmediate, setInterval, setTimeout } from '../../../lib/system/ambient.ts'
import { Deferred } from '../../../lib/system/deferred.ts'
import type { Flags, Invocation, Run } from '../command.ts'
import { exits, UsageError } from '../exits.ts'
import { afterPendingSignals } from '../lock/group-signals.ts'
import {
  type FromKeeper,
  keeperArgument,
  type LockLease,
  leaseFractions,
  sharedNow,
  type ToKeeper,
} from '../lock/messages.ts'
import { NpmShell } from '../lock/npm.ts'
import { CommandProcesses } from '../lock/processes.ts'
import { startCommand } from '../lock/start-command.ts'
import { safeLines } from '../text.ts'

/**
 * Termination signals that this process forwards to the wrapped command. A signal from the terminal, such as Ctrl-C, is
 * not forwarded: it goes to the whole process group, so the command has already received it.
 */
const endings = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const
const messages = ['SIGUSR1', 'SIGUSR2'] as const

const pollIntervalMs = 250
/**
 * The minimum session timeout. With a shorter timeout, this process and the keeper (the child process that holds the
 * lock) could not exchange heartbeats in time.
 */
const sessionMsMin = 2000
/**
 * The heartbeat timeout for the child process that holds the lock. The timeout is the smaller of `ms` milliseconds and
 * `share` times the session timeout.
 */
const keeperSilent = { ms: 3000, share: 0.3 }
/**
 * For this long after spawning the wrapped command, every termination or user signal is forwarded to it. Signals sent
 * to the whole process group are normally not forwarded, because the command receives them directly. However, the
 * command misses a group signal that was sent just before it was spawned.
 */
const startingMs = 20
/**
 * How long to wait before rechecking that all of the wrapped command's processes have exited. A process that has only
 * just started may not appear in the first listing.
 */
const invisibleMs = 100
/** The backoff between polls for child processes that outlive the command. */
const exitPollMs = { first: 5, max: 500 }
/**
 * How long to wait after the command exits before reporting its leftover child processes. Most child processes exit
 * together with the command.
 */
const leftoverMs = 300
/**
 * How long the child process that holds the lock has to release the lock and exit before it is killed. The timeout
 * allows for an unreachable ensemble, in which case the release attempt takes 2 s.
 */
const releaseMs = 10_000

export const lock: Run = async (invocation) => {
  const { args, flags, rest } = invocation
  const [command = '', ...words] = rest
  const [waitMs, timeoutMs] = [msOf(flags, 'wait', 0), msOf(flags, 'session-timeout')]
  const sessionMs = timeoutMs && Math.max(sessionMsMin, timeoutMs)
  const locked = new LockedCommand(invocation, { path: args[0] ?? '', waitMs, sessionMs, command, words })
  const { code, signal } = await locked.ended
  if (signal !== undefined) invocation.endBy(signal)
  return code
}

function msOf(flags: Flags, name: string, min: number = Number.MIN_VALUE): number | undefined {
  const text = flags[name]
  if (text === undefined) return undefined
  const seconds = text === '' ? Number.NaN : Number(text)
  if (!(seconds >= min && seconds < Number.POSITIVE_INFINITY))
    throw new UsageError(`--${name} must be a number of seconds${min === 0 ? '' : ' greater than 0'}`)
  return seconds * 1000
}

interface LockRequest {
  readonly path: string
  readonly waitMs: number | undefined
  readonly sessionMs: number | undefined
  readonly command: string
  readonly words: readonly string[]
}

/** The exit status of the command, which this process passes on as its own. */
interface Ending {
  readonly code: number
  readonly signal?: NodeJS.Signals | undefined
}

const endedBy = (signal: NodeJS.Signals): Ending => ({ code: 128 + constants.signals[signal], signal })

class LockedCommand {
  /** Resolves with the exit status once the lock has been released. */
  readonly ended: Promise<Ending>
  readonly #request: LockRequest
  readonly #note: (text: string) => void
  /**
   * The name of the environment variable that marks the command and its descendants. The name is random because `lock`
   * commands can be nested.
   */
  readonly #envMarker = `COORD_LOCK_${randomBytes(8).toString('hex')}`
  readonly #processes = new CommandProcesses(this.#envMarker)
  readonly #keeper: ChildProcess
  readonly #shell: NpmShell
  #isKeeperGone = false
  #receivedAt = sharedNow()
  #lease: LockLease = { until: 0, timeoutMs: 0 }
  #command: ChildProcess | undefined
  #isStarting = false
  /**
   * The exit status that the CLI process will exit with. It is set only once. If it is set before the lock is acquired,
   * for example by Ctrl-C, the wrapped command is never started.
   */
  #ending: Ending | undefined
  #isLost = false
  #isNotified = false
  #polledAt = sharedNow()
  #timer: NodeJS.Timeout | undefined
  readonly #finished = new Deferred<Ending>()

  constructor({ flags, environment, selfArguments, note }: Invocation, request: LockRequest) {
    const keeperArguments = [...selfArguments(), keeperArgument]
    this.#request = request
    this.#note = (text) => note(safeLines(`embedded-coord lock: ${text}`))
    this.ended = this.#finished.promise
    // Install the signal handlers before forking the process that holds the lock, so that no signal is missed.
    for (const signal of [...endings, ...messages]) process.on(signal, this.#onSignal)
    this.#shell = new NpmShell(environment)
    this.#shell.onEnd(() => this.#onSignal('SIGTERM'))
    if (this.#shell.remedy !== undefined) this.#note(this.#shell.remedy)
    const env = withoutPreloads(process.env)
    this.#keeper = spawn(process.execPath, keeperArguments, { stdio: ['ignore', 'ignore', 'ignore', 'ipc'], env })
    this.#keeper.on('message', (message) => this.#onMessage(message as FromKeeper))
    this.#keeper.once('error', (error) => this.#onKeeperGone(error.message))
    this.#keeper.once('exit', () => this.#onKeeperGone('the process that holds the lock has exited'))
    const { path, waitMs, sessionMs } = request
    this.#send({
      kind: 'take',
      path,
      waitMs,
      sessionMs,
      envMarker: this.#envMarker,
      flags,
      environment,
      pid: process.pid,
    })
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    const isMessage = (messages as readonly NodeJS.Signals[]).includes(signal)
    // Stop watching the parent shell that npm started. The CLI treats that shell's exit as a SIGTERM, so if the current
    // signal also killed the shell, the wrapped command would be signalled twice.
    if (!isMessage) this.#shell.stop()
    if (this.#command !== undefined) this.#send({ kind: 'signal', signal, always: this.#isStarting })
    else if (!isMessage) this.#end(endedBy(signal))
  }

  #onMessage(message: FromKeeper): void {
    this.#receivedAt = sharedNow()
    if (message.kind === 'failed') {
      this.#note(message.reason)
      this.#end({ code: message.code })
    } else if (message.kind === 'lost') {
      this.#lose(message.reason)
    } else if (message.kind === 'signalled') {
      afterPendingSignals(() => this.#send({ kind: 'signalAcknowledged', signal: message.signal }))
    } else {
      this.#lease = message.lease
      if (message.kind === 'certain') this.#send({ kind: 'heard' })
      // Process any queued IPC messages before starting the command. If this process was suspended, a queued message
      // may report that the lock is already lost.
      else setImmediate(() => this.#start(message.token))
    }
  }

  #start(token: string): void {
    if (this.#ending !== undefined || this.#isLost || this.#isKeeperGone) {
      this.#end({ code: exits.lockLost })
      return
    }
    const { path, command, words } = this.#request
    const env = { ...process.env, COORD_FENCING_TOKEN: token, [this.#envMarker]: path }
    const fail = (error: unknown): void => {
      this.#note(`${command} cannot be run: ${messageOf(error)}`)
      this.#end({ code: exits.lockNoCommand })
    }
    let child: ChildProcess
    try {
      child = startCommand(command, words, env)
    } catch (error) {
      // `spawn` emits an 'error' event only for the most common failures, and throws for the rest.
      fail(error)
      return
    }
    child.once('error', fail)
    if (child.pid === undefined) return
    this.#command = child
    this.#processes.root = child.pid
    this.#send({ kind: 'started', pid: child.pid })
    this.#isStarting = true
    setImmediate(() => setTimeout(() => (this.#isStarting = false), startingMs))
    this.#timer = setInterval(() => this.#poll(), pollIntervalMs)
    child.once('exit', (code, signal) => void this.#onExit(signal === null ? { code: code ?? 0 } : endedBy(signal)))
  }

  /**
   * Checks the health of the keeper, the child process that holds the lock. Terminates the wrapped command in two
   * cases: the keeper has exited, or the keeper has stopped sending heartbeats while the session lease is about to
   * expire.
   */
  #poll(): void {
    const now = sharedNow()
    // A long gap between polls means that this process was suspended. Heartbeats may still be queued, so reset the
    // heartbeat timeout.
    if (now - this.#polledAt > 4 * pollIntervalMs) this.#receivedAt = now
    this.#polledAt = now
    const { until, timeoutMs } = this.#lease
    const silentMs = Math.min(keeperSilent.ms, timeoutMs * keeperSilent.share)
    if (!this.#isKeeperGone && now - this.#receivedAt < silentMs) return
    if (this.#isKeeperGone || until - now < timeoutMs * leaseFractions.end) {
      this.#lose('the process that holds the lock is not responding')
      if (!this.#isNotified) this.#processes.end()
      this.#isNotified = true
    }
    if (until - now < timeoutMs * leaseFractions.kill) this.#processes.signal('SIGKILL')
  }

  #lose(reason: string): void {
    if (!this.#isLost && this.#command !== undefined) this.#note(`${reason}, so the command is being terminated`)
    this.#isLost = true
  }

  async #onExit(ending: Ending): Promise<void> {
    const endedAt = sharedNow()
    let isNamed = false
    let isEmpty = false
    for (let backoffMs = exitPollMs.first; ; backoffMs = nextBackoffMs(exitPollMs, backoffMs)) {
      const left = this.#processes.list()
      if (left?.length === 0) {
        // A process that is in the middle of `fork` or `exec` may be invisible, so require two empty listings in a row.
        if (isEmpty) break
        isEmpty = true
        await new Promise((resolve) => setTimeout(resolve, invisibleMs))
        continue
      }
      isEmpty = false
      if (!isNamed && sharedNow() - endedAt > leftoverMs) {
        isNamed = true
        const names =
          left?.map(({ name, pid }) => `${name} (pid ${pid})`).join(', ') ?? 'the process table cannot be read'
        this.#note(`the command has exited, but the lock stays held until its child processes exit: ${names}`)
      }
      await new Promise((resolve) => setTimeout(resolve, backoffMs))
    }
    this.#end(this.#isLost ? { code: exits.lockLost } : ending)
  }

  /**
   * Records the exit status, and tells the helper process that manages the lock to release it or cancel the pending
   * acquisition. Call this method only when the wrapped command is not running.
   */
  #end(ending: Ending): void {
    this.#ending ??= ending
    clearInterval(this.#timer)
    if (this.#isKeeperGone) {
      this.#close()
      return
    }
    this.#send({ kind: 'release' })
    setTimeout(() => this.#keeper.kill('SIGKILL'), releaseMs).unref()
  }

  #onKeeperGone(reason: string): void {
    if (this.#isKeeperGone) return
    this.#isKeeperGone = true
    if (this.#ending !== undefined) this.#close()
    else if (this.#command === undefined) {
      // The lock-holding child process may have been killed during startup by a signal to the whole process group. In
      // that case this process is about to receive the same signal, so wait briefly and let the signal determine the
      // exit status.
      setTimeout(() => {
        if (this.#ending === undefined) this.#note(reason)
        this.#end({ code: exits.lockFailed })
      }, startingMs)
    } else this.#poll()
  }

  #close(): void {
    for (const signal of [...endings, ...messages]) process.off(signal, this.#onSignal)
    this.#shell.stop()
    this.#finished.resolve(this.#ending ?? { code: exits.lockFailed })
  }

  #send(message: ToKeeper): void {
    if (this.#keeper.connected) this.#keeper.send(message, () => {})
  }
}
