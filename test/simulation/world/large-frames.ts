/**
 * G20: after a run, a newcomer's path from the leader loses large frames, or all of its paths do. It joins if it has a
 * good path, the voters keep writing, and the leadership settles.
 */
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
const joinMs = 15_000
/** If no leader would do better, the rule for a link that is down adds a change whenever a report arrives between two links. */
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
  const hasGoodPath = random.chance(0.7)
  paths.loses = (from, to) => to === 'newcomer' && (from === first.name || !hasGoodPath)
  const writer = random.pick(machines)
  const coord = writer.coord as Coord<unknown>
  const path = await world.until(coord.create('/large-frames', new Uint8Array(20_000)), 'a node')
  const lock = await world.until(coord.lock('/large-frames-lock'), 'a lock')
  const newcomer = world.addMachine('newcomer', true)
  const peers = machines.map(({ address }) => address)
  const joining = world.start(newcomer, peers, { role: 'observer', joinTimeoutMs: joinMs, onWaiting: () => {} }).then(
    () => true,
    () => false,
  )
  const writes: Promise<string | undefined>[] = []
  for (let ms = 0; ms < faultMs; ms += 100) {
    if (ms % 1000 === 0) writes.push(coord.setData(path, new Uint8Array(20_000)).then(() => undefined, String))
    await world.scheduler.advance(100)
    const leader = leaderNow()
    if (leader !== undefined && leader !== leaders.at(-1)) leaders.push(leader)
  }
  const what = `${hasGoodPath ? 'one bad path' : 'only bad paths'}, and the leaders ${leaders.map(({ name }) => name).join(', ')}`
  const failure = (await world.until(Promise.all(writes), 'the writes')).find(Boolean)
  if (failure !== undefined || !lock.held)
    throw new Violation('G20', `${writer.name} lost ${failure ?? 'its lock'} beside a newcomer with ${what}`)
  if ((await world.until(joining, 'the newcomer')) !== hasGoodPath)
    throw new Violation('G20', `a newcomer ${hasGoodPath ? 'did not join' : 'joined'}, with ${what}`)
  if (leaders.length - 1 > (hasGoodPath ? 1 : leaderChangesMax))
    throw new Violation('G20', `the leader changed too often for a newcomer with ${what}`)
}
