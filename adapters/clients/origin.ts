/**
 * Checks the subprotocol, origin and source address of an upgrade request before it becomes a client connection.
 * Cross-origin pages are rejected unless `origins` lists them.
 */
import { isFromPage, isOwnPage, mayBeLocal, type Sent } from '../http-shared/requests.ts'

type UpgradeRejection = readonly [status: number, text: string]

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
  if (!isFromPage(request) || origins.includes(headers.origin ?? '') || isOwnPage(request)) return undefined
  return [403, 'this origin is not allowed: add it to the origins option of serveClients']
}
