/**
 * Liveness detection on macOS and Windows, based on a PID file. The process is dead if no process with that PID exists.
 * If the PID has been reused, death cannot be proven and the sessions expire by their timeouts.
 *
 * The check is valid only on the same machine and within the same boot, because a copied disk contains the same files.
 * The file therefore records the host name and the boot time.
 */
import { randomBytes } from 'node:crypto'
import { lstatSync, unlinkSync, writeFileSync } from 'node:fs'
import { hostname, uptime } from 'node:os'
import { join } from 'node:path'
import type { Clock, Timer } from '../../ports/clock.ts'
import { wallNow } from '../../system/ambient.ts'
import { textOfOwnFile } from '../../system/own-file.ts'
import { isRunning } from '../../system/platform.ts'
import type { LivenessState } from './liveness-probe.ts'
import type { LivenessFiles } from './liveness-sweep.ts'

const prefix = 'coord-process-'
const pollMs = 250
/** The tolerance when comparing boot times, which shift when the wall clock is adjusted. */
const startToleranceMs = 5000

interface Content {
  readonly pid: number
  readonly host: string
  /** The machine's boot time, in milliseconds since the Unix epoch. */
  readonly startedAt: number
}

export interface LivenessFile {
  readonly path: string
  readonly fingerprint: string
}

const hostStart = (): number => wallNow() - uptime() * 1000

/** Creates this process's PID file and returns its incarnation, or undefined if the directory is not writable. */
export function createLivenessFile(directory: string): string | undefined {
  const name = randomBytes(16).toString('hex')
  const path = join(directory, `${prefix}${name}`)
  try {
    const content: Content = { pid: process.pid, host: hostname(), startedAt: hostStart() }
    writeFileSync(path, JSON.stringify(content), { flag: 'wx', mode: 0o600 })
    return `file-${name}:${fingerprintOf(path)}`
  } catch {
    return undefined
  }
}

/**
 * Returns an incarnation's PID file, or undefined if it does not use one. The string is validated because it comes from
 * the log and becomes part of a path.
 */
export function livenessFileOf(incarnation: string, directory: string): LivenessFile | undefined {
  const { name, mark: fingerprint } =
    /^file-(?<name>[0-9a-f]{32}):(?<mark>[0-9a-z.]{1,40})$/.exec(incarnation)?.groups ?? {}
  return name === undefined || fingerprint === undefined
    ? undefined
    : { path: join(directory, `${prefix}${name}`), fingerprint }
}

/** Implements `LivenessProbe.watch` by polling the PID in a liveness file. */
export function watchLivenessFile(file: LivenessFile, clock: Clock, found: (state: LivenessState) => void): () => void {
  const pid = pidIn(file)
  let reported: LivenessState | undefined
  let timer: Timer = clock.setTimer(0, poll)
  function poll(): void {
    const state = pid === undefined ? 'unseen' : isRunning(pid) ? 'alive' : 'dead'
    if (state === 'alive') timer = clock.setTimer(pollMs, poll)
    if (state !== reported) found(state)
    reported = state
  }
  return () => timer.cancel()
}

export function removeLivenessFile({ path, fingerprint }: LivenessFile): void {
  try {
    if (fingerprintOf(path) === fingerprint) unlinkSync(path)
  } catch {
    // Another process has already deleted the file.
  }
}

/** Returns the PID in the file, or undefined unless the file was written on this machine since its last boot. */
function pidIn({ path, fingerprint }: LivenessFile): number | undefined {
  try {
    if (fingerprintOf(path) !== fingerprint) return undefined
    const { pid, host, startedAt } = JSON.parse(textOfOwnFile(path) ?? '') as Content
    const isHere = host === hostname() && Math.abs(startedAt - hostStart()) <= startToleranceMs
    return isHere && Number.isInteger(pid) && pid > 0 ? pid : undefined
  } catch {
    return undefined
  }
}

/** Returns a fingerprint (inode number and birth time) that distinguishes the file from any copy. */
function fingerprintOf(path: string): string {
  const { ino, birthtimeNs } = lstatSync(path, { bigint: true })
  return `${ino.toString(36)}.${birthtimeNs.toString(36)}`
}

/** Describes the PID files in `directory` for the sweep. */
export function pidFilesIn(directory: string): LivenessFiles {
  const isStale = (path: string): boolean => {
    const pid = pidIn({ path, fingerprint: fingerprintOf(path) })
    return pid === undefined || !isRunning(pid)
  }
  return { directory, prefix, isStale }
}
