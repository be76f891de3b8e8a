/** TCP relays on loopback that delay all data, to give the servers of any system the same network. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'

/** Returns the ports at which the other servers reach the given listening ports. */
export type Route = (ports: readonly number[]) => Promise<readonly number[]>

export const direct: Route = async (ports) => ports

export class Relays {
  readonly #oneWayMs: number
  readonly #servers: Server[] = []

  constructor(roundTripMs: number) {
    this.#oneWayMs = roundTripMs / 2
  }

  readonly route: Route = (ports) => Promise.all(ports.map((port) => this.#open(port)))

  /** Stops listening. The connections end with the processes that use them. */
  close(): void {
    for (const server of this.#servers) server.close()
  }

  async #open(port: number): Promise<number> {
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ host: '127.0.0.1', port, noDelay: true })
      this.#forward(near, far)
      this.#forward(far, near)
    })
    this.#servers.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return (server.address() as AddressInfo).port
  }

  /** Timers of the same duration fire in order, so the data stays in order. */
  #forward(from: Socket, to: Socket): void {
    from.on('data', (chunk) => setTimeout(() => to.write(chunk), this.#oneWayMs))
    from.on('close', () => setTimeout(() => to.end(), this.#oneWayMs))
    from.on('error', () => {})
  }
}
