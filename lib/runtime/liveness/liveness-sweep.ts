/**
 * Deletes the liveness files (sockets or PID files) that crashed processes have left behind.
 *
 * These files are the proof of a crash. Any ensemble that the process used may still need the proof, including an
 * ensemble whose store is closed right now, so no member can know that the files are obsolete. They are therefore kept
 * for a long time. That time counts from the death, which the files do not record. The first sweep that finds a process
 * dead records the time in the name of an empty file: `<prefix><process name>-dead-<milliseconds since the epoch>`.
 */
import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout, wallNow } from '../../system/ambient.ts'
import { removeQuietly } from '../../system/own-file.ts'

const hourMs = 3_600_000

export const sweepLimits = {
  /** How long the files of a dead process are kept. */
  retentionMs: 7 * 24 * hourMs,
  /** The number of most recently found dead processes that `retentionMs` applies to. It bounds a crash loop's files. */
  retainedMax: 1000,
  /** The retention for all other dead processes: the longest session timeout. */
  retentionMinMs: hourMs,
  /** The maximum number of processes that one sweep probes. */
  probesMax: 1000,
} as const

/** Describes the liveness files in one directory. */
export interface LivenessFiles {
  readonly directory: string
  /** The start of each file's name, which continues with the process's random name. */
  readonly prefix: string
  /** Whether the file no longer belongs to a running process. */
  isStale(path: string): boolean | Promise<boolean>
}

interface ProcessFiles {
  /** The common start of the paths. */
  readonly base: string
  readonly proofs: string[]
  readonly marks: string[]
  /** The time in the newest mark, or undefined if there is no mark. */
  deadSince?: number
}

/** Sweeps soon, and then every hour until the process exits. */
export function startSweeping(files: LivenessFiles, delayMs: number = 200): void {
  setTimeout(() => void sweep(files).then(() => startSweeping(files, hourMs)), delayMs).unref()
}

/** Runs one sweep. Never rejects. */
export async function sweep(files: LivenessFiles, nowMs: number = wallNow()): Promise<void> {
  const { retentionMs, retainedMax, retentionMinMs, probesMax } = sweepLimits
  const all = await listProcesses(files)
  const expired = all
    .filter(({ deadSince }) => deadSince !== undefined)
    .sort((a, b) => (b.deadSince ?? 0) - (a.deadSince ?? 0))
    .filter(({ deadSince = 0 }, rank) => nowMs - deadSince > (rank < retainedMax ? retentionMs : retentionMinMs))
  const unmarked = all.filter(({ deadSince }) => deadSince === undefined)
  for (const { base, proofs, marks } of [...expired, ...unmarked].slice(0, probesMax)) {
    // A marked process is probed again, because a process that is still creating its files can appear dead.
    const isDead = await areStale(files, proofs)
    if (marks.length > 0) for (const path of isDead ? [...proofs, ...marks] : marks) removeQuietly(path)
    else if (isDead) await writeFile(`${base}-dead-${Math.floor(nowMs)}`, '', { flag: 'wx' }).catch(() => {})
  }
}

async function areStale(files: LivenessFiles, paths: readonly string[]): Promise<boolean> {
  try {
    for (const path of paths) if (!(await files.isStale(path))) return false
    return true
  } catch {
    return false
  }
}

async function listProcesses({ directory, prefix }: LivenessFiles): Promise<readonly ProcessFiles[]> {
  const pattern = new RegExp(`^(?<base>${prefix}[0-9a-f]{32})(?:-[ab]|-exit|-dead-(?<time>\\d{1,15}))?$`)
  const processes = new Map<string, ProcessFiles>()
  for (const name of await readdir(directory).catch(() => [])) {
    const { base, time } = pattern.exec(name)?.groups ?? {}
    if (base === undefined) continue
    const found = processes.get(base) ?? { base: join(directory, base), proofs: [], marks: [] }
    processes.set(base, found)
    if (time === undefined) found.proofs.push(join(directory, name))
    else {
      found.marks.push(join(directory, name))
      found.deadSince = Math.max(found.deadSince ?? 0, Number(time))
    }
  }
  return [...processes.values()]
}
