/** Finds the other machines behind a host name, such as the replicas of a service. */
import { connect, isIP } from 'node:net'
import { resolveHost } from './host-lookup.ts'
import { ownAddresses } from './interfaces.ts'

const answerMsMax = 2000

/**
 * Returns the addresses of other machines that a name of this machine also resolves to. Without a local address of the
 * same family, an address may be a port that is forwarded to this machine, so it does not count. Neither does an
 * address at which no machine answers, which is usually an outdated record.
 */
export async function otherMachinesAt(host: string, port: number): Promise<string[]> {
  if (isIP(host.replace(/^\[|\]$/g, '')) !== 0) return []
  const found = (await resolveHost(host)).filter(({ address }) => !address.startsWith('127.'))
  const own = new Set(ownAddresses('list IP addresses in peers').map(({ address }) => address))
  const families = found.filter(({ address }) => own.has(address) && address !== '::1').map(({ family }) => family)
  const others = found.filter(({ address, family }) => !own.has(address) && families.includes(family))
  const addresses = [...new Set(others.map(({ address }) => address))]
  const answers = await Promise.all(addresses.map((address) => isAnswering(address, port)))
  return addresses.filter((_, index) => answers[index])
}

/** A refused connection is an answer too, because a replica that is starting does not listen yet. */
function isAnswering(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: answerMsMax }).unref()
    const end = (hasAnswered: boolean): void => {
      socket.destroy()
      resolve(hasAnswered)
    }
    socket.on('connect', () => end(true)).on('timeout', () => end(false))
    socket.on('error', ({ code }: NodeJS.ErrnoException) => end(code === 'ECONNREFUSED'))
  })
}
