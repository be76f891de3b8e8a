/** Scenarios for replica divergence. */
import assert from 'node:assert/strict'
import type { CoreWorld } from '../core-world.ts'
import { settle } from '../run-seed.ts'
import type { SimMember } from '../sim-member.ts'
import { specsOf } from '../specs.ts'
import {
  durable,
  isolate,
  others,
  restart,
  restartEmpty,
  serving,
  startFounders,
  submitAt,
  volatile,
  worldOf,
  writeAt,
} from '../stage.ts'
import type { Scenario } from './scenario.ts'
import { forSeeds } from './scenario.ts'

/** Makes `wrong` diverge on the next entry, which is written through `writer`. */
function letDiverge(world: CoreWorld, wrong: SimMember, writer: SimMember): void {
  wrong.diverge()
  submitAt(world, writer, 1)
  assert.ok(world.runFor(1000, () => wrong.isDiverged))
}

/** Sets up a doubt: the third voter is down, and the other two have detected that their states differ. */
function doubtful(
  seed: number,
  afterwards: (wrong: SimMember) => void = () => {},
): { readonly world: CoreWorld; readonly leader: SimMember; readonly wrong: SimMember; readonly gone: SimMember } {
  const [world, leader, wrong, gone] = serving(durable(3), { seed })
  writeAt(world, wrong, 2)
  gone.crash()
  world.runFor(100)
  letDiverge(world, wrong, leader)
  afterwards(wrong)
  assert.ok(world.runFor(3000, () => [leader, wrong].every(({ status }) => status?.health === 'doubtful')))
  return { world, leader, wrong, gone }
}

const hiddenFault = '/s-0000000019'

/**
 * Like `doubtful`, but the third voter needs a snapshot because no log still has its missing entries. The corruption
 * entered the checkpoint before any entry exposed it.
 */
function doubtfulBeyondLog(seed: number): ReturnType<typeof doubtful> {
  // These invariants only know about corruption injected by `diverge`.
  const [world, leader, wrong, gone] = serving(
    durable(3),
    { seed, tail: { entries: 3, bytes: 1 << 20 } },
    { without: ['ReferenceModel', 'Clients', 'ServesSoundState'] },
  )
  gone.crash()
  writeAt(world, wrong, 20)
  const node = wrong.peer?.state.tree.find(hiddenFault)
  assert.ok(node !== undefined)
  Object.assign(node, { version: 7 })
  for (const one of [leader, wrong]) one.checkpoint()
  world.runFor(1000)
  writeAt(world, leader, 5)
  leader.host.write({ type: 'setData', path: hiddenFault, data: new Uint8Array(1), version: -1 })
  assert.ok(world.runFor(3000, () => [leader, wrong].every(({ status }) => status?.health === 'doubtful')))
  return { world, leader, wrong, gone }
}

/** Sets up a third voter that is down and needs a snapshot, with a leader whose state is about to diverge. */
function beforeFault(seed: number) {
  const [world, wrong, right, gone] = serving(durable(3), { seed, tail: { entries: 3, bytes: 1 << 20 } })
  gone.crash()
  writeAt(world, wrong, 20)
  return { world, wrong, right, gone }
}

