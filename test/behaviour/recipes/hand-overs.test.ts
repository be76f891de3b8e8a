/** What it costs to pass a permit, a lock or a value from one remote client to another. */

import assert from 'node:assert/strict'
import { ignoring } from '../../../lib/base/errors.ts'
import type { Client, Coord, Lock } from '../../../lib/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { testWith } from '../../support/with-fixture.ts'
import { testOnPaths } from '../../support/without-commands.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const oneWayMs = 5
const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

async function start() {
  const join = { valueEncoding: 'json' } as const
  const delayMs = { min: oneWayMs, max: oneWayMs }
  const fleet = await VirtualFleet.start({ members: 1, delayMs, join })
  const sent = { frames: 0 }
  const connect = (): Client<number> =>
    fleet.connect<number>({
      ...join,
      misspeak: (frame) => {
        if (frame.calls.length > 0) sent.frames += 1
        return frame
      },
    }).client
  const clients = [connect(), connect(), connect(), connect(), connect()] as const
  await fleet.until(Promise.all(clients.map((client) => client.sync())))
  const roundTripsOf = async (work: () => Promise<unknown>): Promise<number> => {
    const since = fleet.now
    return await fleet.until(work().then(() => Math.round((fleet.now - since) / (2 * oneWayMs))))
  }
  const coord = fleet.machine.coord as Coord<number>
  return { fleet, coord, clients, sent, roundTripsOf, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
}
const test = testWith(start)

describe('a hand-over', () => {
  for (const [waitMs, roundTrips] of [
    [20, 1],
    [300, 2],
  ] as const)
    test(`of a lock takes ${roundTrips} after waits of ${waitMs} ms`, async ({ fleet, clients, roundTripsOf }) => {
      const locks: Promise<Lock>[] = []
      for (const client of clients) {
        locks.push(client.lock('/l'))
        await fleet.advance(waitMs)
      }
      const counts: number[] = []
      for (const [index, next] of locks.slice(1).entries())
        counts.push(await roundTripsOf(async () => Promise.all([(await locks[index])?.release(), next])))
      assert.deepEqual(counts, Array(4).fill(roundTrips))
    })

  for (const [paths, roundTrips] of [
    ['without commands', 4],
    ['with commands', 2],
  ] as const) {
    const testAt = testOnPaths(paths, start)

    testAt(`of a permit takes ${roundTrips} round trips ${paths}`, async ({ fleet, clients, roundTripsOf }) => {
      const held = await fleet.until(clients[0].semaphore('/s', 1).acquire())
      const next = clients[1].semaphore('/s', 1).acquire()
      await fleet.advance(100)
      assert.equal(await roundTripsOf(() => Promise.all([held.release(), next])), roundTrips)
      assert.deepEqual((await fleet.until(clients[0].getChildren('/s/line'))).children, [])
    })

    testAt(`of a permit keeps the place of a waiter that loses a race ${paths}`, async ({ fleet, coord, clients }) => {
      const held = await fleet.until(coord.semaphore('/s', 1).acquire())
      const order: number[] = []
      const use = async (index: 0 | 1): Promise<void> => {
        await using _lease = await clients[index].semaphore('/s', 1).acquire()
        order.push(index)
      }
      const first = use(0)
      await fleet.advance(100)
      const second = use(1)
      await fleet.advance(100)
      await fleet.until(held.release())
      // The first waiter knows that the permit is free, and its write is on the way.
      await fleet.advance((roundTrips - 1) * oneWayMs + 1)
      const rival = await fleet.until(coord.create(`/s/leases/${'f'.repeat(32)}-`, 0, { mode: 'ephemeral-sequential' }))
      await fleet.advance(100)
      assert.deepEqual(order, [])
      await fleet.until(Promise.all([coord.delete(rival), first, second]))
      assert.deepEqual(order, [0, 1])
    })
  }

  test("of values serves a session's waiting consumers together", async ({ fleet, clients, roundTripsOf }) => {
    const taken = Promise.all(range(20).map(() => clients[0].synchronousQueue('/c').take()))
    await fleet.advance(200)
    const puts = () => Promise.all(range(20).map((value) => clients[1].synchronousQueue('/c').put(value)))
    const count = await roundTripsOf(puts)
    assert.ok(count <= 12, `${count} round trips`)
    assert.deepEqual(await fleet.until(taken), range(20))
  })
})

describe('the calls that one frame of replies causes', () => {
  test('share a frame', async ({ fleet, clients: [client], sent }) => {
    const writeTwice = async (microtasks: number): Promise<void> => {
      await client.setData('/', 1)
      for (const _ of range(microtasks)) await Promise.resolve()
      await client.setData('/', 2)
    }
    const before = sent.frames
    await fleet.until(Promise.all([0, 5, 10, 15].map(writeTwice)))
    assert.equal(sent.frames - before, 2)
  })
})

describe('hand-overs among impatient callers whose connections break @slow', () => {
  /** Runs `work` in four loops on each of three clients, and returns once all loops have ended. */
  async function disturb(
    fleet: VirtualFleet,
    random: Random,
    work: (client: Client<number>, loop: number) => Promise<void>,
  ): Promise<void> {
    const remotes = range(3).map(() => fleet.connect<number>({ valueEncoding: 'json', sessionTimeoutMs: 60_000 }))
    let isOver = false
    const loops = [...remotes, ...remotes, ...remotes, ...remotes].map(async ({ client }, loop) => {
      while (!isOver) await work(client, loop).catch(ignoring('COORD_TIMEOUT'))
    })
    for (const _ of range(15)) {
      await fleet.advance(random.between(100, 500))
      fleet.cut(random.pick(remotes))
    }
    isOver = true
    await fleet.until(Promise.all(loops))
    await fleet.advance(5000)
    for (const { client } of remotes) assert.deepEqual(await fleet.until(client.getEphemerals('/')), [])
  }

  for (const seed of seedsToRun(3)) {
    const start = () => VirtualFleet.start({ seed, delayMs: { min: 1, max: 8 } })

    for (const permits of [1, 3])
      it(`never exceed ${permits} permits (seed ${seed})`, async () => {
        await using fleet = await start()
        const random = new Random(seed, 'callers')
        let [holders, leases] = [0, 0]
        await disturb(fleet, random, async (client) => {
          const lease = await client.semaphore('/s', permits).acquire({ timeoutMs: random.pick([30, 150, 2000]) })
          leases += 1
          assert.ok(++holders <= permits)
          await fleet.sleep(random.between(0, 30))
          holders -= 1
          await lease.release()
        })
        assert.ok(leases > 20, `${leases} leases`)
      })

    it(`deliver exactly the values whose put succeeds (seed ${seed})`, async () => {
      await using fleet = await start()
      const random = new Random(seed, 'callers')
      const [put, taken]: [number[], number[]] = [[], []]
      let count = 0
      await disturb(fleet, random, async (client, loop) => {
        const [channel, timeoutMs] = [client.synchronousQueue('/c'), random.pick([30, 150, 2000])]
        if (loop < 7) taken.push(await channel.take({ timeoutMs }))
        else {
          const value = count++
          await channel.put(value, { timeoutMs })
          put.push(value)
        }
      })
      assert.deepEqual(
        taken.toSorted((a, b) => a - b),
        put.toSorted((a, b) => a - b),
      )
      assert.ok(put.length > 20, `${put.length} values`)
    })
  }
})
