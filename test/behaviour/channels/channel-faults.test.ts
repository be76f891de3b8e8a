/** Busy producers and consumers in several processes agree on each value, through timeouts, aborts and failovers. */
import assert from 'node:assert/strict'
import { hasCode } from '../../../lib/base/errors.ts'
import type { Client, Coord } from '../../../lib/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

describe('a channel whose calls are interrupted @slow', () => {
  for (const seed of seedsToRun(1))
    it(`delivers exactly the values whose put succeeds, and leaves nothing behind (seed ${seed})`, async () => {
      const join = { valueEncoding: 'json' } as const
      await using fleet = await VirtualFleet.start({ seed, delayMs: { min: 0.2, max: 2 }, durable: true, join })
      const random = new Random(seed, 'calls')
      const options = { ...join, sessionTimeoutMs: 60_000, requestTimeoutMs: 30_000 }
      const remotes = range(4).map(() => fleet.connect<number>(options))
      const clients = remotes.map(({ client }) => client)
      await fleet.until(Promise.all(clients.map((client) => client.sync())))
      const confirmed: number[] = []
      const taken: number[] = []
      const unknown = new Set<number>()
      let [next, isOver] = [0, false]

      const produce = async (client: Client<number>): Promise<void> => {
        const channel = client.synchronousQueue('/c')
        while (!isOver) {
          const value = next++
          try {
            await channel.put(value, { timeoutMs: random.pick([3, 10, 150, 500]) })
            confirmed.push(value)
          } catch (error) {
            if (hasCode(error, 'COORD_CONNECTION_LOSS')) unknown.add(value)
            else if (!hasCode(error, 'COORD_TIMEOUT')) throw error
          }
          await fleet.sleep(random.chance(0.02) ? 200 : random.between(0, 3))
        }
      }
      const consume = async (client: Client<number>, mayAbort: boolean): Promise<void> => {
        while (!isOver) {
          const stop = new AbortController()
          if (mayAbort && random.chance(0.3)) void fleet.sleep(random.between(0, 10)).then(() => stop.abort())
          const limits = { signal: stop.signal, timeoutMs: random.pick([0, 5, 50, 500]) }
          try {
            taken.push(await client.synchronousQueue('/c').take(limits))
          } catch (error) {
            if (!stop.signal.aborted && !hasCode(error, 'COORD_TIMEOUT')) throw error
          }
          await fleet.sleep(random.between(0, 3))
        }
      }
      const untilTaken = async (count: number): Promise<void> => {
        for (const goal = taken.length + count; taken.length < goal; ) await fleet.sleep(1)
      }
      const run = async (mayAbort: boolean, disturb: () => Promise<void>): Promise<void> => {
        isOver = false
        const work = clients.flatMap((client, index) =>
          range(3).map(() => (index < 2 ? produce(client) : consume(client, mayAbort))),
        )
        const stopped = disturb().then(() => {
          isOver = true
        })
        await fleet.until(Promise.all([...work, stopped]))
      }

      // An abort during an outage may lose a value.
      await run(true, () => untilTaken(60))
      await run(false, async () => {
        for (const remote of remotes) await untilTaken(10).then(() => fleet.cut(remote))
        await untilTaken(10)
        fleet.crash(fleet.machines.find(({ coord }) => coord?.member.role === 'leader') ?? assert.fail('no leader'))
        await untilTaken(20)
      })

      const ascending = (values: number[]): number[] => values.toSorted((a, b) => a - b)
      assert.equal(new Set(taken).size, taken.length)
      assert.deepEqual(ascending(taken.filter((value) => !unknown.has(value))), ascending(confirmed))
      await fleet.advance(5000)
      const coords = fleet.machines.flatMap(({ coord }) => (coord as Coord | undefined) ?? [])
      for (const coord of coords) assert.equal(coord.measurements.read().watches, 0)
      for (const client of clients) assert.deepEqual(await fleet.until(client.getEphemerals()), [])
    })
})
