/**
 * Simulates an application whose member runs in a worker thread, on virtual time. Both threads are simulated processes
 * with the same clock. `app.pause()` blocks the application's event loop, and reads that the test makes during the
 * pause stand for reads by the blocking code.
 */
import { codecOf, type ValueCodec } from '../../../../lib/api/values/values.ts'
import { Client, RenewingSession } from '../../../../lib/coord/client.ts'
import type { Coord } from '../../../../lib/coord/coord.ts'
import { GuardRegistry } from '../../../../lib/modes/thread/guard-registry.ts'
import { MainClock, pulse, pulseBytes } from '../../../../lib/modes/thread/main-clock.ts'
import { SessionServer } from '../../../../lib/modes/thread/session-server.ts'
import { StalledJobRequeuer } from '../../../../lib/modes/thread/stalled-jobs.ts'
import { ThreadConnector } from '../../../../lib/modes/thread/thread-connector.ts'
import type { Channel, ChannelHandlers } from '../../../../lib/remote/protocol/channel.ts'
import { VirtualProcess } from '../../../../lib/testing/process.ts'
import { Random } from '../../../../lib/testing/random.ts'
import { type Machine, World } from '../../../../lib/testing/world.ts'

type HasClock = Pick<VirtualProcess, 'clock'>

/**
 * Simulates the two ports of a `MessageChannel`: each message arrives in its own turn, and shared memory stays shared.
 */
export function channelPair(one: HasClock, other: HasClock): [Channel, Channel] {
  const ends = [one, other].map((process) => ({ process, handlers: undefined as ChannelHandlers | undefined }))
  let isClosed = false
  const channels = ends.map((own, index): Channel => {
    const peer = ends[1 - index] as (typeof ends)[number]
    const arrive = (end: typeof own, act: () => void): void => end.process.clock.defer(() => act())
    return {
      bufferedBytes: 0,
      open: (handlers) => {
        own.handlers = handlers
      },
      send: (message) => {
        const copy: unknown = structuredClone(message)
        if (!isClosed) arrive(peer, () => peer.handlers?.message(copy))
      },
      close: (reason = 'closed') => {
        if (isClosed) return
        isClosed = true
        for (const end of ends) arrive(end, () => end.handlers?.closed(reason))
      },
    }
  })
  return channels as [Channel, Channel]
}

export interface ThreadedOptions {
  readonly members?: number
  /** Whether the member's thread requeues jobs during a stall, as a real thread does. */
  readonly requeuesJobs?: boolean
  readonly sessionTimeoutMs?: number
  readonly stallAllowanceMs?: number
  readonly delayMs?: { readonly min: number; readonly max: number }
}

/**
 * An ensemble whose first member serves an application in another thread. Every member also has a client on its own
 * event loop.
 */
export class Threaded implements AsyncDisposable {
  readonly world: World
  readonly machines: Machine[]
  readonly app: VirtualProcess
  readonly sessionFactory: ThreadConnector
  readonly client: Client<Uint8Array>
  readonly states: string[] = []
  /** The number of channels that the application has dialled. */
  dials: number = 0
  /** The cause and reason of each session loss in the application. */
  readonly losses: (readonly [cause: string | undefined, reason: string | undefined])[] = []

  private constructor(world: World, machines: Machine[], options: ThreadedOptions) {
    this.world = world
    this.machines = machines
    const { sessionTimeoutMs = 1_000, stallAllowanceMs = sessionTimeoutMs } = options
    const [{ process, coord, member }] = machines as [Machine]
    if (coord === undefined || member === undefined) throw new Error('the first member is not here')
    this.app = new VirtualProcess('app', world.scheduler, { offsetMs: 5_000, rate: 1, timersFirst: true })
    const { clock } = this.app
    const memory = new SharedArrayBuffer(pulseBytes)
    pulse(memory, clock, Math.min(1_000, stallAllowanceMs / 5), () => 0)
    const main = new MainClock(memory, () => clock.now())
    const guards = new GuardRegistry(member)
    if (options.requeuesJobs === true)
      guards.listener = new StalledJobRequeuer(Promise.resolve(coord), main, process.clock, guards)
    const server = new SessionServer({
      hosting: coord.hosting,
      main,
      stallAllowanceMs,
      guards,
    })
    const dial = (): Promise<Channel> => {
      this.dials += 1
      const [near, far] = channelPair(this.app, process)
      server.serve(far)
      return Promise.resolve(near)
    }
    const entropy = new Random(world.seed, 'app')
    this.sessionFactory = new ThreadConnector({ clock, entropy, dial })
    const timeouts = { timeoutMs: sessionTimeoutMs, requestTimeoutMs: 10_000 }
    const renewing = new RenewingSession({ sessionFactory: this.sessionFactory, clock, entropy, ...timeouts })
    this.client = new Client(renewing, '', codecOf('view') as ValueCodec<Uint8Array>)
    this.client.on('state', (next) => {
      this.states.push(next)
      if (next === 'lost') this.losses.push([renewing.lost?.cause, renewing.lost?.reason])
    })
  }

  static async start(options: ThreadedOptions = {}): Promise<Threaded> {
    const { members = 1, delayMs = { min: 0, max: 0 }, sessionTimeoutMs = 1_000 } = options
    const world = new World({ seed: 1, network: { delayMs }, syncMs: 0, clockDrift: 0, join: { sessionTimeoutMs } })
    const machines = ['a', 'b', 'c'].slice(0, members).map((name) => world.addMachine(name, false))
    const peers = machines.map(({ address }) => address)
    const starting = Promise.all(machines.map((machine) => world.start(machine, peers)))
    await world.until(starting, 'the ensemble', 60_000)
    const threaded = new Threaded(world, machines, options)
    await threaded.until(threaded.client.sync())
    return threaded
  }

  /** A client on another event loop, which is never blocked. */
  get other(): Coord<unknown> {
    const coord = this.machines.at(-1)?.coord
    if (coord === undefined) throw new Error('there is no other member')
    return coord
  }

  until<T>(promise: Promise<T>): Promise<T> {
    return this.world.until(promise, 'what was waited for', 120_000)
  }

  advance(ms: number): Promise<void> {
    return this.world.scheduler.advance(ms)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.app.kill()
    await this.world.end()
  }
}
