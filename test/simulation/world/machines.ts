/** Plans with several members per machine, in which whole machines fail. */
import type { Placement } from '../../../lib/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import type { Fault, Plan } from './plan.ts'
import { drawFault, planOf } from './swarm.ts'

/** Before each failure, members restart or lose a link, so that the voters are often changing when it strikes. */
export function machines(seed: number): Plan {
  const random = new Random(seed, 'machines')
  const plan = planOf(seed)
  const storedShare = random.pick([0, 0.6, 1, 1])
  const durable = Array.from({ length: 3 }, () => random.chance(storedShare))
  const neighbours = Array.from({ length: random.between(1, 4) }, () => ({
    of: random.pick([0, 0, 0, 1, 2]),
    durable: random.chance(storedShare),
  }))
  const anyMember = (): number => random.between(0, 2 + neighbours.length)
  const faults = [0, 20_000, 40_000].flatMap((begin): Fault[] => {
    const at = begin + random.between(6_500, 10_500)
    const kind = random.pick(['crash', 'close', 'leave', 'transfer'] as const)
    // Each of these leaves the leader time to notice it.
    const restart = {
      at: at - random.between(3_000, 5_000),
      kind,
      machine: anyMember(),
      forMs: random.pick([100, 1_500, 14_000]),
    }
    const cut: Fault = { at: at - 4_000, kind: 'cut-pair', machine: anyMember(), far: anyMember(), forMs: 13_000 }
    return [restart, ...(random.chance(0.3) ? [cut] : []), drawFault(random, 'machine-failure', at, 3)]
  })
  const clients = plan.clients.map((client) => ({ ...client, machine: anyMember() }))
  return {
    seed,
    ensemble: { ...plan.ensemble, durable, neighbours },
    chaosMs: plan.chaosMs,
    faults,
    clients,
    holders: [],
  }
}

/** Returns the report of the leader, if there is one. */
export function reportedPlacement(all: readonly Machine[]): Placement | undefined {
  const leader = all.find(({ isUp, member }) => isUp && member?.status?.role === 'leading' && member.status.serving)
  return leader?.member?.explain().placement
}
