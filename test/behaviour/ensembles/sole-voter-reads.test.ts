/** A sole voter is a quorum, so its linearizable reads need no round of confirmation. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from 'embedded-coord/testing'
import type { Coord } from '../../../lib/index.ts'
import { World } from '../../../lib/testing/world.ts'

const linearizable = { consistency: 'linearizable' } as const

async function startAlone() {
  const world = new World({ seed: 1, network: { delayMs: { min: 0, max: 0 } }, syncMs: 0, clockDrift: 0, join: {} })
  const machine = world.addMachine('a', false)
  const until = <T>(promise: Promise<T>): Promise<T> => world.until(promise, 'the call')
  const coord: Coord<unknown> = await until(world.start(machine, [machine.address]))
  return { machine, coord, until, [Symbol.asyncDispose]: () => world.end() }
}

describe('the linearizable reads of a sole voter', () => {
  it('request no read index', async () => {
    await using stage = await startAlone()
    const { machine, coord, until } = stage
    await until(coord.create('/a'))
    const { peer } = machine.member as NonNullable<typeof machine.member>
    assert.ok(peer)
    const inputs: string[] = []
    const step = peer.step.bind(peer)
    peer.step = (input, time) => {
      inputs.push(input.type)
      return step(input, time)
    }
    assert.ok(await until(coord.exists('/a', linearizable)))
    assert.deepEqual(inputs, [])
  })

  it('miss a node that has expired while the caller blocked the event loop', async () => {
    await using stage = await startAlone()
    const { machine, coord, until } = stage
    await until(coord.create('/code', undefined, { mode: 'persistent-ttl', ttlMs: 200 }))
    const earlier = coord.exists('/', linearizable)
    const { clock } = machine.process
    const now = clock.now.bind(clock)
    clock.now = () => now() + 500
    assert.equal(await until(coord.exists('/code', linearizable)), undefined)
    await until(earlier)
  })

  it('are not available to the isolated leader of several voters', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const leader = ensemble.coords.find(({ member }) => member.role === 'leader') as Coord
    ensemble.partition(
      [leader],
      ensemble.coords.filter((coord) => coord !== leader),
    )
    await assert.rejects(ensemble.until(leader.exists('/', linearizable)), { code: 'COORD_NO_QUORUM' })
  })
})
