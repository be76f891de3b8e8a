/** G20: after a run, one machine or path loses large frames. The other members keep writing, and the leadership settles. */
import type { Coord } from '../../../lib/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import type { Machine, World } from '../../../lib/testing/world.ts'
import type { BadPaths } from '../../support/bad-paths.ts'
import type { Plan } from './plan.ts'
import { planOf } from './swarm.ts'
import { Violation } from './violation.ts'

/** The hand-over for such a link rests for this long after the faults of the run (core/zab/reach.ts). */
const restMs = 600_000
const faultMs = 60_000
/** One hand-over cures the fault. The rule for a link that is down can add more, if a report arrives between two links. */
const leaderChangesMax = 3

/** The seed's own faults, on three or five voters with disks and the default timeouts. */
export function largeFrames(seed: number): Plan {
  const plan = planOf(seed)
  const size = new Random(seed, 'large frames').pick([3, 3, 5])
  const ensemble: Plan['ensemble'] = {
    durable: Array.from({ length: size }, () => true),
    networkDelayMs: { min: 1, max: 2 },
    syncMs: 2,
    clockDrift: 0,
    sessionTimeoutMs: 10_000,
    requestTimeoutMs: 10_000,
    tight: {},
  }
  const faults = plan.faults.filter(({ kind }) => /^(isolate|cut-|flap|reset|pause|crash|transfer)/.test(kind))
  const clients = plan.clients.map((client) => ({ ...client, machine: client.machine % size }))
  return { seed, ensemble, chaosMs: plan.chaosMs, faults, clients, holders: [], endsWithLargeFrames: true }
}

export async function checkLargeFrames(world: World, machines: readonly Machine[], paths: BadPaths): Promise<void> {
  const random = new Random(world.seed, 'bad path')
  await world.scheduler.advance(restMs)
  const leaderNow = (): Machine | undefined =>
    machines.find(({ member }) => member?.status?.role === 'leading' && member.status.serving)
  const leaders = [leaderNow() as Machine]
  const [first] = leaders as [Machine]
  const follower = random.pick(machines.filter((machine) => machine !== first))
  const ends = random.pick([[first], [follower], [first, follower]]).map(({ name }) => name)
  paths.loses = (from, to) => ends.every((name) => name === from || name === to)
  const writer = ends.length === 2 ? follower : random.pick(machines.filter(({ name }) => !ends.includes(name)))
  const coord = writer.coord as Coord<unknown>
  const path = await world.until(coord.create('/large-frames'), 'a node')
  const lock = await world.until(coord.lock('/large-frames-lock'), 'a lock')
  const what = `while the path of ${ends.join(' and ')} lost large frames, and ${first.name} led at first`
  const writes: Promise<string | undefined>[] = []
  for (let ms = 0; ms < faultMs; ms += 100) {
    if (ms % 5000 === 0) writes.push(coord.setData(path, new Uint8Array(20_000)).then(() => undefined, String))
    await world.scheduler.advance(100)
    const leader = leaderNow()
    if (leader !== undefined && leader !== leaders.at(-1)) leaders.push(leader)
  }
  const failure = (await world.until(Promise.all(writes), 'the writes')).find(Boolean)
  if (failure !== undefined || !lock.held)
    throw new Violation('G20', `${writer.name} lost a write or its lock ${what}: ${failure ?? 'the lock'}`)
  if (leaders.length - 1 > leaderChangesMax)
    throw new Violation('G20', `the leaders were ${leaders.map(({ name }) => name).join(', ')} ${what}`)
}
