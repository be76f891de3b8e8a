/** A rolling deployment with three voters and thirty in-memory observers, which restart in waves. */
import assert from 'node:assert/strict'
import { featureLevel } from '../../../lib/core/features.ts'
import { firstSeed } from '../../support/seeds.ts'
import type { LifetimesMember } from '../core/lifetimes/lifetimes-member.ts'
import { isServing } from '../core/lifetimes/run-lifetimes.ts'
import { LifetimesWorld } from '../core/lifetimes/world.ts'
import type { VirtualSpec } from '../core/virtual-member.ts'

const seed = firstSeed()
const observers = 30
const waveSize = 10

const specs: readonly VirtualSpec[] = Array.from({ length: 3 + observers }, (_, index) => ({
  name: `m${index}`,
  address: `host-${index}:1`,
  isDurable: index < 3,
  preferredRole: index < 3 ? 'voter' : 'observer',
}))

describe('thirty observers that restart in waves', () => {
  it(`all rejoin after each wave, without a leader change (seed ${seed})`, () => {
    const world = new LifetimesWorld(seed, specs, 3)
    const founders = world.members.slice(0, 3)
    const contacts = founders.map(({ spec }) => spec.address)
    const start = (member: LifetimesMember): void =>
      member.start({ founders: founders.includes(member) ? contacts : [], contacts })
    for (const member of world.members) start(member)
    const areMembers = (): boolean => {
      const known = founders[0]?.peer?.zab.configurations
      return world.members.every(({ id }) => known?.isMember(id) === true) && known?.members().length === specs.length
    }
    const areBack = (): boolean => isServing(world.members) && areMembers()
    assert.ok(world.runFor(30_000, areBack), world.describe())
    const epoch = founders[0]?.status?.epoch
    for (let first = 3; first < specs.length; first += waveSize) {
      const wave = world.members.slice(first, first + waveSize)
      for (const member of wave) member.crash()
      world.runFor(world.random('story', '').real(0, 500))
      for (const member of wave) start(member)
      assert.ok(world.runFor(10_000, areBack), world.describe())
    }
    assert.equal(founders[0]?.status?.epoch, epoch)
    assert.equal(founders[0]?.peer?.zab.configurations.latest?.configuration.features, featureLevel)
  })
})
