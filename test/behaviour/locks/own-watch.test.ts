/** A write watches the node that it creates. That saves the holder's reads, and costs no guarantee. */
import assert from 'node:assert/strict'
import type { Client, Coord, Lock } from '../../../lib/index.ts'
import type { ItemFrame } from '../../../lib/remote/protocol/protocol.ts'
import { testWith } from '../../support/with-fixture.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const oneWayMs = 5

const test = testWith(async () => {
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: oneWayMs, max: oneWayMs } })
  const sent = { calls: 0 }
  const remote = fleet.connect({
    misspeak: (frame) => {
      sent.calls += frame.calls.length
      return frame
    },
  })
  const { client } = remote
  const costOf = async (work: () => Promise<unknown>): Promise<{ calls: number; roundTrips: number }> => {
    const [since, before] = [fleet.now, sent.calls]
    const ms = await fleet.until(work().then(() => fleet.now - since))
    return { calls: sent.calls - before, roundTrips: Math.round(ms / (2 * oneWayMs)) }
  }
  const coord = fleet.machine.coord as Coord
  for (const value of [1, 2]) await fleet.until(coord.queue('/q').put(Uint8Array.of(value)))
  await fleet.until(client.sync())
  return { fleet, remote, client, coord, costOf, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
})

const takes: Record<string, (client: Client) => Promise<Lock>> = {
  lock: (client) => client.lock('/l'),
  lease: (client) => client.semaphore('/s', 1).acquire(),
  item: (client) => client.queue('/q').take(),
}
const parents: Record<string, string> = { lock: '/l', lease: '/s/leases', item: '/q/items/i-0000000000' }

for (const [name, take] of Object.entries(takes))
  describe(`the holder of one ${name}`, () => {
    test('notices a deletion that follows a reconnect', async ({ fleet, remote, client, coord }) => {
      const held = await fleet.until(take(client))
      fleet.cut(remote)
      await fleet.until(coord.delete(held.path).then(() => client.sync()))
      assert.equal(held.held, false)
    })

    test('notices a deletion before its lost reply is repeated', async ({ fleet, remote, client, coord }) => {
      const taken = take(client)
      const nodes = (): Promise<string[]> =>
        coord.getChildren(parents[name] as string).then(
          ({ children }) => [...children],
          () => [],
        )
      while ((await fleet.until(nodes())).length === 0) await fleet.advance(1)
      fleet.cut(remote)
      await fleet.until(nodes().then(([node]) => coord.delete(`${parents[name]}/${node}`)))
      const held = await fleet.until(taken)
      const stat = await fleet.until(client.exists(held.path))
      assert.equal(held.held, stat?.czxid === held.token)
    })

    test("keeps the application's watch on its node", async ({ fleet, client }) => {
      const held = await fleet.until(take(client))
      const events: string[] = []
      const watched = client.exists(held.path, { watch: ({ type }) => events.push(type) })
      await fleet.until(Promise.all([watched, held.release(), client.sync()]))
      await fleet.advance(100)
      assert.deepEqual(events, ['deleted'])
    })

    test('keeps its watch if the application removes its own', async ({ fleet, client, coord }) => {
      const held = await fleet.until(take(client))
      await fleet.until(client.exists(held.path, { watch: () => {} }).then(() => client.removeWatches(held.path)))
      await fleet.until(coord.delete(held.path).then(() => client.sync()))
      assert.equal(held.held, false)
    })

    test('reads its node if the member ignores the watch, as 0.14.0 does', async ({ fleet, coord }) => {
      const { client } = fleet.connect({
        misspeak: (frame) => ({
          ...frame,
          calls: frame.calls.map((call) => (call.kind === 'write' ? { ...call, watch: undefined } : call)),
        }),
      })
      const held = await fleet.until(take(client))
      await fleet.until(coord.delete(held.path).then(() => client.sync()))
      assert.equal(held.held, false)
    })
  })

describe('a write that watches its node', () => {
  for (const name of ['lock', 'lease'])
    test(`takes and releases a ${name} in two calls`, async ({ client, costOf }) => {
      const use = async () => (await takes[name]?.(client))?.release()
      for (const _path of ['new', 'used']) assert.deepEqual(await costOf(use), { calls: 2, roundTrips: 2 })
    })

  test('is not trusted after a stall, in which the node may have been deleted', async ({ fleet, coord }) => {
    const unread: ItemFrame['items'][number][] = []
    let isStalled = false
    const { client } = fleet.connect({
      misread: (frame) => {
        unread.push(...frame.items)
        // The reply is read before the event that follows it.
        return { ...frame, items: isStalled ? [] : unread.splice(0, 1) }
      },
    })
    await fleet.until(client.sync())
    isStalled = true
    let isAcquired = false
    client.lock('/l').then(
      () => (isAcquired = true),
      () => {},
    )
    await fleet.advance(300)
    await fleet.until(coord.delete('/l', { recursive: true }).then(() => coord.lock('/l')))
    await fleet.advance(100)
    isStalled = false
    for (const _ of [1, 2, 3]) {
      client.exists('/').catch(() => {})
      await fleet.advance(100)
    }
    assert.equal(isAcquired, false)
  })

  for (const shared of [false, true])
    test(`gives no turn to a waiter whose ${shared ? 'reader' : 'writer'} in front leaves`, async (world) => {
      const { fleet, client, coord } = world
      const held = await fleet.until(coord.lock('/l'))
      const middle = coord.lock('/l', { shared, timeoutMs: 100 }).catch(() => {})
      let isAcquired = false
      const last = client.lock('/l').finally(() => (isAcquired = true))
      await fleet.until(middle)
      await fleet.advance(100)
      assert.equal(isAcquired, false)
      await fleet.until(Promise.all([held.release(), last]))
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
