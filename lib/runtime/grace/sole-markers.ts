/**
 * Marker files for running members that alone form a quorum and have served clients. A marker is an empty file whose
 * name identifies its process. It needs no renewal, so it also covers a stalled process.
 *
 * A marker only makes founders start their servers before they bootstrap. A stale marker, for example after the reuse
 * of a PID, therefore blocks no member, and a marker counts until its process is proven dead.
 */
import { randomBytes } from 'node:crypto'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isAbsent, isDenied } from '../../base/system-errors.ts'
import { removeQuietly, textOfOwnFile } from '../../system/own-file.ts'
import { isRunning, mayInspectSystem, pidNamespace } from '../../system/platform.ts'
import { warnOfUnprotectedRestart } from './unprotected-restart.ts'

const namePattern = /^coord-sole-(\d+)-(\d+)-[\da-f]+$/

/** Creates a marker in the first writable directory. Returns a function that deletes it. */
export function writeSoleMarker(directories: readonly string[]): () => void {
  // Delete stale markers, because no founder may ever start on this machine.
  for (const directory of directories) scanSoleMarkers(directory)
  const name = `coord-sole-${pidNamespace() ?? '0'}-${process.pid}-${randomBytes(6).toString('hex')}`
  let failure: unknown
  for (const directory of directories) {
    const path = join(directory, name)
    try {
      writeFileSync(path, '', { mode: 0o600, flag: 'wx' })
      return () => removeQuietly(path)
    } catch (error) {
      failure = error
    }
  }
  warnOfUnprotectedRestart(`cannot record lock holders in ${directories.join(' or ')}`, failure)
  return () => {}
}

/** Deletes this user's markers of dead processes, and returns whether any marker may remain. */
export function scanSoleMarkers(directory: string): boolean {
  let hasMarker = false
  try {
    for (const name of readdirSync(directory)) {
      const [, namespace, pid] = namePattern.exec(name) ?? []
      if (pid === undefined) continue
      const path = join(directory, name)
      if (textOfOwnFile(path) === undefined) continue
      if (namespace === (pidNamespace() ?? '0') && mayInspectSystem() && !isRunning(Number(pid))) removeQuietly(path)
      else hasMarker = true
    }
  } catch (error) {
    if (!isAbsent(error) && !isDenied(error)) return true
  }
  return hasMarker
}
