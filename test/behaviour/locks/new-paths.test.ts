/** A session whose locks are on new paths stops listing them, and a wrong guess costs no guarantee. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { testWith } from '../../support/with-fixture.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const oneWayMs = 5

const test = testWith(async () => {
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: oneWayMs, max: oneWayMs } })
  const sent = { calls: 0 }
  const { client } = fleet.connect({
    misspeak: (frame) => {
      sent.calls += frame.calls.length
      return frame
    },
  })
  for (const path of ['/first', '/second']) await fleet.until(client.withLock(path, () => {}))
  const costOf = async (work: () => Promise<unknown>): Promise<{ calls: number; roundTrips: number }> => {
    const [since, before] = [fleet.now, sent.calls]
    const ms = await fleet.until(work().then(() => fleet.now - since))
    return { calls: sent.calls - before, roundTrips: Math.round(ms / (2 * oneWayMs)) }
  }
  const coord = fleet.machine.coord as Coord
  return { fleet, client, coord, costOf, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
})

describe('after two locks on new paths', () => {
  test('a third takes one round trip, and no listing', async ({ client, costOf }) => {
    assert.deepEqual(await costOf(() => client.lock('/orders/1')), { calls: 2, roundTrips: 1 })
    assert.deepEqual(await costOf(() => client.tryLock('/orders/2', { shared: true })), { calls: 2, roundTrips: 1 })
  })

  test('a used path takes as many round trips as ever, and ends the guessing', async ({ client, costOf }) => {
    assert.deepEqual(await costOf(() => client.lock('/first')), { calls: 4, roundTrips: 2 })
    assert.deepEqual(await costOf(() => client.lock('/second')), { calls: 3, roundTrips: 2 })
  })

  test("a lock waits for another session's", async ({ fleet, client, coord }) => {
    const held = await fleet.until(coord.lock('/taken'))
    let isAcquired = false
    const next = client.lock('/taken').finally(() => (isAcquired = true))
    await fleet.advance(1000)
    assert.equal(isAcquired, false)
    await fleet.until(held.release())
    const lock = await fleet.until(next)
    assert.ok(lock.token > held.token)
    await fleet.until(coord.delete(lock.path))
    await fleet.advance(oneWayMs + 1)
    assert.equal(lock.held, false)
  })

  test('only the first of several concurrent calls gets a new path', async ({ fleet, client }) => {
    const locks = await fleet.until(Promise.all([1, 2, 3].map(() => client.tryLock('/new'))))
    assert.deepEqual(
      locks.map((lock) => lock?.held),
      [true, undefined, undefined],
    )
  })

  test("a lock still rejects a semaphore's path", async ({ fleet, client, coord }) => {
    await fleet.until(coord.semaphore('/pool', 2).acquire())
    await assert.rejects(fleet.until(client.lock('/pool')), { code: 'COORD_BAD_ARGUMENTS' })
  })

  test('a lock notices the deletion of its node', async ({ fleet, client, coord }) => {
    const lock = await fleet.until(client.lock('/new'))
    await fleet.until(coord.delete(lock.path))
    await fleet.advance(oneWayMs + 1)
    assert.equal(lock.held, false)
  })
})
