/**
 * Deployments change the topology of a service on one machine: from one process to three and back, on other ports and
 * addresses, in memory or with another store. Meanwhile, clients are partitioned, stall or resume, and old processes
 * finish their work. The lock must never have two holders. `SEEDS=500 START=1` runs more seeds.
 */
import assert from 'node:assert/strict'
import type { JoinOptions } from '../../../lib/api/options/join-options.ts'
import type { Coord } from '../../../lib/coord/coord.ts'
import { frameChannel } from '../../../lib/remote/protocol/frame-channel.ts'
import { fullGrant } from '../../../lib/remote/server/grant.ts'
import { RemoteHost } from '../../../lib/remote/server/remote-host.ts'
import type { VirtualProcess } from '../../../lib/testing/process.ts'
import { Random } from '../../../lib/testing/random.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { Contenders, type Locking } from '../../behaviour/remote-clients/contenders.ts'
import { VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'
import { VirtualHost } from '../../behaviour/remote-clients/virtual-host.ts'
import { seedsToRun } from '../../support/seeds.ts'

const timeoutMs = 4000
const seeds = seedsToRun(2)
const ports = [0, 1, 2]
/** The port on which the service listens in every topology. */
const [firstPort = 0] = ports
const limits = { frameBytesMax: 16 * 1024 * 1024, dialTimeoutMs: 5000 }

/** One process of the service. */
interface Instance {
  readonly machine: Machine
  readonly process: VirtualProcess
  /** Closes the instance's servers. Existing connections stay open. */
  readonly closePorts: () => void
}

/** How an instance is retired. An instance that closes its server keeps working until it is killed. */
type Ending = 'killed' | 'closes its server' | 'stands still'

class Service {
  readonly #fleet: VirtualFleet
  readonly #random: Random
  readonly #host: VirtualHost
  readonly #contenders: Contenders
  /** Each machine has its own store, which is left unchanged when another machine replaces it. */
  readonly #stores: readonly Machine[]
  #instances: Instance[] = []
  /** The stalled instances, which still hold their ports. */
  readonly #still: Instance[] = []
  readonly #backups = new Map<Machine, ReturnType<Machine['disk']['image']>>()
  #count = 0

  constructor(fleet: VirtualFleet, random: Random, contenders: Contenders) {
    this.#fleet = fleet
    this.#random = random
    this.#contenders = contenders
    this.#host = new VirtualHost(fleet)
    this.#stores = ['one store', 'another store'].map((name) => this.#machine(name, true))
  }

  #machine(name: string, durable: boolean): Machine {
    const machine = this.#fleet.world.addMachine(name, durable)
    machine.holderFiles = this.#host.registersOf(machine)
    return machine
  }

  /** Retires each old process in a random way, then starts one or three new processes. */
  async deploy(): Promise<void> {
    const random = this.#random
    const before = this.#instances
    const size = random.pick([1, 1, 3])
    // Some endings are outside the guarantees for three processes (docs/reference/guarantees.md): a member may not
    // know about the others' locks, and may bootstrap without a member whose port is still taken.
    const ways: readonly Ending[] = [
      'killed',
      ...(before.length === 1 ? (['closes its server'] as const) : []),
      ...(before.length === 1 && size === 1 ? (['stands still'] as const) : []),
    ]
    for (const one of before) this.#end(one, random.pick(ways))
    if (size === 3) for (const { machine, process } of this.#still.splice(0)) this.#kill(machine, process)
    await this.#fleet.advance(random.between(0, 300))
    const store = random.pick([undefined, ...this.#stores])
    if (store?.isUp === false) this.#backUpOrRestore(store)
    const machines =
      size === 1 && store !== undefined && !store.isUp
        ? [store]
        : Array.from({ length: size }, () => {
            this.#count += 1
            return this.#machine(`process ${this.#count}`, false)
          })
    const founders = machines.map(({ address }) => address)
    this.#instances = machines.map((machine, index) => {
      const own = size === 3 ? [index] : ports.filter((port) => port === firstPort || random.chance(0.3))
      return this.#start(machine, founders, own)
    })
  }

  #backUpOrRestore(store: Machine): void {
    const backup = this.#backups.get(store)
    if (backup !== undefined && this.#random.chance(0.5)) store.disk.restore(backup)
    else this.#backups.set(store, store.disk.image())
  }

  #start(machine: Machine, founders: readonly string[], own: readonly number[]): Instance {
    const { world } = this.#fleet
    let isOpen = true
    const close: (() => void)[] = []
    const serve: JoinOptions['serve'] = async (coord) => {
      const { process } = machine
      const { hosting } = coord as Coord<unknown>
      const host = new RemoteHost(hosting)
      for (const port of own) {
        const transport = world.network.transport(process, this.#fleet.doorOf(this.#fleet.machines[port] as Machine))
        const listen = (): Promise<boolean> =>
          transport
            .listen((connection) => host.serve(frameChannel(connection), () => fullGrant), limits)
            .then(
              () => true,
              () => false,
            )
        // The previous process may still hold the port.
        while (isOpen && !process.isDead && !(await listen())) await this.#fleet.sleep(20)
        if (!isOpen) {
          void transport.close()
          throw new Error('it was told to end before it could listen')
        }
        close.push(() => void transport.close())
        hosting.serveAt({ name: `port ${port}`, isOpen: () => isOpen })
      }
    }
    const options: JoinOptions = {
      serve,
      sessionTimeoutMs: timeoutMs,
      requestTimeoutMs: 20_000,
      joinTimeoutMs: 600_000,
    }
    const starting = world.start(machine, founders, options)
    const { process } = machine
    starting.then(
      (coord) => this.#contenders.contend(coord as unknown as Locking, process),
      () => this.#kill(machine, process),
    )
    const closePorts = (): void => {
      isOpen = false
      for (const each of close) each()
    }
    return { machine, process, closePorts }
  }

  #kill(machine: Machine, process: VirtualProcess): void {
    if (machine.process === process && !process.isDead) this.#fleet.crash(machine)
  }

  #end(instance: Instance, how: Ending): void {
    const { machine, process, closePorts } = instance
    const random = this.#random
    const kill = (): void => this.#kill(machine, process)
    if (how === 'killed') {
      kill()
      return
    }
    if (how === 'closes its server') closePorts()
    else {
      process.pause(random.between(100, 2 * timeoutMs))
      this.#still.push(instance)
    }
    this.#fleet.world.scheduler.schedule(random.between(100, 2 * timeoutMs), kill)
  }
}

