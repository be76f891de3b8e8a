/** The CLI's exit codes (see docs/reference/commands.md), and the mapping from errors to exit codes. */
import { CoordError, type ErrorCode } from '../../lib/base/errors.ts'

export const exits = {
  ok: 0,
  error: 1,
  noQuorum: 2,
  noNode: 3,
  badVersion: 4,
  denied: 5,
  otherEnsemble: 6,
  usage: 64,
  /**
   * Exit codes for failures of `lock` itself. They are chosen to be distinguishable from the usual exit codes of the
   * wrapped command.
   */
  lockFailed: 70,
  lockBusy: 71,
  lockNoQuorum: 72,
  lockDenied: 73,
  lockNoCommand: 74,
  lockLost: 75,
} as const

export type ExitsByCode = Readonly<Partial<Record<ErrorCode, number>>>

const byCode: ExitsByCode = {
  COORD_NO_QUORUM: exits.noQuorum,
  COORD_CONNECTION_LOSS: exits.noQuorum,
  COORD_MAJORITY_LOST: exits.noQuorum,
  COORD_NO_NODE: exits.noNode,
  COORD_BAD_VERSION: exits.badVersion,
  COORD_NO_AUTH: exits.denied,
  COORD_AUTH_FAILED: exits.denied,
  COORD_ACCESS_DENIED: exits.denied,
}

/** An invalid command line. The message describes the problem and the correct usage. */
export class UsageError extends TypeError {}

export function exitOf(error: unknown, codes: ExitsByCode = byCode, otherwise: number = exits.error): number {
  if (error instanceof TypeError || error instanceof RangeError) return exits.usage
  return error instanceof CoordError ? (codes[error.code] ?? otherwise) : otherwise
}
