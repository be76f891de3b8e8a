/**
 * The IPC messages between the CLI process and the keeper (keeper.ts), the child process that holds the lock. Also
 * defines the clock that both processes use.
 */
import { threadsNow } from '../../../lib/system/ambient.ts'
import { hasSystemWideHrtime, isLinux, systemUptime } from '../../../lib/system/platform.ts'
import type { Flags } from '../command.ts'

/** The command-line argument that makes the CLI's entry script run as the child process that holds the lock. */
export const keeperArgument = 'keep-lock'

export type ToKeeper =
  | {
      /** Acquires the lock. This is always the first message. */
      readonly kind: 'take'
      readonly path: string
      readonly waitMs: number | undefined
      readonly sessionMs: number | undefined
      /** The name of the environment variable that identifies the command's processes. */
      readonly envMarker: string
      readonly flags: Flags
      readonly environment: NodeJS.ProcessEnv
      /** The pid of the CLI process, which the ensemble reports as the lock's holder. */
      readonly pid: number
    }
  | { readonly kind: 'started'; readonly pid: number }
  /**
   * Asks the child process that holds the lock to forward a signal to the wrapped command. Signals sent to the whole
   * process group are normally skipped, because the command receives them directly. `always` forces forwarding, in case
   * the command was spawned just after the signal was sent. A command that is starting can therefore receive a signal
   * twice.
   */
  | { readonly kind: 'signal'; readonly signal: NodeJS.Signals; readonly always: boolean }
  /** Acknowledges `signalled`. It follows the CLI process's own `signal` message for the same signal, if any. */
  | { readonly kind: 'signalAcknowledged'; readonly signal: NodeJS.Signals }
  /** Acknowledges a heartbeat from the child process that holds the lock. */
  | { readonly kind: 'heard' }
  /** Releases the lock or leaves the wait queue. Sent once the command has exited or will never start. */
  | { readonly kind: 'release' }

export type FromKeeper =
  | { readonly kind: 'held'; readonly token: string; readonly lease: LockLease }
  | { readonly kind: 'certain'; readonly lease: LockLease }
  /** The keeper has received a signal, which was probably sent to the whole process group (group-signals.ts). */
  | { readonly kind: 'signalled'; readonly signal: NodeJS.Signals }
  /** The lock is lost, or the session lease is about to expire. */
  | { readonly kind: 'lost'; readonly reason: string }
  /** The lock could not be acquired or kept. `code` is the exit code for the CLI process. */
  | { readonly kind: 'failed'; readonly code: number; readonly reason: string }

export interface LockLease {
  /** The time until which the lock is guaranteed to be held, measured on the machine-wide clock `sharedNow`. */
  readonly until: number
  /** The session timeout. */
  readonly timeoutMs: number
}

/**
 * Thresholds for the time remaining on the session lease, as fractions of the session timeout. While the connected
 * member is healthy, the remaining time rarely drops below half of the timeout.
 *
 * - Below `check`, the client polls the member for a lease renewal.
 * - Below `end`, the wrapped command receives SIGTERM.
 * - Below `kill`, the wrapped command receives SIGKILL.
 */
export const leaseFractions: { readonly check: number; readonly end: number; readonly kill: number } = {
  check: 1 / 2,
  end: 1 / 3,
  kill: 1 / 6,
}

/**
 * Returns the current time in milliseconds, from a clock that is comparable across local processes and keeps running
 * during system sleep. On Linux, the system uptime is used, because `process.hrtime` stops during sleep.
 */
export const sharedNow: () => number = isLinux() || !hasSystemWideHrtime() ? () => systemUptime() * 1000 : threadsNow
