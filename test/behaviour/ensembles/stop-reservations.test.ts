/** Tests that members which reserve their stops never cost the quorum, and that each gets its turn. */
import assert from 'node:assert/strict'
import type { Coord } from 'embedded-coord'
import { health } from 'embedded-coord/adapters/metrics'
import { createTestEnsemble, type TestEnsemble } from 'embedded-coord/testing'
import { Operator } from '../../../lib/operator/operator.ts'
import { leaderFirst } from '../../support/coords.ts'
import { testWith } from '../../support/with-fixture.ts'

const options = { size: 3, durable: true, valueEncoding: 'json', networkDelayMs: 1 } as const
const test = testWith(() => createTestEnsemble(options))

const reserveAll = (ensemble: Pick<TestEnsemble, 'until'>, coords: readonly Coord<unknown>[]): Promise<boolean[]> =>
  ensemble.until(Promise.all(coords.map((coord) => coord.reserveStop())))

const probe = (coord: Coord<unknown>, url: string): Promise<number> =>
  new Promise((resolve) => health(coord).canStop({ url }, { code: (status) => ({ send: () => resolve(status) }) }))

describe('reserveStop', () => {
  for (const [size, granted] of [
    [3, 1],
    [5, 2],
  ] as const)
    it(`answers yes to ${granted} of ${size} voters that call it at once`, async () => {
      await using ensemble = await createTestEnsemble({ ...options, size, voters: size })
      assert.equal((await reserveAll(ensemble, ensemble.coords)).filter(Boolean).length, granted)
    })

  test('may be repeated, and the refusal of another member names the voter', async (ensemble) => {
    const [leader, first, second] = leaderFirst(ensemble.coords)
    for (const _ of [1, 2]) assert.deepEqual(await reserveAll(ensemble, [first, second]), [true, false])
    const { reason } = await ensemble.until(new Operator(second).mayStop())
    assert.match(reason, new RegExp(`; ${first.member.name} is closing, or has reserved a stop$`))
    assert.equal((await ensemble.until(new Operator(leader).mayStop(second.member.name))).mayStop, false)
  })

  it('answers no to the only founding member of three healthy voters, and says why', async () => {
    await using ensemble = await createTestEnsemble({ ...options, size: 1 })
    const [founder] = ensemble.coords
    const others = [await ensemble.join(), await ensemble.join()]
    await ensemble.advance(5000)
    assert.deepEqual(await reserveAll(ensemble, [founder, ...others]), [false, true, false])
    await ensemble.advance(61_000)
    assert.match((await ensemble.until(new Operator(founder).mayStop())).reason, /must include a founding member/)
  })

  test('gives the next voter its turn as soon as the first has restarted', async (ensemble) => {
    for (const coord of [...ensemble.coords]) {
      assert.equal(await ensemble.until(coord.reserveStop()), true)
      await ensemble.until(coord.close())
      await ensemble.until((await ensemble.restart(coord)).ready())
      await ensemble.advance(1000)
    }
  })

  test('gives the next voter its turn after a minute if the first does not close', async (ensemble) => {
    const [, first, second] = leaderFirst(ensemble.coords)
    await ensemble.until(first.reserveStop())
    await ensemble.advance(59_000)
    assert.equal(await ensemble.until(second.reserveStop()), false)
    await ensemble.advance(2000)
    assert.equal(await ensemble.until(second.reserveStop()), true)
  })

  for (const holder of [0, 1])
    test(`lets the reservation of ${holder === 0 ? 'the leader' : 'a follower'} outlast its leader`, async (ensemble) => {
      const coords = leaderFirst(ensemble.coords)
      const [leader, , next] = coords
      await ensemble.until((coords[holder] as Coord<unknown>).reserveStop())
      await ensemble.until(leader.transferLeadership(next.member.name))
      await ensemble.until(next.ready())
      assert.equal(await ensemble.until(next.reserveStop()), false)
    })

  test("lets a reservation outlast a failure of its member's store", async (ensemble) => {
    const [, first, second] = leaderFirst(ensemble.coords)
    first.member.on('warning', () => {})
    await ensemble.until(first.reserveStop())
    ensemble.failNextCommit(first)
    await ensemble.until(second.create('/a'))
    await ensemble.advance(5000)
    assert.deepEqual([first.member.role, await ensemble.until(second.reserveStop())], ['follower', false])
  })
})

describe('a stop check', () => {
  test('reserves nothing, unless it is the hook with ?wait', async (ensemble) => {
    for (const coord of ensemble.coords) {
      assert.equal(await ensemble.until(coord.canStop()), true)
      assert.equal(await ensemble.until(probe(coord, '/can-stop')), 200)
    }
    const [a, b] = ensemble.coords
    assert.equal(await ensemble.until(probe(a, '/can-stop?wait=20')), 200)
    assert.equal(await ensemble.until(probe(b, '/can-stop')), 503)
  })

  for (const durable of [true, false])
    it(`does not count a voter ${durable ? 'with' : 'without'} a store that is finishing its work, however long @slow`, async () => {
      await using ensemble = await createTestEnsemble({ ...options, durable })
      const [leader, closing, other] = leaderFirst(ensemble.coords)
      await ensemble.until(closing.jobs('reports').work(() => ensemble.sleep(100_000)))
      await ensemble.until(leader.jobs('reports').submit('March'))
      await ensemble.advance(500)
      const closed = closing.close({ timeoutMs: 200_000 })
      for (const waitMs of [10, 90_000]) {
        await ensemble.advance(waitMs)
        assert.equal(await ensemble.until(other.canStop()), false)
      }
      await ensemble.until(closed)
    })
})
