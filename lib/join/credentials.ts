/** The credentials that a member needs if other machines can reach it. */
import { normalizeAddress } from '../../adapters/transport-websocket/address.ts'
import { isExposed, type ListenOnPort } from '../../adapters/transport-websocket/listener.ts'
import type { JoinOptions } from '../api/options/join-options.ts'
import { emitWarning } from '../system/warnings.ts'

/** Whoever begins a handshake gets an HMAC of the secret, and can then guess it offline. */
const secretLengthMin = 32

const isStrong = (secret: string | null): boolean => secret !== null && secret.trim().length >= secretLengthMin

/** Whether the member connects to members that have no secret. */
export const admitsWithoutSecret = (secret: JoinOptions['secret']): boolean => [secret ?? null].flat().includes(null)

/** Throws a `TypeError` unless the options protect the member, and warns of an unfinished rotation. */
export function checkCredentials(options: JoinOptions, exposed: boolean): void {
  const { listen, tls, secret, transport } = options
  // When the member listens on the application's server, the library cannot enforce TLS client authentication, so `tls`
  // alone is not enough and a secret is required.
  const hasCertificates = tls !== undefined && !(listen !== undefined && 'server' in listen)
  // Without a certificate, nobody reaches the handshake of the default transport.
  if (hasCertificates && (secret === undefined || transport === undefined)) return
  if (exposed) requireStrongSecret(options, hasCertificates)
  if ([secret ?? []].flat().some((one) => (exposed ? !isStrong(one) : one === null)))
    emitWarning(
      'COORD_WARN_WEAK_SECRET',
      'the secret option still lists null or a short secret, with which others could join: remove that entry once all members have the new secret',
    )
}

function requireStrongSecret({ listen, secret, transport }: JoinOptions, hasCertificates: boolean): void {
  // Only these members can have run without a secret, so `null` would open any other, and help none.
  const mayAddSecret =
    hasCertificates || (transport === undefined && !isExposed(listen as ListenOnPort | undefined, undefined))
  if (secret === undefined) {
    const remedy =
      transport === undefined
        ? ', use tls on a dedicated port, or listen and advertise on loopback, for example listen: { port: 7400, host: "127.0.0.1" }'
        : ', or give its transport the property exposed: false if no other machine can connect'
    const steps = '. To add a secret without downtime, deploy secret: [null, next], and then only the new one'
    throw new TypeError(
      `this member would be reachable without authentication: set secret (the same on every member)${remedy}${mayAddSecret ? steps : ''}`,
    )
  }
  if (![secret].flat().some(isStrong))
    throw new TypeError(
      `other machines can reach this member, so secret needs at least ${secretLengthMin} characters: create one with \`openssl rand -base64 32\`. To replace a secret without downtime, deploy secret: [current, next], and then only the new one`,
    )
  if (admitsWithoutSecret(secret) && !mayAddSecret)
    throw new TypeError(
      'null in secret would admit other machines without authentication: remove it, or use listen: { port } on loopback until all members have the secret',
    )
}

/** A process that shares a member builds no transport until it becomes the host, which is too late to fail. */
export function checkSharedCredentials(options: JoinOptions): void {
  const { listen, advertise } = options
  checkCredentials(options, isExposed(listen as ListenOnPort | undefined, advertise && normalizeAddress(advertise)))
}
