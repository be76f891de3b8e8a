/** TCP relays on loopback that delay all data, to give the servers of any system the same network. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { median } from './statistics.ts'

/** Returns the ports at which the other servers reach the given listening ports. */
export type Route = (ports: readonly number[]) => Promise<readonly number[]>

export const direct: Route = async (ports) => ports

const echoes = 100

export class Relays {
  readonly #oneWayMs: number
  readonly #servers: Server[] = []

  /** Timers take at least a millisecond, so any setting up to 2 ms gives the same round trip. */
  constructor(roundTripMs: number) {
    this.#oneWayMs = roundTripMs / 2
  }

  readonly route: Route = (ports) => Promise.all(ports.map((port) => this.#open(port)))

  /** Returns the median time of an echo through a relay, in milliseconds. */
  async measureRoundTrip(): Promise<number> {
    const echo = await this.#listen((socket) => socket.pipe(socket))
    const socket = connect({ host: '127.0.0.1', port: await this.#open(echo), noDelay: true })
    const times: number[] = []
    while (times.length < echoes) {
      const since = performance.now()
      socket.write('.')
      await once(socket, 'data')
      times.push(performance.now() - since)
    }
    socket.end()
    return median(times)
  }

  /** Stops listening. The connections end with the processes that use them. */
  close(): void {
    for (const server of this.#servers) server.close()
  }

  #open(port: number): Promise<number> {
    return this.#listen((near) => {
      const far = connect({ host: '127.0.0.1', port, noDelay: true })
      this.#forward(near, far)
      this.#forward(far, near)
    })
  }

  async #listen(accept: (socket: Socket) => void): Promise<number> {
    const server = createServer({ noDelay: true }, accept)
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
