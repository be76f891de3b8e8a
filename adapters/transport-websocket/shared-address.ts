/**
 * Finds out whether an address can lead to other processes, as that of a load balancer or of a service with replicas
 * does. Dialing it proves nothing, because a balancer may route any number of connections back to this process.
 */
import type { LookupAddress } from 'node:dns'
import { type AddressInfo, connect } from 'node:net'
import { networkInterfaces } from 'node:os'
import { resolveHost } from '../../lib/system/host-lookup.ts'
import { isLoopback } from '../http-shared/requests.ts'

const answerMsMax = 2000

/**
 * An address is not shared if it has the port of the socket `bound`, and leads to no other socket. If the application
 * has advertised the address, it need not lead to `bound` yet, because the DNS record of a new pod takes time.
 */
export async function isSharedAddress(address: string, bound: AddressInfo, isAdvertised: boolean): Promise<boolean> {
  const { hostname, port, protocol } = new URL(address)
  if (Number(port || (protocol === 'wss:' ? 443 : 80)) !== bound.port) return true
  const found = await resolveHost(hostname.replace(/^\[|\]$/g, '')).catch(() => [])
  const isWildcard = bound.address === '0.0.0.0' || bound.address === '::'
  const interfaces = interfaceAddresses()
  const isLocal = ({ address: ip }: LookupAddress): boolean =>
    isLoopback(ip) || ip === bound.address || interfaces.includes(ip)
  const own = found.filter((item) => (isWildcard ? isLocal(item) : item.address === bound.address))
  if (own.length === 0 && !isAdvertised) return true
  // Beside an own address of another family or of loopback, an address may be a port that is forwarded to this machine.
  const mayBeForwarded = ({ family }: LookupAddress): boolean =>
    own.length > 0 && !own.some((item) => item.family === family && !isLoopback(item.address))
  const isOther = async (item: LookupAddress): Promise<boolean> => {
    if (own.includes(item) || (!isLocal(item) && mayBeForwarded(item))) return false
    const answer = await answerAt(item.address, bound.port)
    // A replica that is starting does not listen yet. An address without any answer is usually an outdated record.
    if (answer === 'refused') return !isLocal(item)
    // The list of interfaces omits those that are down, such as an idle Docker bridge.
    return answer === 'accepted' || (answer === 'acceptedLocally' && !isWildcard)
  }
  return (await Promise.all(found.map(isOther))).includes(true)
}

function interfaceAddresses(): string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address))
  } catch {
    // A sandbox without netlink sockets denies the list. A connection still reveals a local address.
    return []
  }
}

type Answer = 'accepted' | 'acceptedLocally' | 'refused' | undefined

function answerAt(host: string, port: number): Promise<Answer> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: answerMsMax })
    const end = (answer: Answer): void => {
      socket.destroy()
      resolve(answer)
    }
    socket.on('connect', () => end(socket.localAddress === host ? 'acceptedLocally' : 'accepted'))
    socket.on('timeout', () => end(undefined))
    socket.on('error', ({ code }: NodeJS.ErrnoException) => end(code === 'ECONNREFUSED' ? 'refused' : undefined))
  })
}
