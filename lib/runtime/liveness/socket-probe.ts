/**
 * Checks whether an incarnation is dead. Death is proven only if both socket files exist unchanged in a local tmpfs and
 * the kernel refuses connections to both. Every other outcome (a missing file, a full backlog, no permission, no free
 * descriptor, a closed connection) proves nothing. After a normal exit, a note replaces the files (exit-note.ts).
 */
import type { Socket } from 'node:net'
import { dial } from '../../system/local-socket.ts'
import { isRunning } from '../../system/platform.ts'
import { exitNoteOf, pidInExitNote } from './exit-note.ts'
import { fingerprintOf, type LivenessSocket, livenessPrefix } from './incarnation.ts'
import type { LivenessFiles } from './liveness-sweep.ts'

type ProbeResult =
  /**
   * The process is alive. `connection` closes when the process exits, and does not keep the local event loop running.
   */
  | { readonly type: 'alive'; readonly connection: Socket }
  | { readonly type: 'dead' }
  /** The process's socket files are not visible to this process, so its death can never be detected from here. */
  | { readonly type: 'unseen' }
  /** The probe was inconclusive and should be retried. */
  | { readonly type: 'unsure' }

export async function probe(sockets: readonly LivenessSocket[]): Promise<ProbeResult> {
  const areThere = (): boolean => sockets.every(({ path, fingerprint }) => fingerprintOf(path) === fingerprint)
  if (!areThere()) {
    const pid = sockets[0] && pidInExitNote(exitNoteOf(sockets[0].path))
    return { type: pid === undefined ? 'unseen' : isRunning(pid) ? 'unsure' : 'dead' }
  }
  let refused = 0
  for (const { path } of sockets) {
    const outcome = await dial(path)
    if (typeof outcome === 'object') return { type: 'alive', connection: outcome.unref().resume() }
    if (outcome === 'ECONNREFUSED') refused += 1
  }
  // Check the fingerprints again, because the refusal may have come from a file that was replaced during the probe.
  return { type: refused === sockets.length && areThere() ? 'dead' : 'unsure' }
}

/** Describes the liveness sockets in `directory` for the sweep. */
export function socketFilesIn(directory: string): LivenessFiles {
  const isStale = async (path: string): Promise<boolean> => {
    if (path.endsWith('-exit')) return true
    const outcome = await dial(path)
    if (typeof outcome === 'object') outcome.destroy()
    return outcome === 'ECONNREFUSED'
  }
  return { directory, prefix: livenessPrefix, isStale }
}
