/**
 * Lifecycle scenarios: an ensemble that grows from a single founder, and an ensemble that is bootstrapped again from
 * surviving state.
 */
import assert from 'node:assert/strict'
import { epochOf, type Zxid } from '../../../../lib/base/zxid.ts'
import { sessionIdFrom } from '../../../../lib/core/tree/session-id.ts'
import type { BootstrapSnapshot } from '../../../../lib/core/zab/state-machine.ts'
import type { LifetimesMember } from './lifetimes-member.ts'
import { isServing, specsOf } from './run-lifetimes.ts'
import { LifetimesWorld } from './world.ts'

/** The number of steps between the tested restart points of the founder. `EVERY=1` tests every step. */
const every = Number(process.env['EVERY'] ?? 89)

/** Sets up one founder that starts alone and four members that discover it. */
function lonely(seed: number, isDurable: boolean): { readonly world: LifetimesWorld; readonly begin: () => void } {
  const world = new LifetimesWorld(
    seed,
    specsOf(5, (index) => index === 0 && isDurable),
    5,
  )
  const contacts = world.members.map(({ spec }) => spec.address)
  const begin = (): void => {
    for (const [index, member] of world.members.entries())
      member.start({ founders: index === 0 ? contacts.slice(0, 1) : [], contacts })
  }
  return { world, begin }
}

const votersOf = (member: LifetimesMember): number =>
  member.peer?.zab.configurations.latest?.configuration.voters.length ?? 0
const lastOf = (members: readonly LifetimesMember[]): Zxid =>
  members.map(({ peer }) => peer?.state.lastZxid ?? (0n as Zxid)).reduce((a, b) => (a > b ? a : b))

function hasGrown(world: LifetimesWorld): boolean {
  return isServing(world.members) && world.members.every((member) => votersOf(member) === 5)
}

describe('an ensemble that grows from a single bootstrap member', () => {
  for (const isDurable of [true, false]) {
    it(`never splits in two, regardless of when the bootstrap member restarts ${isDurable ? 'with its state' : 'without its state'}`, () => {
      let [restarts, continued] = [0, 0]
      const whole = lonely(1, isDurable)
      whole.begin()
      assert.ok(whole.world.runFor(60_000, () => hasGrown(whole.world)))
      for (let steps = 1; steps < whole.world.steps; steps += every) {
        const { world, begin } = lonely(steps, isDurable)
        const [founder] = world.members as [LifetimesMember]
        begin()
        world.at(5, () => founder.openSession())
        for (const at of [200, 500, 1000, 1500])
          world.at(at, () => world.random('story', '').pick(world.members).openSession())
        world.runFor(60_000, () => world.steps >= steps)
        const last = lastOf(world.members)
        founder.crash()
        restarts += 1
        world.runFor(world.random('story', '').pick([1, 40, 400, 4000]))
        const [alive] = world.alive
        begin()
        // Restart the members that exited because of the founder's restart.
        for (let at = 500; at < 60_000; at += 500) world.at(world.now + at, begin)
        assert.ok(
          world.runFor(60_000, () => hasGrown(world)),
          `restarted at step ${steps}:\n${world.describe()}`,
        )
        if (alive === undefined) continue
        if (world.alive.at(-1) === alive) continued += 1
        else
          assert.ok(lastOf(world.members) > last, `its tokens are larger than those of the one before: step ${steps}`)
        if (isDurable) {
          assert.deepEqual(world.alive, [alive])
          for (const { session } of world.acknowledged)
            for (const { peer } of world.members) assert.ok(peer?.state.sessions.get(session) !== undefined)
        }
      }
      assert.ok(restarts > 5 && continued > 0 === isDurable, `${continued} of ${restarts} went on`)
    })
  }
})

describe('an ensemble in which a majority lost its state', () => {
  for (const survivor of ['a founder', 'an observer'] as const) {
    it(`stays unavailable until it is restored from a snapshot of the most up-to-date survivor (${survivor})`, () => {
      for (let seed = 1; seed <= 5; seed += 1) {
        const world = new LifetimesWorld(
          seed,
          specsOf(4, () => false),
          3,
        )
        const [a, b, c, d] = world.members as [LifetimesMember, LifetimesMember, LifetimesMember, LifetimesMember]
        const contacts = world.members.map(({ spec }) => spec.address)
        const start = (member: LifetimesMember, restoration?: BootstrapSnapshot): void =>
          member.start({ founders: member === d ? [] : contacts.slice(0, 3), contacts, restoration })
        for (const member of world.members) start(member)
        assert.ok(world.runFor(20_000, () => isServing(world.members)))
        const [cluster] = world.alive
        create(world, a, '/kept')
        assert.ok(world.runFor(5000, () => isServing(world.members)))
        // One of the two survivors falls behind.
        const [best, behind] = survivor === 'a founder' ? [a, d] : [d, a]
        for (const other of world.members) {
          if (other === behind) continue
          world.network.block(other, behind)
          world.network.block(behind, other)
        }
        world.runFor(5000)
        create(world, b, '/late')
        assert.ok(world.runFor(10_000, () => isServing([best, b, c]) && has(best, '/late')))
        assert.ok(!has(behind, '/late'))
        const last = lastOf(world.members)
        for (const member of [b, c]) member.crash()
        world.network.heal()
        for (const member of [b, c]) start(member)
        world.runFor(60_000)
        assert.ok(world.members.every(({ peer }) => peer?.status.serving === false))
        assert.ok(world.members.every(({ peer }) => peer?.status.majorityLost === true))
        assert.deepEqual(world.alive, [cluster])

        const restoration = restorationOf(best)
        assert.ok(epochOf(restoration.zxid) > 0)
        for (const member of world.members) member.crash()
        for (const member of world.members) start(member, member === b ? restoration : undefined)
        assert.ok(world.runFor(60_000, () => isServing(world.members)))
        assert.equal(world.alive.length, 2)
        for (const member of world.members) {
          assert.ok(has(member, '/kept') && has(member, '/late'))
          assert.ok(member.cluster !== cluster && member.cluster.endsWith(restoration.id))
          assert.equal(member.peer?.state.sessions.list().length, 0)
        }
        create(world, c, '/new')
        assert.ok(world.runFor(10_000, () => world.members.every((member) => has(member, '/new'))))
        assert.ok((a.peer?.state.tree.find('/new')?.czxid ?? 0n) > last, 'its tokens are larger')
      }
    })
  }
})

function has(member: LifetimesMember, path: string): boolean {
  return member.peer?.state.tree.find(path) !== undefined
}

let sessions = 1_000_000n

/** Creates a node in a new session. */
function create(world: LifetimesWorld, member: LifetimesMember, path: string): void {
  sessions += 1n
  const session = sessionIdFrom(sessions)
  const operation = { type: 'create', path, data: undefined, mode: 'persistent' } as const
  member.receive({
    type: 'request',
    requests: [
      { type: 'createSession', session, passwordHash: new Uint8Array([1]), timeoutMs: 3_600_000 },
      { type: 'write', session, generation: 1, cxid: 1, answeredThrough: 0, operation },
    ],
  })
  assert.ok(world.runFor(10_000, () => has(member, path)))
}

/** Takes a snapshot of a member to restore from. */
function restorationOf({ peer, name }: LifetimesMember): BootstrapSnapshot {
  const state = peer?.state.freeze()
  assert.ok(state !== undefined)
  const records = state.take(Number.POSITIVE_INFINITY).filter(({ kind }) => kind === 'header' || kind === 'node')
  state.release()
  return { id: `of-${name}`, zxid: state.zxid, records }
}
