/**
 * Checks the subprotocol, origin and source address of an upgrade request before it becomes a client connection.
 * Cross-origin pages are rejected unless `origins` lists them.
 */

import { withoutCredentials } from '../../lib/base/errors.ts'
import { shown } from '../../lib/base/foreign-text.ts'
import { isFromPage, isOwnPage, mayBeLocal, type Sent } from '../http-shared/requests.ts'

type UpgradeRejection = readonly [status: number, text: string]

/**
 * Returns the scheme, host and port of a URL, or undefined if it has no host. `URL.origin` would be `'null'` for the
 * schemes of apps and browser extensions.
 */
export function originOf(text: string | undefined): string | undefined {
  const url = text !== undefined && URL.canParse(text) ? new URL(text) : undefined
  return url?.host ? `${url.protocol}//${url.host.toLowerCase()}` : undefined
}

/** Throws a `TypeError` that names the first entry which no page could match. */
export function checkOrigins(origins: unknown): void {
  if (!Array.isArray(origins)) throw new TypeError("origins must be an array such as ['https://app.example']")
  for (const entry of origins) {
    const fault = faultOf(entry)
    if (fault !== undefined)
      throw new TypeError(
        `origins has the entry ${shown(typeof entry === 'string' ? withoutCredentials(entry) : entry)}, ${fault}`,
      )
  }
}

function faultOf(entry: unknown): string | undefined {
  if (typeof entry === 'string' && entry.includes('*')) return 'but wildcards match nothing: list each origin'
  const origin = typeof entry === 'string' ? originOf(entry) : undefined
  if (origin === undefined) return "but an origin needs a scheme and a host, such as 'https://app.example'"
  return origin === String(entry).toLowerCase()
    ? undefined
    : `but an origin has only a scheme, host and port: write '${origin}'`
}

export function rejectionOf(
  request: Sent,
  subprotocol: string,
  isAuthenticated: boolean,
  origins: readonly string[],
): UpgradeRejection | undefined {
  const { headers } = request
  const offered = (headers['sec-websocket-protocol'] ?? '').split(',')
  if (!offered.some((protocol) => protocol.trim() === subprotocol))
    return [400, `the subprotocol ${subprotocol} is required`]
  if (!isAuthenticated)
    return mayBeLocal(request) ? undefined : [403, 'serveClients requires the authenticate option for this client']
  const origin = headers.origin?.toLowerCase()
  if (!isFromPage(request) || origins.some((one) => one.toLowerCase() === origin) || isOwnPage(request))
    return undefined
  return [403, 'this origin is not allowed: add it to the origins option of serveClients']
}
