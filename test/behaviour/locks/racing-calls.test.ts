/** Saving a round trip does not change the outcome of calls that overlap. */
import assert from 'node:assert/strict'
import { ignoring } from '../../../lib/base/errors.ts'
import type { Client, Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { testWith } from '../../support/with-fixture.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const test = testWith(async () => {
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 5, max: 5 } })
  const { client } = fleet.connect<unknown>()
  await fleet.until(client.sync())
  const coord = fleet.machine.coord as Coord
  return { fleet, client, coord, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
})

describe("one client's calls for a lock", () => {
  test('keep their order while another lock creates the namespace', async ({ fleet, client }) => {
    for (let afterMs = 0; afterMs < 45; afterMs += 5) {
      const shop = client.namespace(`/${afterMs}`)
      const seen: number[] = []
      const calls = [shop.withLock('/a', () => 0)]
      await fleet.advance(afterMs)
      for (let index = 0; index < 6; index += 1) {
        calls.push(shop.withLock('/b', () => seen.push(index)))
        await fleet.advance(3)
      }
      await fleet.until(Promise.all(calls))
      assert.deepEqual(seen, [0, 1, 2, 3, 4, 5])
    }
  })
})

describe('a semaphore of 2 in a namespace that is still being created', () => {
  for (const gapMs of [3, 13, 23])
    test(`grants 2 leases to a distant client's calls, ${gapMs} ms apart, and a rival's`, async ({
      fleet,
      client,
      coord,
    }) => {
      for (let rivalMs = 2; rivalMs < 70; rivalMs += 5) {
        let granted = 0
        const acquireAfter = async (ms: number, caller: Client): Promise<void> => {
          await fleet.sleep(ms)
          await caller.namespace(`/${rivalMs}`).semaphore('/s', 2).acquire()
          granted += 1
        }
        Promise.all([acquireAfter(0, client), acquireAfter(gapMs, client), acquireAfter(rivalMs, coord)]).catch(
          () => {},
        )
        await fleet.advance(300)
        assert.equal(granted, 2, `with a rival after ${rivalMs} ms`)
      }
    })
})

describe('two processes that each request both permits of a semaphore at once', () => {
  async function useBoth(caller: Client, path: string): Promise<void> {
    const pool = caller.semaphore(path, 2)
    for (const lease of await Promise.all([pool.acquire(), pool.acquire()])) await lease.release()
  }

  for (const moment of ['before', 'during'])
    test(`both finish if a third takes a permit ${moment} the first request`, async ({ fleet, client, coord }) => {
      for (let afterMs = 0; afterMs < 30; afterMs += 4) {
        const path = `/${afterMs}`
        const early = moment === 'before' ? await fleet.until(coord.semaphore(path, 2).acquire()) : undefined
        const first = useBoth(client, path)
        await fleet.advance(7)
        const third = early ?? coord.semaphore(path, 2).acquire()
        await fleet.advance(afterMs)
        const second = useBoth(coord, path)
        await fleet.advance(200)
        await fleet.until(Promise.all([(await third).release(), first, second]), 2000)
        assert.equal((await fleet.until(coord.lockStatus(path))).isHeld, false)
      }
    })
})

describe('lockStatus of a semaphore', () => {
  it('omits the losers of a race, but not the holders from before a resize', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, networkDelayMs: 5 })
    const [coord] = ensemble.coords
    const countHolders = async () => (await ensemble.until(coord.lockStatus('/s'))).holders.length
    const pools = ensemble.coords.map((one) => one.semaphore('/s', 1))
    await ensemble.until(coord.semaphore('/s', 1).resize(2))
    await ensemble.advance(100)
    for (const pool of pools) pool.acquire().catch(() => {})
    for (let ms = 0; ms < 50; ms += 1) {
      await ensemble.advance(1)
      assert.ok((await countHolders()) <= 2)
    }
    await ensemble.until(coord.semaphore('/s', 1).resize(1))
    assert.equal(await countHolders(), 2)
  })
})

describe('callers that poll a semaphore with three permits', () => {
  for (const [callers, timeoutMs, gapMs] of [
    [3, 35, 7],
    [3, 35, 11],
    [4, 42, 6],
    [6, 42, 6],
    [6, 50, 6],
  ] as const)
    it(`are served if ${callers} start ${gapMs} ms apart, with a timeout of ${timeoutMs} ms`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1, networkDelayMs: 5 })
      const follower = ensemble.coords.find(({ member }) => member.role !== 'leader') as Coord
      const end = ensemble.now + 1500
      let granted = 0
      const poll = async (_: unknown, index: number): Promise<void> => {
        await ensemble.sleep(1 + gapMs * index)
        while (ensemble.now < end && granted < 17) {
          const lease = await follower.semaphore('/s', 3).acquire({ timeoutMs }).catch(ignoring('COORD_TIMEOUT'))
          if (lease !== undefined) granted += 1
          await lease?.release()
        }
      }
      await ensemble.until(Promise.all(Array.from({ length: callers }, poll)))
      assert.ok(granted >= 17, `only ${granted} leases were granted`)
    })
})
