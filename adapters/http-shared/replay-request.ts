/**
 * Re-dispatches a request with a non-WebSocket `Upgrade` header, such as `Upgrade: h2c`, as an ordinary request (RFC
 * 9110, 7.8) after Node has already emitted it as an upgrade. This is needed on Node versions without
 * `shouldUpgradeCallback`, and when a framework forwards upgrades from a second server. The request head is pushed back
 * onto the socket without the `Upgrade` header, and the server parses the request again.
 */
import type { IncomingMessage, Server } from 'node:http'
import type { Duplex } from 'node:stream'
import { rejectUpgrade } from './port-servers.ts'
import { http } from './ws.ts'

/**
 * Node's internal connection listener, which attaches the HTTP parser to a socket. It is called directly, because
 * emitting `connection` would report the same connection to the application twice.
 */
let parseRequests: ((this: Server, socket: Duplex) => void) | undefined

/** Node's limit for `rawHeaders.length` if `maxHeadersCount` is not set. */
const defaultRawHeadersMax = 2000

/** Since version 26, Node consumes the body of an upgrade request instead of leaving it on the socket. */
const consumesUpgradeBody = Number.parseInt(process.versions.node, 10) >= 26

/**
 * Re-dispatches an upgrade request to the server as an ordinary HTTP request. Responds with an error if the request
 * cannot be reproduced exactly, because wrong framing would allow request smuggling.
 */
export function replayRequest(server: Server, request: IncomingMessage, socket: Duplex, head: Buffer): void {
  parseRequests ??= http().createServer().listeners('connection')[0] as typeof parseRequests
  if (mayHaveDroppedHeaders(server, request)) rejectUpgrade(socket, 431, 'too many headers')
  else if (parseRequests === undefined || (consumesUpgradeBody && hasBody(request)))
    rejectUpgrade(
      socket,
      400,
      'protocol upgrade is not supported for this request: resend it without the Upgrade header',
    )
  else {
    socket.unshift(Buffer.concat([headWithoutUpgrade(request), head]))
    Reflect.apply(parseRequests, server, [socket])
  }
}

/**
 * Whether Node may have truncated the request's headers. Node silently drops the headers beyond `maxHeadersCount`,
 * which may include `Content-Length`.
 */
function mayHaveDroppedHeaders(server: Server, { rawHeaders, socket }: IncomingMessage): boolean {
  // Use the header limit of the server that parsed the request. That is a different server if a framework forwarded the
  // upgrade.
  const { maxHeadersCount } = (socket as { server?: Server }).server ?? server
  const limit = typeof maxHeadersCount === 'number' ? maxHeadersCount << 1 : defaultRawHeadersMax
  return limit > 0 && rawHeaders.length >= limit
}

const hasBody = ({ headers }: IncomingMessage): boolean =>
  headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) !== 0

function headWithoutUpgrade({ method, url, httpVersion, rawHeaders }: IncomingMessage): Buffer {
  const lines = [`${method} ${url} HTTP/${httpVersion}`]
  for (let index = 0; index < rawHeaders.length; index += 2) {
    const [name = '', value] = rawHeaders.slice(index, index + 2)
    if (name.toLowerCase() !== 'upgrade') lines.push(`${name}: ${value}`)
  }
  return Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1')
}
