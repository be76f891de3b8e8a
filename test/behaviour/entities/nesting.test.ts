/** An action that waits in `route` can block the move that it is waiting for. Its entity must still be saved. */
import assert from 'node:assert/strict'
import { partitionOf } from '../../../lib/recipes/entities/entities-tree.ts'
import { codeOf } from '../../support/outcomes.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createFleet, keys, never, untilAborted } from './fixture.ts'

const test = testWith(() => createFleet({ size: 3 }))

const stops = { drain: 'COORD_TIMEOUT', 'coord.close': 'COORD_CLOSED' } as const

describe('an action that calls route while its key moves @slow', () => {
  for (const [how, code] of Object.entries(stops)) {
    test(`loses no save if two actions need each other's keys: ${how}`, async (fleet) => {
      const { ensemble } = fleet
      const [a, b] = fleet.coords
      const rooms = await fleet.start(a)
      await fleet.start(b)
      await ensemble.advance(1000)
      const one = fleet.keyOf(rooms)
      const two = keys.find((key) => rooms.owns(key) && partitionOf(key) !== partitionOf(one)) ?? assert.fail()
      const nest = (key: string, other: string) =>
        rooms.use(key, async (room, leaving) => {
          room.visits += 1
          await untilAborted(leaving)
          await ensemble.sleep(10)
          await fleet.visit(rooms, other)
        })
      const outcomes = Promise.all([nest(one, two), nest(two, one)].map(codeOf))
      await ensemble.advance(10)
      await ensemble.until(how === 'drain' ? rooms.drain() : a.close())
      assert.deepEqual([fleet.saved.get(one), fleet.saved.get(two)], [1, 1])
      assert.deepEqual(await ensemble.until(outcomes), [code, code])
      assert.deepEqual(fleet.warnings, [])
    })

    test(`loses no save if the last process has given up a key of another kind: ${how}`, async (fleet) => {
      const { ensemble } = fleet
      const [a] = fleet.coords
      const rooms = await fleet.start(a)
      const options = { address: 'a', load: String, unload: String }
      const players = await ensemble.until(a.namespace('/game').entities('/players', options))
      const call = rooms.use('lobby', async (room, leaving) => {
        room.visits += 1
        await untilAborted(leaving)
        await ensemble.sleep(10)
        await players.route('ann', never, never)
      })
      const outcome = codeOf(call)
      await ensemble.advance(10)
      await ensemble.until<unknown>(how === 'drain' ? Promise.all([rooms.drain(), players.drain()]) : a.close())
      assert.deepEqual([[...fleet.saved], await ensemble.until(outcome), fleet.warnings], [[['lobby', 1]], code, []])
    })
  }

  test('succeeds if the next owner of the other key can start', async (fleet) => {
    const { ensemble } = fleet
    const [a, b] = fleet.coords
    const rooms = await fleet.start(a)
    const call = rooms.use('a', (_, leaving) => untilAborted(leaving).then(() => fleet.visit(rooms, 'room 7')))
    await ensemble.advance(10)
    const drained = rooms.drain()
    await fleet.start(b)
    assert.deepEqual(await ensemble.until(Promise.all([call, drained])), [1, undefined])
  })

  test('is not suspected if only a slow unload delays the move', async (fleet) => {
    const { ensemble } = fleet
    const [a, b] = fleet.coords
    const rooms = await fleet.start(a, { unload: () => ensemble.sleep(25_000) })
    await fleet.visit(rooms, 'a')
    void rooms.drain()
    await fleet.start(b)
    assert.equal(await ensemble.until(fleet.visit(rooms, 'a')), 1)
  })
})
