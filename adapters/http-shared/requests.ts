/**
 * Classifies the sender of an HTTP request from its headers and socket. All of the library's servers use these checks.
 *
 * The checks can prove that a request is remote or cross-origin, but never that it is local: behind a proxy, every
 * request arrives from loopback. To prove that it is local, a client presents a secret from a local file
 * (local-credential.ts).
 */
import type { IncomingMessage } from 'node:http'
import { isIP, type Socket } from 'node:net'

/** The parts of a request that are used to classify its sender. */
export interface Sent extends Pick<IncomingMessage, 'headers'> {
  readonly socket: {
    readonly remoteAddress?: string | undefined
    readonly localPort?: number | undefined
    /** Set on a TLS socket. */
    readonly encrypted?: boolean | undefined
  }
}

/** Whether `host` is a loopback address or `localhost`. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^(?:::ffff:)?127\.\d+\.\d+\.\d+$/.test(host)
}

const forwardingHeaders = [
  'forwarded',
  'x-forwarded-for',
  'x-forwarded-host',
  'x-forwarded-proto',
  'x-real-ip',
  'via',
] as const

/**
 * Whether the request has a proxy forwarding header. Many proxies add none, so `false` does not imply a direct
 * connection.
 */
export const isForwarded = ({ headers }: Pick<Sent, 'headers'>): boolean =>
  forwardingHeaders.some((name) => headers[name] !== undefined)

/**
 * Whether the request could be from a local process: it arrived over loopback, was not forwarded, and was not sent by a
 * web page.
 */
export function mayBeLocal(request: Sent): boolean {
  return isLoopback(request.socket.remoteAddress ?? '') && !isForwarded(request) && !isFromPage(request)
}

/**
 * Whether a web page sent the request. Browsers set `Origin` or `Sec-Fetch-Site` on such requests. Navigating to a URL
 * that the user typed does not count.
 */
export function isFromPage({ headers }: Pick<Sent, 'headers'>): boolean {
  const site = headers['sec-fetch-site']
  return (
    headers.origin !== undefined ||
    headers['sec-websocket-origin'] !== undefined ||
    (site !== undefined && site !== 'none')
  )
}

/**
 * Whether the `Host` header is a loopback address or a `localhost` name. Any other host name that resolves to loopback
 * indicates DNS rebinding.
 */
export function namesLoopback(host: string | undefined): boolean {
  if (host === undefined) return false
  const name = nameIn(host)
  return isIP(name) !== 0 ? isLoopback(name) : /^(?:.+\.)?localhost$/.test(name)
}

/** Extracts the lower-case host name from a `Host` header, without the port or IPv6 brackets. */
export const nameIn = (host: string): string =>
  host
    .replace(/:\d*$/, '')
    .replace(/^\[|\]$/g, '')
    .toLowerCase()

/**
 * Whether the request comes from a same-origin page. An `https:` page on a plain socket is accepted, because a proxy
 * may terminate TLS. An `http:` page on a TLS connection is cross-origin.
 */
export function isOwnPage(request: Sent): boolean {
  const { origin = '', host = '' } = request.headers
  if (!URL.canParse(origin)) return false
  const page = new URL(origin)
  const isSecure = request.socket.encrypted === true || request.headers['x-forwarded-proto'] === 'https'
  const scheme = page.protocol === 'https:' || (page.protocol === 'http:' && !isSecure)
  return scheme && page.host === withoutDefaultPort(host, page.protocol) && !isRebound(request)
}

const withoutDefaultPort = (host: string, protocol: string): string =>
  host.toLowerCase().replace(protocol === 'https:' ? /:443$/ : /:80$/, '')

/**
 * Detects a DNS rebinding attack, in which a local browser reaches loopback under an external site's host name.
 * Requests from a local reverse proxy also have an external host name, so the port in the `Host` header is checked too:
 * a rebinding request specifies this server's port, whereas a proxied request specifies the proxy's port.
 */
function isRebound(request: Sent): boolean {
  const { host = '' } = request.headers
  const { remoteAddress = '', localPort, encrypted } = request.socket
  if (!isLoopback(remoteAddress) || isForwarded(request) || namesLoopback(host)) return false
  const port = Number(/:(\d+)$/.exec(host)?.[1] ?? (encrypted === true ? 443 : 80))
  return port === localPort
}

/**
 * Returns the peer's IP address, converting an IPv4-mapped IPv6 address to plain IPv4. Returns 'unknown' if Node has
 * already discarded the address, as happens after a rejected certificate.
 */
export const remoteAddressOf = (socket: Socket): string => (socket.remoteAddress ?? 'unknown').replace(/^::ffff:/, '')
