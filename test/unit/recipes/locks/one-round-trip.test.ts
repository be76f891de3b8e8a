/** A remote client acquires an uncontended lock before its watch on the lock's node is confirmed. */
import assert from 'node:assert/strict'
import type { Client, Coord, Lock } from '../../../../lib/index.ts'
import { withRequest } from '../../../../lib/recipes/common/holder-data.ts'
import { lock } from '../../../../lib/recipes/locks/lock.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { Fleet } from '../../remote/fleet.ts'

const roundTripMs = 50

const test = testWith(async () => {
  const fleet = await Fleet.start({ members: 1, delayMs: { min: roundTripMs / 2, max: roundTripMs / 2 } })
  const remote = fleet.connect()
  const coord = fleet.machine.coord as Coord<Uint8Array>
  await fleet.until(remote.client.create('/lock'))
  const roundTripsOf = async (call: Promise<unknown>): Promise<number> => {
    const since = fleet.now
    return fleet.until(call.then(() => Math.round((fleet.now - since) / roundTripMs)))
  }
  const lastNode = async (): Promise<string> => {
    const { children } = await fleet.until(coord.getChildren('/lock'))
    return `/lock/${children.toSorted((a, b) => a.slice(-10).localeCompare(b.slice(-10))).at(-1)}`
  }
  const dispose = (): Promise<void> => fleet[Symbol.asyncDispose]()
  return { fleet, remote, client: remote.client, coord, roundTripsOf, lastNode, [Symbol.asyncDispose]: dispose }
})

type Work = (held: Lock) => Promise<void>

const runners: Readonly<Record<string, (client: Client<Uint8Array>, work: Work) => unknown>> = {
  withLock: (client, work) => client.withLock('/lock', work),
  elect: (client, work) => client.elect('/lock', { onElected: (term) => work(term as Lock) }),
}

describe('an uncontended lock of a remote client', () => {
  for (const method of ['lock', 'tryLock'] as const)
    test(`takes one round trip with ${method}`, async ({ client, roundTripsOf }) => {
      assert.equal(await roundTripsOf(client[method]('/lock')), 1)
    })

  test('waits for its watch if an ACL could deny it', async ({ client, roundTripsOf }) => {
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'cdrwa' }]
    assert.ok((await roundTripsOf(lock(client, '/lock', { acl }))) >= 2)
  })

  test('waits for its watch if other calls could delay it', async ({ fleet, client, roundTripsOf }) => {
    void fleet.sleep(10).then(() => client.create('/other'))
    assert.equal(await roundTripsOf(client.lock('/lock')), 2)
  })

  for (const drops of [false, true])
    test(`notices a deletion before its watch${drops ? ', despite a reconnect' : ''}`, async (run) => {
      const { fleet, client, coord } = run
      const held = await fleet.until(client.lock('/lock'))
      await fleet.until(coord.delete(held.path))
      if (drops) fleet.cut(run.remote)
      await fleet.advance(drops ? 1_000 : roundTripMs + 1)
      assert.equal(held.held, false)
    })

  for (const [name, start] of Object.entries(runners)) {
    for (const atMs of [26, 50, 74, 76])
      test(`has one holder if an operator frees it ${atMs} ms into ${name}`, async ({
        fleet,
        client,
        coord,
        lastNode,
      }) => {
        const events: string[] = []
        start(client, async (held) => {
          events.push(`started, held: ${held.held}`)
          await fleet.sleep(500)
          events.push(`finished, held: ${held.held}`)
        })
        await fleet.advance(atMs)
        const node = await lastNode()
        const request = { by: { name: undefined, pid: 1 }, reason: undefined, mustEnd: true } as const
        const { data } = await fleet.until(coord.getData(node))
        await fleet.until(coord.setData(node, withRequest(node, data, request)))
        await fleet.until(coord.lock('/lock'))
        assert.deepEqual(events, ['started, held: true', 'finished, held: false'])
      })

    test(`does not start ${name} for a waiter that was deleted behind a holder`, async ({
      fleet,
      client,
      coord,
      lastNode,
    }) => {
      const first = await fleet.until(coord.lock('/lock'))
      let starts = 0
      start(client, async () => void starts++)
      await fleet.advance(30)
      await fleet.until(coord.delete(await lastNode()))
      await fleet.until(first.release())
      const next = await fleet.until(coord.lock('/lock'))
      await fleet.advance(1_000)
      assert.equal(starts, 0)
      await fleet.until(next.release())
      await fleet.advance(1_000)
      assert.equal(starts, 1)
    })
  }
})