export const divergence: readonly Scenario[] = [
  {
    title: 'a member that reports no digest is not checked for divergence',
    play() {
      const [world, leader, wrong] = serving(durable(3))
      Object.defineProperty(wrong.peer?.state, 'history', { value: undefined })
      wrong.diverge()
      writeAt(world, leader, 3)
      world.runFor(2000)
      assert.ok(wrong.isDiverged)
      assert.ok(world.isServing())
      assert.equal(world.marks.get('divergence.diverged'), undefined)
    },
  },
  {
    origin: 'found by the core simulation',
    title: 'a diverged member is not elected if a healthy member has the same log',
    mutants: ['Z13'],
    play() {
      let reached = 0
      for (let seed = 1; seed <= 12; seed += 1) {
        const [world, leader, wrong, sound] = serving(durable(3), { seed, diskMs: 0.1 })
        writeAt(world, sound, 3)
        world.network.hold(leader, wrong, 'snapshot')
        wrong.diverge()
        writeAt(world, sound, 1)
        assert.ok(world.runFor(2000, () => wrong.status?.health === 'diverged'))
        leader.crash()
        // `wrong` would win a tie by its id.
        const hasTie = wrong.peer?.zab.log.last === sound.peer?.zab.log.last && wrong.id > sound.id
        assert.ok(world.runFor(10_000, () => world.leader !== undefined))
        if (hasTie && wrong.status?.health === 'diverged') {
          reached += 1
          assert.equal(world.leader, sound)
        }
        leader.start()
        settle(world)
      }
      assert.ok(reached > 1, `${reached} ties`)
    },
  },
  {
    origin: 'a rule of this library',
    title: 'a leader whose state differs from the majority transfers leadership, and the other members keep serving',
    mutants: ['Z3', 'Z4'],
    play: forSeeds(3, (seed) => {
      const [world, wrong] = serving(durable(3), { seed })
      wrong.diverge()
      writeAt(world, others(world, wrong)[0] as SimMember, 2)
      assert.ok(world.runFor(5000, () => world.leader !== undefined && world.leader !== wrong))
      settle(world)
      assert.equal(world.marks.get('divergence.doubtful'), undefined)
    }),
  },
  {
    origin: 'a rule of this library (design D7)',
    title:
      'a diverged member keeps its vote, so a volatile ensemble loses nothing if the leader fails before the repair',
    mutants: ['Z20'],
    play: forSeeds(2, (seed) => {
      const [world, leader, wrong, sound] = serving(volatile(3), { seed })
      world.network.hold(leader, wrong, 'snapshot')
      wrong.diverge()
      writeAt(world, leader, 2)
      assert.ok(world.runFor(2000, () => wrong.status?.health === 'diverged'))
      const acknowledged = leader.lastDelivered
      leader.crash()
      assert.ok(world.runFor(10_000, () => world.isServing()))
      assert.ok(sound.lastDelivered >= acknowledged)
      leader.start()
      settle(world)
    }),
  },
  {
    origin: 'found by the core simulation',
    title: 'two voters with different states both stop serving until a third voter breaks the tie',
    mutants: ['Z16'],
    play: forSeeds(5, (seed) => {
      const { world, leader, wrong, gone } = doubtful(seed)
      assert.deepEqual([leader.status?.serving, wrong.status?.serving], [false, false])
      gone.start()
      assert.ok(world.runFor(10_000, () => world.isServing(world.members)))
      settle(world)
    }),
  },
  {
    title: 'members with an unresolved state mismatch stay idle even when TTL nodes are due to expire',
    play() {
      const { world, leader } = doubtful(1, (wrong) => {
        const node = { type: 'create', path: '/mortal', data: undefined, mode: 'persistent-ttl', ttlMs: 5000 } as const
        assert.ok(wrong.host.write(node))
        wrong.checkpoint()
      })
      world.runFor(10_000)
      assert.ok(leader.peer?.state.tree.find('/mortal') !== undefined)
      const { steps } = world
      world.runFor(1000)
      assert.ok(world.steps - steps < 200, `${world.steps - steps} steps in a second`)
    },
  },
  {
    origin: 'a rule of this library (design D7)',
    title: 'two members with mismatched states replay their logs and recover although the third voter lost its disk',
    play: forSeeds(4, (seed) => {
      const { world, leader, wrong, gone } = doubtful(seed)
      const acknowledged = leader.lastDelivered
      restartEmpty(leader)
      gone.start()
      assert.ok(world.runFor(20_000, () => world.isServing(world.members)))
      assert.ok(wrong.lastDelivered >= acknowledged)
      settle(world, 60_000)
    }),
  },
  {
    origin: 'a rule of this library (design D7)',
    title: 'no member serves if rebuilding from disk reproduces the corrupt state',
    mutants: ['Z21'],
    play: forSeeds(4, (seed) => {
      const { world, leader, wrong, gone } = doubtful(seed, (one) => one.checkpoint())
      restartEmpty(leader)
      gone.start()
      assert.ok(world.runFor(5000, () => gone.status?.health === 'doubtful'))
      for (let ms = 0; ms < 10_000; ms += 10) {
        world.runFor(10)
        assert.ok(world.members.every(({ status }) => status?.serving !== true))
      }
      assert.ok(wrong.isDiverged)
    }),
  },
  {
    origin: 'found by the core simulation',
    title: 'two healthy voters that are connected only through a diverged leader recover without a direct link',
    play: forSeeds(4, (seed) => {
      const { world, leader, gone } = doubtful(seed, (wrong) => wrong.checkpoint())
      isolate(world, leader, [gone])
      gone.start()
      assert.ok(world.runFor(20_000, () => world.isServing([leader]) || world.isServing([gone])))
      world.network.heal()
      settle(world)
    }),
  },
  {
    origin: 'found by the core simulation',
    title: 'a voter can break a tie although it lacks entries from before the checkpoints that the others reloaded',
    play: forSeeds(4, (seed) => {
      const { world, leader, wrong, gone } = doubtful(seed, (one) => one.checkpoint())
      leader.checkpoint()
      assert.ok(world.runFor(4000, () => (world.marks.get('divergence.readBack') ?? 0) === 2))
      assert.ok(gone.disk.image.lastZxid < (wrong.disk.image.snapshot?.zxid ?? 0n))
      gone.start()
      settle(world)
    }),
  },
  {
    origin: 'found by the core simulation',
    title: 'a new leader collects digest reports before it sends a snapshot, so a corrupt state cannot win the vote',
    mutants: ['Z22'],
    play: forSeeds(12, (seed) => {
      const [world, leader, wrong] = serving(durable(3), { seed })
      writeAt(world, wrong, 2)
      letDiverge(world, wrong, leader)
      restartEmpty(leader)
      settle(world, 60_000)
    }),
  },
  {
    origin: 'a rule of this library (design D7)',
    title:
      'a member with an unresolved state mismatch sends no snapshot to a lagging voter, because its checkpoint may be corrupt',
    mutants: ['Z24'],
    play: forSeeds(4, (seed) => {
      const { world, leader, wrong, gone } = doubtfulBeyondLog(seed)
      leader.crash()
      gone.start()
      world.runFor(20_000)
      assert.deepEqual([wrong.status?.serving, gone.status?.serving], [false, false])
      assert.equal(gone.peer?.state.tree.find(hiddenFault)?.version, undefined)
    }),
  },
  {
    origin: 'found by the core simulation',
    title: "a diverged member replays its log if its leader's state is suspect too, and both recover",
    mutants: ['Z29'],
    play: forSeeds(4, (seed) => {
      const [world, leader, wrong, right] = serving(durable(3), { seed })
      writeAt(world, right, 2)
      world.network.hold(leader, wrong, 'snapshot')
      wrong.diverge()
      writeAt(world, leader, 1)
      assert.ok(world.runFor(2000, () => wrong.status?.health === 'diverged'))
      for (const one of [leader, right]) one.crash()
      // The member never received the verdict that its state matches the majority.
      right.disk.image.doubtedAt = right.disk.image.lastZxid
      leader.wipe()
      for (const one of [leader, right]) one.start()
      settle(world, 60_000)
    }),
  },
  {
    origin: 'a rule of this library (design D7)',
    title:
      'an unresolved state mismatch is remembered across a restart, so a corrupt state cannot outvote the correct state',
    mutants: ['Z28'],
    play: forSeeds(4, (seed) => {
      const { world, leader, wrong, gone } = doubtfulBeyondLog(seed)
      const written = leader.peer?.state.tree.find(hiddenFault)?.version
      for (let times = 0; times < 2; times += 1) {
        world.runFor(100)
        restart(wrong)
      }
      leader.crash()
      gone.start()
      world.runFor(20_000)
      assert.deepEqual([wrong.status?.serving, gone.status?.serving], [false, false])
      leader.start()
      world.runFor(20_000)
      assert.equal(leader.peer?.state.tree.find(hiddenFault)?.version, written)
    }),
  },
  {
    origin: 'found by a search for wrong states that spread',
    title: 'a snapshot of an already corrupt state does not outvote the correct state',
    mutants: ['Z25'],
    play: forSeeds(12, (seed) => {
      const { world, wrong, right, gone } = beforeFault(seed)
      world.runFor(1000)
      gone.start()
      world.runFor((seed % 4) * 5)
      letDiverge(world, wrong, right)
      settle(world, 60_000)
    }),
  },
  {
    origin: 'a rule of this library (design D7)',
    title:
      'a snapshot is installed only once a quorum agrees with its state, even if the sound voter has just returned',
    mutants: ['Z27'],
    play: forSeeds(6, (seed) => {
      const { world, wrong, right, gone } = beforeFault(seed)
      for (const one of [right, wrong]) one.checkpoint()
      world.runFor(1000)
      letDiverge(world, wrong, right)
      right.crash()
      gone.start()
      world.runFor(30)
      right.start()
      settle(world, 60_000)
      assert.equal(right.peer?.state.tree.find('/diverged'), undefined)
    }),
  },
  {
    origin: 'a rule of this library (design D7)',
    title: "a diverged member is repaired even if its leader's state became suspect during the first attempt",
    mutants: ['Z26'],
    play() {
      // Without a store, the observer cannot rebuild its own state.
      const specs = specsOf(3, 1, (index) => index < 3).map((spec) =>
        spec.founders.length > 0 ? spec : { ...spec, preferredRole: 'observer' as const },
      )
      const [world, leader] = serving(specs, { seed: 1, chunkBytesMax: 100 })
      const observer = world.members.at(-1) as SimMember
      const [wrong, gone] = others(world, leader).filter((one) => one !== observer) as [SimMember, SimMember]
      writeAt(world, leader, 200)
      gone.crash()
      world.runFor(300)
      observer.diverge()
      writeAt(world, leader, 1)
      assert.ok(world.runFor(2000, () => leader.peer?.zab.stream !== undefined))
      observer.pause()
      wrong.diverge()
      submitAt(world, leader, 1)
      assert.ok(world.runFor(3000, () => leader.status?.health === 'doubtful'))
      observer.resume()
      gone.start()
      assert.ok(world.runFor(20_000, () => world.isServing(world.members)))
    },
  },
  {
    origin: 'found by the core simulation',
    title: 'a member known to be diverged does not count against the leader when a second member differs',
    mutants: ['Z11'],
    play: forSeeds(5, (seed) => {
      const [world, leader, first, second] = serving(durable(3), { seed })
      writeAt(world, second, 2)
      world.network.hold(leader, first, 'snapshot')
      first.diverge()
      writeAt(world, second, 1)
      assert.ok(world.runFor(2000, () => first.status?.health === 'diverged'))
      second.diverge()
      writeAt(world, leader, 1)
      // All three states differ, so no member can tell which state is correct.
      assert.ok(world.runFor(3000, () => leader.status?.health !== 'sound'))
      assert.equal(leader.status?.health, 'doubtful')
    }),
  },
  {
    origin: 'a rule of this library (design D7)',
    title: 'a diverged member is repaired only once, because old mismatches do not count against its new state',
    mutants: ['Z8'],
    play: forSeeds(5, (seed) => {
      const [world, leader, wrong] = serving(durable(3), { seed })
      writeAt(world, leader, 2)
      letDiverge(world, wrong, leader)
      assert.ok(world.runFor(5000, () => world.marks.get('divergence.repaired') === 1))
      // Simulate the leader's digests aging out, so that it cannot compare the new state until the next entry.
      leader.peer?.zab.digests.clear()
      world.runFor(5000)
      assert.equal(world.marks.get('divergence.repaired'), 1)
      settle(world, 60_000)
    }),
  },
  {
    origin: 'a rule of this library',
    title: 'observers do not vote on which state is correct, so voters that agree keep serving',
    mutants: ['Z19'],
    play() {
      const specs = durable(3, 4).map((spec) =>
        spec.founders.length > 0 ? spec : { ...spec, preferredRole: 'observer' as const },
      )
      const world = worldOf(specs, { seed: 1 })
      const leader = startFounders(world, 3)
      const [voters, observers] = [world.members.slice(0, 3), world.members.slice(3)]
      for (const observer of observers) observer.start()
      assert.ok(world.runFor(10_000, () => world.isServing(world.members)))
      writeAt(world, leader, 2)
      for (const observer of observers) observer.diverge()
      writeAt(world, leader, 1)
      const isSound = ({ status }: SimMember): boolean => status?.health === 'sound'
      for (let ms = 0; ms < 3000; ms += 10) {
        world.runFor(10)
        assert.ok(voters.every(isSound))
      }
    },
  },
]
