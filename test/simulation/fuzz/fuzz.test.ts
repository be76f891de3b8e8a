/**
 * Fuzzes every protocol that this project implements with mutated message sequences. Members must stay up and their
 * states must stay identical. `SEEDS=1000` runs more seeds.
 */
import assert from 'node:assert/strict'
import { serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import type { Coord } from '../../../lib/coord/coord.ts'
import { VirtualProcess } from '../../../lib/testing/process.ts'
import { Random } from '../../../lib/testing/random.ts'
import { World } from '../../../lib/testing/world.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { digestOfState } from '../../unit/core/tree/state.ts'
import { visitGateway } from './gateway.ts'
import { protocols, root, type Visited } from './protocols.ts'
import { visitShared } from './sharers.ts'

const seeds = seedsToRun(30)

/** Starts three members, runs `visit` against them once per seed, and checks that they stay healthy. */
async function survive(
  name: string,
  visit: (visited: Visited, random: Random, advance: (ms: number) => Promise<void>) => Promise<void>,
): Promise<void> {
  const join = { secret: 'of the members' }
  const world = new World({ seed: 1, network: { delayMs: { min: 0, max: 0 } }, syncMs: 0, clockDrift: 0, join })
  const machines = ['a', 'b', 'c'].map((machine) => world.addMachine(machine, false))
  const stranger = new VirtualProcess('stranger', world.scheduler, { offsetMs: 0, rate: 1, timersFirst: false })
  const peers = machines.map(({ address }) => address)
  const started = Promise.all(machines.map((machine) => world.start(machine, peers)))
  const coords = (await world.until(started, 'the founders', 60_000)) as Coord<unknown>[]
  const [first] = coords as [Coord<unknown>]
  await world.until(first.create(root, undefined, { parents: true }), 'a write', 10_000)
  const held = () => coords.map(({ hosting: { watchCount, sessionCount } }) => ({ watchCount, sessionCount }))
  const before = held()
  const advance = (ms: number): Promise<void> => world.scheduler.advance(ms)
  for (const seed of seeds) {
    const random = new Random(seed, name)
    const coord = random.pick(coords)
    const address = peers[coords.indexOf(coord)] as string
    const transport = world.network.transport(stranger, 'virtual://stranger')
    const limits = { frameBytesMax: 2 ** 24, dialTimeoutMs: 1_000 }
    const dial = () => world.until(transport.dial(address, limits, new AbortController().signal), 'a dial', 5_000)
    await visit({ coord, dial }, random, advance)
    const states = coords.map(({ state }) => state)
    assert.deepEqual(states, ['connected', 'connected', 'connected'], `seed ${seed}`)
    if (seed % 10 > 0 && seed !== seeds.at(-1)) continue
    await world.until(Promise.all(coords.map((one) => one.sync())), 'a sync', 10_000)
    const digests = new Set(machines.map(({ member }) => member && digestOfState(member.state)))
    assert.equal(digests.size, 1, `the states differ at seed ${seed}`)
    // Gateway clients are restricted only by ACLs, and processes that share a member are unrestricted.
    if (name === 'gateway' || name === 'sharers') continue
    assert.deepEqual((await world.until(first.getChildren('/'), 'a read', 10_000)).children, ['tenants', 'zookeeper'])
    assert.deepEqual((await world.until(first.getChildren('/tenants'), 'a read', 10_000)).children, ['a'])
  }
  // The fuzzed connections must not leak sessions or watches. A mutated greeting can request a long session timeout.
  const timeoutsMs = [...(machines[0]?.member?.state.sessions.values() ?? [])].map(({ timeoutMs }) => timeoutMs)
  await advance(50_000 + Math.max(...timeoutsMs))
  assert.deepEqual(held(), before)
  await world.end()
}

describe('protocol fuzzing', () => {
  for (const [name, visit] of Object.entries({ ...protocols, sharers: visitShared }))
    it(`members stay up and consistent under malformed input from ${name}`, () => survive(name, visit))

  it('members stay up and consistent under malformed input from ZooKeeper clients', () =>
    survive('gateway', async ({ coord }, random, advance) => {
      const gateway = await serveZooKeeper(coord, { port: 0 })
      await visitGateway(gateway.port, random, advance)
      await gateway.close()
    }))
})
