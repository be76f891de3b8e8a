/** Translates the connection errors of the Node.js client into messages that give the cause and a remedy. */
import { explainError } from '../transport-websocket/explain.ts'

/**
 * The likely cause of a rejected WebSocket upgrade, by HTTP status. The response may come from `serveClients` or from
 * an unrelated server.
 */
const statusExplanations: Readonly<Record<string, string>> = {
  400: 'this URL is not a client endpoint: connect to the port and path on which serveClients() listens',
  401: 'a proxy requires credentials, or has rejected them: check the headers option of connect',
  403: 'serveClients requires the authenticate option for clients on other hosts or behind a proxy',
  404: 'there is no client endpoint at this URL: check that its path matches the path option of serveClients',
  503: 'it has too many connections',
}

const proxyHint = '. A proxy may also have rejected the credentials of this client'
/** nginx completes the TLS handshake, and then reports a missing or invalid client certificate with status 400. */
const certificateHint = '. A proxy may also require a valid client certificate'

const untrustedCodes: ReadonlySet<string> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
])

interface Attempt {
  /** The option with which the user passes a CA. */
  readonly caOption?: string
  /** Whether the request had an `Origin` header. */
  readonly hasOrigin?: boolean | undefined
}

const originExplanation = "the client's Origin header is not allowed by the origins option of serveClients"

export function explain(address: string, error: unknown, { caOption = 'tls.ca', hasOrigin }: Attempt = {}): string {
  // A browser-style WebSocket, such as jsdom's, provides no error object.
  if (error === undefined)
    return `cannot connect to ${address}: the server is unreachable, or this page's origin is not allowed by the origins option of serveClients`
  const { message, code = '' } = error as NodeJS.ErrnoException
  const status = /^Unexpected server response: (\d+)/.exec(message)?.[1]
  if (status !== undefined) {
    const why = status === '403' && hasOrigin === true ? originExplanation : statusExplanations[status]
    const proxy = status === '403' ? proxyHint : status === '400' && address.startsWith('wss:') ? certificateHint : ''
    return `${address} refuses the connection (HTTP status ${status})${why === undefined ? '' : `: ${why}`}${proxy}`
  }
  if (untrustedCodes.has(code))
    return `this process does not trust the certificate of ${address} (${message}): pass its CA as ${caOption}, or start the process with NODE_EXTRA_CA_CERTS=<file of its CA>`
  if (/_ALERT_(CERTIFICATE_\w+|BAD_CERTIFICATE|UNKNOWN_CA)$/.test(code))
    return `${address} requires a valid client certificate (${code})`
  return explainError(address, error as Error)
}