describe('a service that is redeployed with a different topology', () => {
  for (const seed of seeds) {
    it(`never allows two lock holders: seed ${seed}`, async () => {
      const random = new Random(seed, 'shapes')
      await using fleet = await VirtualFleet.start({ members: 0, seed, delayMs: { min: 0, max: 5 }, clockDrift: 0.001 })
      const { world } = fleet
      for (const port of ports) fleet.machines.push(world.addMachine(`port ${port}`, false))
      const contenders = new Contenders(fleet, random)
      const service = new Service(fleet, random, contenders)
      await service.deploy()
      const clients = ports.map(() => fleet.connect({ sessionTimeoutMs: timeoutMs }))
      for (const { client, process } of clients) void contenders.contend(client as unknown as Locking, process)
      const look = async (): Promise<void> => {
        await fleet.advance(random.between(1, 100))
        assert.ok(contenders.holders.length <= 1, `${contenders.holders.join(', ')} hold the lock at ${fleet.now} ms`)
      }
      for (let step = 0; step < 12; step += 1) {
        for (let waited = 0; waited < 60; waited += 1) await look()
        const { process } = random.pick(clients)
        const forMs = random.between(100, timeoutMs)
        if (random.chance(0.4)) process.pause(forMs)
        else if (random.chance(0.5)) {
          const others = world.machines.map(({ name }) => name)
          for (const name of others) world.network.block(name, process.name)
          world.scheduler.schedule(forMs, () => {
            for (const name of others) world.network.unblock(name, process.name)
          })
        }
        if (!random.chance(0.7)) continue
        await service.deploy()
        // A supervisor restarts a service that seems to hang in its grace period.
        while (random.chance(0.3)) {
          for (let looks = random.between(0, 20); looks > 0; looks -= 1) await look()
          await service.deploy()
        }
      }
      const { taken } = contenders
      // An old process may take ten seconds to finish its work.
      for (let waited = 0; waited < 1000 && contenders.taken <= taken + 3; waited += 1) await look()
      assert.ok(contenders.taken > taken + 3, 'the lock is taken again and again')
    })
  }
})
