/**
 * Requires gateway clients to authenticate, like ZooKeeper's `enforce.auth.enabled` and `enforce.auth.schemes`.
 * Specific identities can be required too. Requiring only the `digest` scheme would keep nobody out, because that
 * scheme accepts any user name and password.
 */
import type { Identity } from '../../lib/ports/session-link.ts'

/** An entry of `requireAuth`: a scheme name, which accepts any identity in that scheme, or a specific identity. */
export type RequiredAuth = string | Identity

/** Decides whether a client with these identities may send requests other than authentication. */
export type Admission = (identities: readonly Identity[]) => boolean

/** Schemes that cannot be required, because clients do not authenticate with them. */
const unproven: ReadonlySet<string> = new Set(['ip', 'world', 'auth'])

/** Whether `requireAuth` keeps unauthenticated peers out. The schemes `digest` and `scrypt` accept any user and password. */
export const needsCredentials = (required: readonly RequiredAuth[] | undefined): boolean =>
  required?.every((requirement) => requirement !== 'digest' && requirement !== 'scrypt') === true

/** Builds the admission check for `requireAuth`. Throws a TypeError for a requirement that no client could meet. */
export function admissionOf(required: readonly RequiredAuth[] | undefined, certifies: boolean): Admission {
  if (required === undefined) return () => true
  if (!Array.isArray(required) || required.length === 0)
    throw new TypeError("requireAuth must list schemes or identities, such as ['x509']")
  const requirements = required.map((requirement: unknown) => {
    const { scheme, id } = (
      typeof requirement === 'string' ? { scheme: requirement } : (requirement ?? {})
    ) as Partial<Identity>
    const isComplete = typeof requirement === 'string' || (typeof id === 'string' && id !== '')
    if (typeof scheme !== 'string' || scheme === '' || !isComplete)
      throw new TypeError('each entry of requireAuth must be the name of a scheme, or { scheme, id }')
    if (unproven.has(scheme))
      throw new TypeError(`requireAuth cannot contain ${scheme}, because clients do not authenticate with that scheme`)
    if (scheme === 'x509' && !certifies)
      throw new TypeError('requireAuth contains x509, which requires tls.requestCert and tls.ca')
    return { scheme, id }
  })
  return (identities) =>
    identities.some(
      (requirement) =>
        requirement.scheme === 'super' ||
        requirements.some(
          ({ scheme, id }) => scheme === requirement.scheme && (id === undefined || id === requirement.id),
        ),
    )
}
