import assert from 'node:assert/strict'
import { World } from '../../../../lib/testing/world.ts'

describe('an address such as local:8468c68e', () => {
  it('is dialed if the transport accepts it', async () => {
    const world = new World({ seed: 1, network: { delayMs: { min: 1, max: 4 } }, syncMs: 1, clockDrift: 0, join: {} })
    const join = (name: string) => {
      const machine = Object.defineProperty(world.addMachine(name, true), 'address', { value: name })
      return world.until(world.start(machine, ['local:1a2b3c4d']), name)
    }
    const coords = [await join('local:1a2b3c4d'), await join('local:5e6f7a8b'), await join('local:9c0d1e2f')] as const
    await world.scheduler.advance(10_000)
    await world.until(coords[0].transferLeadership('local:5e6f7a8b'), 'the transfer')
    await world.scheduler.advance(10_000)
    const roles = coords.map(({ member }) => member.role)
    await world.end()
    assert.deepEqual(roles, ['follower', 'leader', 'follower'])
  })
})
