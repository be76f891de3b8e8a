/**
 * The control messages between the main thread and the member's thread. Sessions, operator requests and status updates
 * use separate channels, as they do between processes (modes/member-proxy/member-view.ts).
 */

import type { MessagePort } from 'node:worker_threads'
import type { JoinOptions } from '../../api/options/join-options.ts'
import { CoordError, type ErrorCode } from '../../base/errors.ts'
import type { Progress } from '../../ports/progress.ts'
import type { DiagnosticName } from '../../runtime/diagnostics.ts'
import type { Warning } from '../../system/warnings.ts'
import type { LeaseEndpoint } from './lease-relay.ts'

/** The `workerData` of the member's thread. */
export interface ThreadData {
  /** The member's options that survive structured cloning. */
  readonly options: JoinOptions
  /** The arguments from which the thread recreates a `FileStorage`. */
  readonly fileStorage: { readonly directory: string; readonly segmentBytes: number } | undefined
  /**
   * The URL of a module from which the worker thread imports additional `joinEnsemble` options. It is used for options
   * that cannot be cloned between threads.
   */
  readonly module: string | undefined
  /** Whether the process's preloaded modules (`--require`, `--import`) also run in the thread. */
  readonly hasPreloads: boolean
  /** The flags of the process. */
  readonly execArgv?: readonly string[] | undefined
  readonly stallAllowanceMs: number
  /** The main thread's `sessionTimeoutMs` option, which the member's thread checks against `replaceAfterMs`. */
  readonly sessionTimeoutMs?: number | undefined
  /**
   * The message port through which the worker thread calls a `BootstrapLease` object that lives in the main thread. Set
   * only if that object was passed directly to `joinEnsemble`.
   */
  readonly lease?: LeaseEndpoint | undefined
  readonly pulse: SharedArrayBuffer
  /**
   * The value of `threadsNow()` when the main thread's clock was zero, in milliseconds. Undefined on runtimes whose
   * threads share no clock.
   */
  readonly originMs: number | undefined
}

/** A command from the main thread to the member's thread. */
export type ThreadCommand =
  | { readonly kind: 'serve'; readonly port: MessagePort }
  /** The `Coord` has begun to wait for its running work, after which the member stops. */
  | { readonly kind: 'closing' }
  /** Enables or disables the diagnostics message for each write. */
  | { readonly kind: 'audit'; readonly isWanted: boolean }
  /**
   * Notifies the member's thread that the `Coord` has started to close. The thread replies only if the remaining
   * members can no longer form a quorum. The main thread then stops waiting for a quorum and proceeds with the
   * shutdown.
   */
  | { readonly kind: 'leaving' }
  /** Closes the member. The thread exits after all writes have finished. */
  | { readonly kind: 'close'; readonly leaves: boolean; readonly timeoutMs: number | undefined }

/** A report from the member's thread, sent on the same channel as the member's status updates. */
export type ThreadReport =
  | { readonly kind: 'warning'; readonly warning: Warning }
  | { readonly kind: 'waiting'; readonly reason: string; readonly waitedMs: number }
  | { readonly kind: 'progress'; readonly progress: Progress }
  | { readonly kind: 'diagnosed'; readonly name: DiagnosticName; readonly message: object }
  /** The member failed to join, or has stopped on its own. */
  | { readonly kind: 'failed'; readonly error: PlainError }

/** The explanation that is reported when the worker script cannot be found. */
export const bundledText =
  'the worker script is missing from the bundle: mark embedded-coord as an external package (see docs/guides/worker-thread.md for an alternative). In a Node.js single executable, omit the thread option (see docs/guides/frameworks.md#single-executables)'

/** Wraps an error thrown by the `Worker` constructor. */
export function threadStartError(error: unknown): CoordError {
  const { code, message } = error as NodeJS.ErrnoException
  // `ERR_INVALID_URL` means that the library was bundled as CommonJS, where `import.meta.url` is not available to
  // locate the worker script.
  const reason = code === 'ERR_INVALID_URL' ? bundledText : message
  return new CoordError('COORD_SYSTEM_ERROR', `the member's thread failed to start: ${reason}`, { cause: error })
}

/** A cloneable form of an error. Structured clone would drop the error's class and custom fields. */
interface PlainError {
  readonly name: string
  readonly message: string
  readonly code: ErrorCode | undefined
  readonly path: string | undefined
}

export function plainError(error: unknown): PlainError {
  const { code, path } = error instanceof CoordError ? error : { code: undefined, path: undefined }
  const { name, message } = error instanceof Error ? error : { name: 'Error', message: String(error) }
  return { name, message, code, path }
}

/**
 * Signals that the options module could not be imported with preloaded modules (`--require`, `--import`) disabled. The
 * import may depend on a preloaded loader, so the join is retried with preloads enabled.
 */
export class UnloadedModule extends Error {
  override readonly name = 'UnloadedModule'
}

const classes: ReadonlyMap<string, new (message: string) => Error> = new Map<string, new (message: string) => Error>([
  ['UnloadedModule', UnloadedModule],
  ['TypeError', TypeError],
  ['RangeError', RangeError],
])

export function errorOf({ name, message, code, path }: PlainError): Error {
  if (code !== undefined) return new CoordError(code, message, { path })
  return new (classes.get(name) ?? Error)(message)
}
