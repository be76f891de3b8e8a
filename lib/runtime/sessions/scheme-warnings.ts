/** Reports the errors of custom authentication schemes to the member's process. A client learns only that it failed. */
import { adapterMessageOf } from '../../base/errors.ts'
import { printable } from '../../base/foreign-text.ts'
import { ReportThrottle } from '../../base/report-throttle.ts'
import type { Clock } from '../../ports/clock.ts'

export type SchemeErrorListener = (scheme: string, error: unknown, credentials: Uint8Array) => void

export function schemeWarnings(clock: Clock, warn: (message: string) => void): SchemeErrorListener {
  // The application's schemes are the only causes.
  const reports = new ReportThrottle(Number.POSITIVE_INFINITY)
  return (scheme, error, credentials) => {
    // Any other value may be the credentials in another form, or have no text at all.
    const message = error instanceof Error || typeof error === 'string' ? adapterMessageOf(error) : 'no message'
    if (!reports.isDue(scheme, clock.now())) return
    const reason = withoutCredentials(`${message}`, new TextDecoder().decode(credentials))
    warn(`the authentication scheme ${scheme} rejected a login with an error: ${reason}`)
  }
}

/** An error may quote all of the credentials, the password of `user:password`, or an excerpt, as `JSON.parse` does. */
function withoutCredentials(message: string, credentials: string): string {
  const password = credentials.slice(credentials.indexOf(':') + 1)
  const forms = password.length < 3 ? [] : [password, encodeURIComponent(password)]
  const text = printable(forms.reduce((rest, form) => rest.replaceAll(form, '***'), message))
  // In a URL, a word can follow an escape such as %20.
  return text.replace(/%[\dA-Fa-f]{2}|[\p{L}\p{N}]{3,}/gu, (word) => (credentials.includes(word) ? '***' : word))
}
