/**
 * Checks that a member's address routes only to this process. `node:cluster` workers share their web server's port, and
 * a load balancer spreads one address over several processes. Dials to such an address would reach a random process,
 * and each process would bootstrap its own ensemble.
 *
 * The check sends probes to the address. A probe is an upgrade request with a query string, which member addresses
 * never have. Each listener responds with its own random token.
 */
import cluster from 'node:cluster'
import type { IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { CoordError } from '../../lib/base/errors.ts'
import { clearTimeout, monotonicNow, setTimeout } from '../../lib/system/ambient.ts'
import { http } from '../http-shared/ws.ts'
import { connectOptions } from './connect-options.ts'
import type { TlsOptions } from './limits.ts'
import { portPerWorkerHint } from './port.ts'
import { sleep } from './sleep.ts'

const query = '?who'
/**
 * The HTTP status (421 Misdirected Request) with which a listener returns its identifying token to a member that is
 * checking its own address.
 */
export const tokenStatus = 421

/**
 * The number of concurrent probes. Several are sent so that a load balancer or `node:cluster` is likely to route at
 * least one to another process.
 */
const probeCount = 8
const answerTimeoutMs = 1_000
const retryMs = 200

export function isProbe({ url = '' }: IncomingMessage): boolean {
  return url.endsWith(query)
}

interface OwnAddress {
  readonly address: string
  /**
   * The random token that identifies this process's listener. A response with another token comes from another process.
   */
  readonly token: string
  readonly tls: TlsOptions | undefined
  readonly serverName: string | undefined
  /** Called before each retry, while the address still routes to another process. */
  readonly waiting: () => void
}

/**
 * Resolves once no other process responds at this member's address. A process that is being replaced may still be
 * running, so the check is retried for up to `waitMs` before it rejects with COORD_ADDRESS_IN_USE.
 */
export async function waitUntilOwn(own: OwnAddress, waitMs: number, signal: AbortSignal): Promise<void> {
  const deadline = monotonicNow() + waitMs
  for (;;) {
    const answers = await Promise.all(Array.from({ length: probeCount }, () => isAnother(own)))
    if (!answers.includes(true)) return
    if (monotonicNow() >= deadline) throw new CoordError('COORD_ADDRESS_IN_USE', explain(own.address))
    own.waiting()
    await sleep(retryMs, signal)
  }
}

function explain(address: string): string {
  if (cluster.isWorker)
    return `the cluster module's workers share a port, so ${address} also routes to other processes: ${portPerWorkerHint}`
  return `${address} also routes to another process, for example through a load balancer: set advertise to an address that reaches only this process`
}

/**
 * Sends one request to this member's own address, and resolves to true if another process responds. Resolves to false
 * if there is no response, because the address may be reachable only from other hosts.
 */
function isAnother({ address, token, tls, serverName }: OwnAddress): Promise<boolean> {
  const url = `${address.replace(/^ws/, 'http')}${query}`
  const send = url.startsWith('https:') ? httpsRequest : http().request
  return new Promise((resolve) => {
    const headers = { Connection: 'Upgrade', Upgrade: 'websocket' }
    const request = send(url, { ...connectOptions(address, tls, serverName), agent: false, headers })
    const timer = setTimeout(() => request.destroy(), answerTimeoutMs)
    const settle = (answer: boolean): void => {
      clearTimeout(timer)
      resolve(answer)
      request.destroy()
    }
    request.on('response', (response) => {
      let text = ''
      response.setEncoding('utf8').on('data', (part: string) => {
        if (text.length <= token.length) text += part
      })
      response.on('error', () => settle(false))
      // A member's listener responds with status 421 and its token. Any other status normally comes from a proxy that
      // does not forward this path, which is harmless. Under `node:cluster`, however, it comes from another worker on
      // the same port.
      response.on('end', () => settle(response.statusCode === tokenStatus ? text !== token : cluster.isWorker))
    })
    request.on('upgrade', () => settle(cluster.isWorker))
    request.on('error', () => settle(false))
    request.end()
  })
}
