/**
 * Warnings for options whose blank value, as from an empty environment variable, makes Node.js give less protection.
 * The values keep their effect, because a deployment may rely on it.
 */
import { emitWarning } from '../../lib/system/warnings.ts'

export function warnOfBlankHost(option: string, host: string | null | undefined): void {
  if (host !== '' && host !== null) return
  emitWarning(
    'COORD_WARN_BLANK_OPTION',
    `${option} is blank, so the server listens on all network interfaces. Pass '127.0.0.1' to serve only this machine, or '0.0.0.0' or '::' if you intend that`,
  )
}

/** `optional` is the option that the caller can omit in order to trust the public authorities. */
export function warnOfBlankCa(call: string, ca: unknown, optional: string = 'tls.ca'): void {
  if (ca !== '') return
  emitWarning(
    'COORD_WARN_BLANK_OPTION',
    `tls.ca of ${call} is blank, so certificates from every public authority are trusted. Pass your authority's certificate, or omit ${optional} if you intend that`,
  )
}
