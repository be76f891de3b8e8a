/** Without a network delay, a call takes no virtual time, unless it waits for a heartbeat or another timer. */
import assert from 'node:assert/strict'
import { type Coord, setWarningHandler } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { Replicas } from '../../support/replicas.ts'

const calls: Record<string, (coord: Coord<unknown>) => Promise<unknown>> = {
  create: (coord) => coord.create('/node-', 1, { mode: 'persistent-sequential' }),
  sync: (coord) => coord.sync(),
  'linearizable read': (coord) => coord.exists('/', { consistency: 'linearizable' }),
  session: async (coord) => (await coord.openSession()).close(),
  lock: (coord) => coord.withLock('/lock', () => {}),
  counter: (coord) => coord.counter('/counter').add(),
  submit: (coord) => coord.jobs('mails').submit(1),
}

async function assertImmediate(time: Pick<Replicas, 'now' | 'advance' | 'until'>, coords: readonly Coord<unknown>[]) {
  await time.advance(20_000)
  for (const coord of coords)
    for (const [name, call] of Object.entries(calls)) {
      await time.advance(130)
      const began = time.now
      await time.until(call(coord))
      assert.equal(time.now - began, 0, `${name} on the ${coord.member.role}`)
    }
}

describe('no call waits for a timer @slow', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const durable of [false, true]) {
    const store = durable ? 'on disk' : 'in memory'
    for (const size of [1, 2, 3, 4, 5, 7])
      for (const joiners of [0, 1, 2])
        it(`with ${size} founders and ${joiners} later members ${store}`, async () => {
          await using ensemble = await createTestEnsemble({ size, durable, valueEncoding: 'json' })
          const coords = [...ensemble.coords]
          for (let count = 0; count < joiners; count++) coords.push(await ensemble.join({ name: `late-${count}` }))
          await assertImmediate(ensemble, coords)
        })

    it(`after one of three members ${store} has left`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, durable, valueEncoding: 'json' })
      const [leaving, ...others] = ensemble.coords
      await ensemble.until(leaving.leave())
      await assertImmediate(ensemble, others)
    })
  }

  it('with two replicas that share a bootstrap lease', async () => {
    await using replicas = new Replicas({ network: { delayMs: { min: 0, max: 0 } } })
    await assertImmediate(replicas, [(await replicas.join()).coord, (await replicas.join()).coord])
  })
})
