/** Creates the stores of misconfigured processes, and the plans in which those processes meet a healthy ensemble. */
import { Random } from '../../../lib/testing/random.ts'
import type { DiskImage } from '../../../lib/testing/virtual-disk.ts'
import { World } from '../../../lib/testing/world.ts'
import { recordsOf } from '../../unit/core/tree/state.ts'
import type { Fault, FaultOf, Plan } from './plan.ts'
import { drawFault, planOf } from './swarm.ts'

/**
 * Returns the store of a founder that ran alone, or that took part in the rehearsal of a restore with the same list of
 * peers. Either happened on another network, after the healthy ensemble was bootstrapped.
 */
export async function strayStore(
  seed: number,
  founders: readonly string[],
  { at, machine, mistake }: FaultOf<'stray'>,
): Promise<DiskImage> {
  if (mistake === 'no peers') return new Map()
  const options = { seed: seed + at, network: { delayMs: { min: 0, max: 0 } }, syncMs: 0, clockDrift: 0, join: {} }
  const run = async (world: World, names: readonly string[]) => {
    await world.scheduler.advance(at)
    const machines = names.map((name) => world.addMachine(name, true))
    const peers = machines.map(({ address }) => address)
    await world.until(Promise.all(machines.map((one) => world.start(one, peers))), 'the other ensemble')
    await world.scheduler.advance(3000)
    await world.end()
    return machines[machine % machines.length] as (typeof machines)[number]
  }
  const { disk, member } = await run(new World(options), [founders[machine % founders.length] as string])
  if (mistake === 'ran alone' || member === undefined) return disk.image()
  const backup = { id: '0123456789abcdef', zxid: member.state.lastZxid, records: [...recordsOf(member.state)] }
  return (await run(new World({ ...options, inner: { restoration: async () => backup } }), founders)).disk.image()
}

/** One founder at a time is misconfigured, while the others hold elections and restart. */
export function strays(seed: number): Plan {
  const random = new Random(seed, 'strays')
  const plan = planOf(seed)
  const size = random.pick([3, 3, 5])
  const storedShare = random.pick([0, 0.5, 1, 1])
  const durable = Array.from({ length: size }, () => random.chance(storedShare))
  const faults = [4_000, 34_000].flatMap((at): Fault[] => {
    const stray = drawFault(random, 'stray', at, size) as FaultOf<'stray'>
    const machine = (stray.machine + random.between(1, size - 1)) % size
    const kind = random.pick(['transfer', 'crash', 'close', 'isolate'] as const)
    return [stray, { at: at + random.between(0, 3_000), kind, machine, forMs: random.between(1, 2_500) }]
  })
  const clients = plan.clients.map((client) => ({ ...client, machine: client.machine % size }))
  return { seed, ensemble: { ...plan.ensemble, durable }, chaosMs: plan.chaosMs, faults, clients, holders: [] }
}
