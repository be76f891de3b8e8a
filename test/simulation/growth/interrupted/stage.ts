/** The ensemble on which calls are interrupted: three members, between which each message takes 1 ms. */
import { codecOf } from '../../../../lib/api/values/values.ts'
import { Client, RenewingSession } from '../../../../lib/coord/client.ts'
import type { Coord } from '../../../../lib/index.ts'
import type { Clock, Timer } from '../../../../lib/ports/clock.ts'
import type { SessionFactory } from '../../../../lib/ports/session-link.ts'
import { RemoteConnector } from '../../../../lib/remote/client/connector.ts'
import { frameChannel } from '../../../../lib/remote/protocol/frame-channel.ts'
import { VirtualProcess } from '../../../../lib/testing/process.ts'
import { Random } from '../../../../lib/testing/random.ts'
import type { Machine } from '../../../../lib/testing/world.ts'
import { VirtualFleet } from '../../../behaviour/remote-clients/fleet.ts'

export const modes = ['embedded', 'remote'] as const
export type Mode = (typeof modes)[number]

/** After this long, a submitter checks once whether its queue has a worker. That timer belongs to no call. */
const workerCheckMs = 60_000

/** The interrupted client is embedded in one follower, or connects to the leader. The other follower is never cut off. */
export class Stage {
  readonly fleet: VirtualFleet
  readonly other: Coord
  trials = 0
  readonly #leader: Machine
  readonly #home: Machine
  readonly #process: VirtualProcess
  readonly #entropy = new Random(1, 'interrupted client')

  private constructor(fleet: VirtualFleet, mode: Mode) {
    this.fleet = fleet
    this.#leader = fleet.machines.find(({ coord }) => coord?.member.role === 'leader')!
    const [home, other] = fleet.machines.filter((machine) => machine !== this.#leader)
    this.#home = home!
    this.other = other!.coord as Coord
    const timing = { offsetMs: 0, rate: 1, timersFirst: false }
    this.#process = mode === 'remote' ? new VirtualProcess('client', fleet.world.scheduler, timing) : home!.process
  }

  static async start(mode: Mode): Promise<Stage> {
    const fleet = await VirtualFleet.start({ delayMs: { min: 1, max: 1 }, join: { valueEncoding: 'json' } })
    await fleet.advance(300)
    return new Stage(fleet, mode)
  }

  /** Whether the next trial needs a new stage. */
  get isSpent(): boolean {
    return !this.#leader.isUp || this.trials >= 200
  }

  get watchCount(): number {
    return [this.#home, this.#leader].reduce((sum, { isUp, coord }) => sum + (isUp ? coord!.hosting.watchCount : 0), 0)
  }

  reset(): void {
    this.fleet.world.network.reset(this.#process, this.#leader.process)
  }

  crashLeader(): Promise<void> {
    this.fleet.crash(this.#leader)
    return this.fleet.sleep(1500)
  }

  async cutOff(ms: number): Promise<void> {
    this.fleet.separate(this.#process)
    await this.fleet.sleep(ms)
    this.fleet.world.network.heal()
  }

  /** Creates a client that reports each turn in which it runs, and keeps its pending timers in `timers`. */
  connect(requestTimeoutMs: number, onTurn: () => void, timers: Set<Timer>): Client {
    const { clock: plain } = this.#process
    const reporting =
      <A extends unknown[]>(callback: (...args: A) => void) =>
      (...args: A): void => {
        onTurn()
        callback(...args)
      }
    const clock: Clock = {
      ...plain,
      defer: (callback) => plain.defer(reporting(callback)),
      afterMicrotasks: (callback) => plain.afterMicrotasks(reporting(callback)),
      setTimer: (ms, callback) => {
        const cancel = (): void => {
          timers.delete(timer)
          timer.cancel()
        }
        const timer = plain.setTimer(ms, () => {
          timers.delete(timer)
          callback()
        })
        if (ms !== workerCheckMs) timers.add(timer)
        return { cancel }
      },
    }
    const door = this.#process === this.#home.process ? this.#home.coord!.hosting.door : this.#connector()
    const sessionFactory: SessionFactory = { open: (opening, deliver) => door.open(opening, reporting(deliver)) }
    const options = { sessionFactory, clock, entropy: this.#entropy, timeoutMs: 10_000, requestTimeoutMs }
    return new Client(new RenewingSession(options), '', codecOf('json')) as Client
  }

  #connector(): SessionFactory {
    const transport = this.fleet.world.network.transport(this.#process, 'mem://client')
    return new RemoteConnector({
      clock: this.#process.clock,
      entropy: this.#entropy,
      dial: async (signal, _, dialTimeoutMs) => {
        const door = this.fleet.doorOf(this.#leader.isUp ? this.#leader : this.#home)
        return frameChannel(await transport.dial(door, { frameBytesMax: 2 ** 24, dialTimeoutMs }, signal))
      },
    })
  }

  end(): Promise<void> {
    if (this.#process !== this.#home.process) this.#process.kill()
    return this.fleet[Symbol.asyncDispose]()
  }
}
