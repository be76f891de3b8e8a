/**
 * Runs the swarm's recipe workloads on remote clients. Clients lose connections, fail over, stall, die and lose their
 * sessions. Members die, stall and are partitioned.
 */
import type { Client } from '../../../lib/coord/client.ts'
import { Random } from '../../../lib/testing/random.ts'
import { LivesWorld, runWorkloads } from '../../simulation/swarm/incarnations.ts'
import { testSeeds } from '../../simulation/swarm/seeds.ts'
import type { WorkloadFactory } from '../../simulation/swarm/workload.ts'
import { type RemoteProcess, VirtualFleet } from './fleet.ts'

type World = LivesWorld<Client<unknown>>

const sessionTimeoutMs = 4_000

const faults = [
  'cut',
  'cut',
  'isolate',
  'heal',
  'pause',
  'kill',
  'expire',
  'crash a member',
  'pause a member',
  'cut a member off',
] as const

export async function runRemoteSeed(seed: number, factories: readonly WorkloadFactory[]): Promise<World> {
  const random = new Random(seed, 'remote faults')
  const clockDrift = random.pick([0, 0.0005])
  const delayMs = random.pick([
    { min: 0, max: 0 },
    { min: 1, max: 5 },
    { min: 1, max: 60 },
  ])
  await using fleet = await VirtualFleet.start({ seed, delayMs, clockDrift })
  const requestTimeoutMs = random.pick([1_500, 4_000, 10_000])
  const world: World = new LivesWorld(seed, fleet)
  const processes = new Map<World['lives'][number], RemoteProcess<unknown>>()
  /** As with `connect`, the client becomes available only once its session is open. */
  const begin = (): void => {
    const process = fleet.connect<unknown>({ valueEncoding: 'json', sessionTimeoutMs, requestTimeoutMs })
    process.client.once('state', () => processes.set(world.begin(process.client, process.process.name), process))
  }
  await runWorkloads(world, factories, async () => {
    for (let count = 0; count < 4; count += 1) begin()
    await fleet.advance(1_000)
    for (let count = random.between(4, 12); count > 0; count -= 1) {
      await fleet.advance(random.between(200, 4_000))
      const living = world.lives.filter(({ isOver }) => !isOver)
      // All clients may be dead while their replacements are still connecting.
      if (living.length === 0) continue
      const life = random.pick(living)
      await strike(random.pick(faults), world, life, processes.get(life) as RemoteProcess<unknown>)
    }
    fleet.world.network.heal()
  })
  return world

  async function strike(
    fault: (typeof faults)[number],
    { faults: counts }: World,
    life: World['lives'][number],
    victim: RemoteProcess<unknown>,
  ): Promise<void> {
    counts.set(fault, (counts.get(fault) ?? 0) + 1)
    const { network } = fleet.world
    const machine = random.pick(fleet.machines)
    const mayBelieveFor = (ms: number): void => {
      life.pausedUntil = Math.max(life.pausedUntil, fleet.now + ms)
    }
    switch (fault) {
      case 'cut':
        fleet.cut(victim)
        break
      case 'isolate':
        fleet.isolate(victim)
        break
      case 'heal':
        network.heal()
        break
      case 'pause': {
        const ms = random.between(100, 2 * sessionTimeoutMs)
        victim.process.pause(ms)
        // The client may act on stale state until shortly after it resumes.
        mayBelieveFor(ms + 1_000)
        break
      }
      case 'kill':
        life.isOver = true
        fleet.kill(victim)
        await fleet.advance(random.between(0, 6_000))
        begin()
        break
      case 'expire':
        // The client is unaware of the expiry until it is notified or its lease runs out.
        mayBelieveFor(sessionTimeoutMs + 1_000)
        fleet.world.expireSession(victim.client.session.id)
        break
      case 'pause a member':
        machine.process.pause(random.between(100, sessionTimeoutMs))
        break
      case 'cut a member off':
        fleet.separate(machine)
        break
      default:
        // Crash one member at a time, because an in-memory member must regain its seat before the next crash.
        network.heal()
        await fleet.advance(20_000)
        fleet.crash(machine)
        await fleet.advance(random.between(0, 6_000))
        await fleet.until(fleet.startMember(machine))
    }
  }
}

export function remoteSwarm(start: number, seeds: number): void {
  describe('recipes used by remote clients under random faults', () => testSeeds(runRemoteSeed, start, seeds))
}
