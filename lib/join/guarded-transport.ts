/** The rules of authentication that a member applies to every transport, including a custom one. */

import type { JoinOptions } from '../api/options/join-options.ts'
import { adapterMessageOf, withoutCredentials } from '../base/errors.ts'
import type { Connection, Transport } from '../ports/transport.ts'
import { admitsWithoutSecret } from './credentials.ts'

/**
 * Normalizes an address, and rejects one with credentials. A member shows its address to unauthenticated peers and to
 * every client, and prints the addresses of others.
 */
export function normalizedAddress(transport: Transport, address: string): string {
  let normalized: string
  try {
    normalized = transport.normalize(address)
  } catch (error) {
    const [message, shown] = [adapterMessageOf(error), withoutCredentials(String(address))]
    throw shown !== address && message.includes(address) ? new TypeError(message.split(address).join(shown)) : error
  }
  const shown = withoutCredentials(normalized)
  if (shown === normalized || !normalized.includes('://')) return normalized
  throw new TypeError(
    `an address must not contain credentials, a query or a fragment: ${shown}. Pass those to your transport instead`,
  )
}

const uncertified = 'the connection has no certificate, and tls does not apply to a custom transport: set a secret'

/**
 * Returns a member's view of its transport. Without a secret, the transport is to connect only processes of this
 * account, or peers with a certificate. An exposed custom transport never receives `tls`, although that option waives
 * the secret, so its connections without a certificate are closed here.
 */
export function guardedTransport(view: Transport, { transport, secret }: JoinOptions): Transport {
  const ownAccountOnly = admitsWithoutSecret(secret)
  const needsCertificate = ownAccountOnly && transport !== undefined && view.exposed
  const isAdmitted = (connection: Connection): boolean => {
    if (!needsCertificate || connection.certificate) return true
    connection.open({ frame: () => {}, closed: () => {} })
    connection.close(uncertified)
    return false
  }
  const guards: Pick<Transport, 'normalize' | 'listen' | 'dial'> = {
    normalize: (address) => normalizedAddress(view, address),
    listen: (accept, limits, onRejected) =>
      view.listen(
        (connection) =>
          isAdmitted(connection) ? accept(connection) : onRejected?.(connection.remoteAddress, uncertified),
        { ...limits, ownAccountOnly, ...(ownAccountOnly && secret !== undefined && { isAddingSecret: true }) },
        onRejected,
      ),
    dial: (address, limits, signal) => {
      const dialing = view.dial(address, { ...limits, ownAccountOnly }, signal)
      if (!needsCertificate) return dialing
      return dialing.then((connection) =>
        isAdmitted(connection) ? connection : Promise.reject(new Error(uncertified)),
      )
    },
  }
  return Object.assign(Object.create(view) as Transport, guards)
}
