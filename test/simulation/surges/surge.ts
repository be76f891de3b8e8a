/** Offers calls at a multiple of the capacity of three members with slow disks, and counts those that succeed in time. */
import type { Client } from '../../../lib/coord/client.ts'
import { Random } from '../../../lib/testing/random.ts'
import { VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'

export interface SurgeOptions {
  readonly seed?: number
  /** Three callers are the members themselves. Any other number are remote clients. */
  readonly processes: number
  readonly bytesPerMs?: number
  readonly requestTimeoutMs?: number | undefined
}

export interface Load {
  readonly perSecond: number
  readonly ms: number
  /** Makes one call. It must not reject. */
  readonly call: (client: Client<Uint8Array>, index: number) => unknown
}

export class SurgeStage implements AsyncDisposable {
  readonly fleet: VirtualFleet
  readonly clients: readonly Client<Uint8Array>[]
  readonly random: Random

  private constructor(fleet: VirtualFleet, clients: readonly Client<Uint8Array>[]) {
    this.fleet = fleet
    this.clients = clients
    this.random = new Random(fleet.world.seed, 'surge')
  }

  static async start({ seed = 1, processes, bytesPerMs = 1000, requestTimeoutMs }: SurgeOptions): Promise<SurgeStage> {
    const join = { requestTimeoutMs }
    const fleet = await VirtualFleet.start({ seed, durable: true, delayMs: { min: 0.5, max: 1.5 }, join })
    const clients =
      processes === 3
        ? fleet.machines.map(({ coord }) => coord as Client<unknown> as Client<Uint8Array>)
        : Array.from({ length: processes }, () => fleet.connect(join).client)
    await fleet.until(Promise.all(clients.map((client) => client.sync())))
    for (const { disk } of fleet.machines) Object.assign(disk, { syncMs: () => 2, bytesPerMs })
    return new SurgeStage(fleet, clients)
  }

  /** Returns a signal that aborts after this much virtual time. */
  signalAfter(ms: number): AbortSignal {
    const controller = new AbortController()
    this.fleet.world.scheduler.schedule(ms, () => controller.abort('late'))
    return controller.signal
  }

  /** Makes calls at random times, from random clients. */
  async offer({ perSecond, ms, call }: Load): Promise<void> {
    const { fleet, clients, random } = this
    const endsAt = fleet.now + ms
    for (let dueAt = fleet.now; fleet.now < endsAt; await fleet.advance(2))
      for (; dueAt <= fleet.now; dueAt += (-Math.log(1 - random.random()) * 1000) / perSecond) {
        const index = random.between(0, clients.length - 1)
        void call(clients[index] as Client<Uint8Array>, index)
      }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.fleet[Symbol.asyncDispose]()
  }
}
