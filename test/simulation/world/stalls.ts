/**
 * The scenario `stalls`. After the plan has passed its checks, some disks stall for longer than `seatFailedMs`. Other
 * faults may change the voters and end the quorum, so this phase has no other faults, and checks of its own (G19).
 */
import type { Coord } from '../../../lib/index.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { Random } from '../../../lib/testing/random.ts'
import type { Machine, World } from '../../../lib/testing/world.ts'
import type { Plan } from './plan.ts'
import { earlyFaults, planOf } from './swarm.ts'
import { Violation } from './violation.ts'

const chaosMs = 5000
const forever = 1e10

export function stalls(seed: number): Plan {
  const random = new Random(seed, 'stalls')
  const { ensemble, faults } = planOf(seed)
  const { memoryBudgets: _, counterLast: __, ...tight } = ensemble.tight
  const [durable, observers] = [Array(random.pick([3, 3, 5])).fill(true), Array(random.between(0, 2)).fill(true)]
  return {
    seed,
    ensemble: { ...ensemble, durable, observers, tight },
    chaosMs,
    faults: earlyFaults(faults, chaosMs),
    clients: [],
    holders: [],
    endsWithStalls: true,
  }
}

const coordOf = ({ coord }: Machine): Coord<unknown> => coord as Coord<unknown>
const votersOf = (machine: Machine): string =>
  coordOf(machine)
    .member.members.flatMap(({ name, voter }) => (voter ? name : []))
    .join()
const write = (machine: Machine): Promise<boolean> =>
  coordOf(machine)
    .create('/stalls-', undefined, { mode: 'persistent-sequential' })
    .then(Boolean, () => false)

/** The ensemble must be at rest. */
export async function checkStalls(world: World, machines: readonly Machine[]): Promise<void> {
  const { scheduler } = world
  const random = new Random(world.seed, 'stalled disks')
  const { seatFailedMs } = defaultLimits.timing
  await scheduler.advance(seatFailedMs)
  const writer = random.pick(machines)
  const before = votersOf(writer)
  const stalled = new Set(Array.from({ length: random.pick([1, 1, 2, 3]) }, () => random.pick(machines)))
  const label = `beside the stalled disks of ${[...stalled].map(({ name }) => name).join()}`

  const writeChance = random.pick([0, 0.2, 1])
  for (const syncMs of [random.between(seatFailedMs, 3 * seatFailedMs), forever]) {
    for (const { disk } of stalled) disk.syncMs = () => syncMs
    for (let ms = 0; ms < 5 * seatFailedMs; ms += 1000) {
      if (ms === 0 || random.chance(writeChance)) void write(writer)
      await scheduler.advance(1000)
      if (votersOf(writer) !== before) throw new Violation('G19', `${before} became ${votersOf(writer)} ${label}`)
    }
  }

  const healthy = machines.filter((machine) => !stalled.has(machine) && before.split(',').includes(machine.name))
  if (healthy.length === 0) return
  const stopping = random.pick(healthy)
  const remaining = healthy.filter((machine) => machine !== stopping)
  if (!(await world.until(coordOf(stopping).canStop(), 'canStop'))) {
    if (2 * remaining.length > before.split(',').length) throw new Violation('G19', `a needless no ${label}`)
    return
  }
  world.crash(stopping)
  await scheduler.advance(2 * seatFailedMs)
  if (!(await world.until(write(remaining[0] ?? random.pick([...stalled])), 'a write')))
    throw new Violation('G19', `${stopping.name} was allowed to stop ${label}, and then a write failed`)
}
