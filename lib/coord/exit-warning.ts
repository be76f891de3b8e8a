/** Warns if `unref()` lets the process end in the middle of a write, which it would otherwise do with exit code 0. */
import { emitWarningAtExit } from '../system/warnings.ts'

interface Writer {
  readonly hasUnansweredWrite: boolean
}

const unreferenced = new Set<Writer>()

function warnOfUnansweredWrites(): void {
  if (![...unreferenced].some((coord) => coord.hasUnansweredWrite)) return
  emitWarningAtExit(
    'COORD_WARN_UNANSWERED_WRITE',
    'the process is ending after unref() with an unanswered write, which may be lost. Call unref() after the last write, or close() instead',
  )
}

export function setExitWarning(coord: Writer, isEnabled: boolean): void {
  if (isEnabled && unreferenced.size === 0) process.on('exit', warnOfUnansweredWrites)
  if (isEnabled) unreferenced.add(coord)
  else if (unreferenced.delete(coord) && unreferenced.size === 0) process.off('exit', warnOfUnansweredWrites)
}
