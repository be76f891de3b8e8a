/**
 * Proves the death of a process that has ended normally. Node.js then closes the liveness sockets and deletes their
 * files. Keeping the files would be unsafe, because pending writes and addons still run after the sockets have closed.
 * The process leaves its PID beside them instead, and is dead once that PID is gone.
 *
 * The note is a symbolic link, which appears atomically and takes no page of the tmpfs.
 */
import { lstatSync, readlinkSync, symlinkSync } from 'node:fs'
import { pidNamespace } from '../../system/platform.ts'

export const exitNoteOf = (socketPath: string): string => socketPath.replace(/-[ab]$/, '-exit')

export function writeExitNote(path: string): void {
  try {
    const namespace = pidNamespace()
    if (namespace !== undefined) symlinkSync(`${namespace}-${process.pid}`, path)
  } catch {
    // The sessions then end by their timeouts.
  }
}

/** Returns undefined unless the note is from this user and this PID namespace. */
export function pidInExitNote(path: string): number | undefined {
  try {
    if (lstatSync(path).uid !== process.getuid?.()) return undefined
    const [, namespace, pid] = /^(\d+)-([1-9]\d*)$/.exec(readlinkSync(path)) ?? []
    return pid !== undefined && namespace === pidNamespace() ? Number(pid) : undefined
  } catch {
    return undefined
  }
}
