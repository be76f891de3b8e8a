/** A TCP proxy on loopback that can hold or discard the bytes of either direction, and break its connections. */
import { connect, createServer, type Server, type Socket } from 'node:net'
import { listenOn, portOf } from './loopback.ts'

/** Held bytes arrive later, as after a real partition. The end of a connection passes only with `forward`. */
type Treatment = 'forward' | 'hold' | 'discard'
type Direction = 'requests' | 'replies'

interface Flow {
  readonly direction: Direction
  readonly source: Socket
  readonly target: Socket | undefined
}

export class FaultyProxy implements AsyncDisposable {
  /** Whether new connections are closed at once. */
  isRefusing = false
  readonly #server: Server
  readonly #flows = new Set<Flow>()
  readonly #treatments: Record<Direction, Treatment> = { requests: 'forward', replies: 'forward' }

  private constructor(port: number) {
    this.#server = createServer({ noDelay: true }, (client) => {
      if (this.isRefusing) return void client.destroy()
      const server = this.isDiscardingRequests ? undefined : connect({ port, host: '127.0.0.1', noDelay: true })
      this.#add({ direction: 'requests', source: client, target: server })
      if (server !== undefined) this.#add({ direction: 'replies', source: server, target: client })
    })
  }

  static async to(port: number): Promise<FaultyProxy> {
    const proxy = new FaultyProxy(port)
    await listenOn(proxy.#server)
    return proxy
  }

  get port(): number {
    return portOf(this.#server)
  }

  get isUsed(): boolean {
    return this.#flows.size > 0
  }

  get isDiscardingRequests(): boolean {
    return this.#treatments.requests === 'discard'
  }

  /** Sets the treatment of one direction, or of both. */
  set(treatment: Treatment, direction?: Direction): void {
    for (const each of direction ? [direction] : (['requests', 'replies'] as const)) this.#treatments[each] = treatment
    for (const flow of this.#flows) this.#regulate(flow)
  }

  /** Breaks all connections, and forwards the bytes of new ones. */
  reset(): void {
    for (const { source } of this.#flows) source.destroy()
    this.set('forward')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.reset()
    await new Promise((resolve) => this.#server.close(resolve))
  }

  #add(flow: Flow): void {
    const { direction, source, target } = flow
    this.#flows.add(flow)
    source.on('data', (bytes) => this.#treatments[direction] === 'discard' || target?.write(bytes))
    source.on('error', () => {}).on('close', () => this.#regulate(flow))
    this.#regulate(flow)
  }

  #regulate(flow: Flow): void {
    const treatment = this.#treatments[flow.direction]
    if (treatment === 'hold') flow.source.pause()
    else flow.source.resume()
    if (treatment === 'forward' && flow.source.destroyed && this.#flows.delete(flow)) flow.target?.destroySoon()
  }
}
