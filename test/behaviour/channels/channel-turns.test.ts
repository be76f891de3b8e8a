/** Consumers of one session wake each other without watches. None of them may be forgotten or passed for long. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { testWith } from '../../support/with-fixture.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

async function start() {
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 1, max: 3 }, join: { valueEncoding: 'json' } })
  const coord = fleet.machine.coord as Coord<unknown>
  const connect = () =>
    fleet.connect<unknown>({ valueEncoding: 'json', requestTimeoutMs: 2000, sessionTimeoutMs: 4000 })
  const [one, two] = [connect(), connect()]
  await fleet.until(Promise.all([one.client.sync(), two.client.sync()]))
  const from = coord.synchronousQueue('/app/c')
  const to = one.client.synchronousQueue('/app/c')
  return {
    ...{ fleet, coord, one, two, from, to },
    /** Three handles of one session, and one of another. */
    handles: [to, one.client.namespace('/app').synchronousQueue('/c'), one.client.synchronousQueue('/app/c')].concat(
      two.client.synchronousQueue('/app/c'),
    ),
    waiters: async () => (await fleet.until(coord.exists('/app/c/line')))?.numChildren ?? 0,
    deleteQueue: () => fleet.until(coord.delete('/app/c/line', { recursive: true })),
    [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose](),
  }
}

describe("the turns of a channel's consumers", () => {
  const test = testWith(start)

  for (const width of [3, 110])
    test(`come for ${width} waiters whose queue was deleted, while later calls keep it busy`, async (world) => {
      const { fleet, from, to } = world
      // The new wait queue counts from 0 again, so its nodes seem to precede those of the old waiters.
      for (const _ of range(width + 60))
        await fleet.until(assert.rejects(to.take({ timeoutMs: 20 }), { code: 'COORD_TIMEOUT' }))
      let served = 0
      const old = range(width).map(() => to.take().then(() => ++served))
      await fleet.advance(50)
      await world.deleteQueue()
      const stop = new AbortController()
      const consume = async (): Promise<void> => {
        for (;;) await to.take({ signal: stop.signal })
      }
      const later = range(2).map(() => assert.rejects(consume(), { name: 'AbortError' }))
      await fleet.advance(50)
      for (const value of range(width + 10)) {
        await fleet.until(from.put(value))
        await fleet.advance(20)
      }
      assert.equal(served, width)
      stop.abort()
      await fleet.until(Promise.all([...old, ...later]))
    })

  for (const count of [12, 130])
    test(`keep their order when half of ${count} calls through several handles give up`, async (world) => {
      const { fleet, from, handles } = world
      const random = new Random(count, 'turns')
      const stop = new AbortController()
      const [kept, ended]: [Promise<unknown>[], Promise<void>[]] = [[], []]
      for (const _ of range(count)) {
        const to = random.pick(handles)
        const fate = random.pick(['kept', 'kept', 'aborted', 'timed out'])
        if (fate === 'kept') kept.push(to.take())
        else if (fate === 'aborted')
          ended.push(assert.rejects(to.take({ signal: stop.signal }), { name: 'AbortError' }))
        else ended.push(assert.rejects(to.take({ timeoutMs: random.between(0, 900) }), { code: 'COORD_TIMEOUT' }))
        await fleet.advance(20)
      }
      stop.abort()
      await fleet.until(Promise.all(ended))
      for (const value of range(kept.length)) await fleet.until(from.put(value))
      assert.deepEqual(await fleet.until(Promise.all(kept)), range(kept.length))
      assert.equal(await world.waiters(), 0)
      await fleet.advance(50)
      assert.equal(world.coord.hosting.watchCount, 0)
    })

  for (const fault of ['cut', 'outage', 'expiry', 'deletion', 'close'] as const)
    for (const count of [12, 160])
      test(`come for ${count} calls despite aborts and a fault during handovers: ${fault}${count > 100 ? ' @slow' : ''}`, async (world) => {
        const { fleet, one, from, handles } = world
        const random = new Random(count, fault)
        const taken: unknown[] = []
        const codes: string[] = []
        const stop = new AbortController()
        const takes: Promise<unknown>[] = []
        for (const _ of range(count)) {
          const take = random.pick(handles).take(random.chance(0.2) ? { signal: stop.signal } : {})
          takes.push(take.then(taken.push.bind(taken), (error) => codes.push(error.code ?? error.name)))
          await fleet.advance(random.between(0, 3))
        }
        await fleet.advance(50)
        const done = new AbortController()
        const confirmed: number[] = []
        const produce = async (lane: number): Promise<void> => {
          for (let value = lane; ; value += 3) {
            await from.put(value, { signal: done.signal })
            confirmed.push(value)
          }
        }
        const produced = range(3).map((lane) => assert.rejects(produce(lane), { name: 'AbortError' }))
        await fleet.advance(random.between(5, 25))
        stop.abort()
        if (fault === 'cut') fleet.cut(one)
        else if (fault === 'deletion') await world.deleteQueue()
        else if (fault === 'close') await fleet.until(one.client.close())
        else {
          fleet.isolate(one)
          await fleet.advance(fault === 'outage' ? 2500 : 9000)
          fleet.world.network.heal()
        }
        await fleet.until(Promise.all(takes))
        await fleet.advance(5000)
        done.abort()
        await fleet.until(Promise.all(produced))
        assert.equal(new Set(taken).size, taken.length)
        for (const value of taken) assert.ok(confirmed.includes(value as number))
        // Only a call that reports an unknown outcome may have consumed a value.
        const unknown = codes.filter((code) => code === 'COORD_CONNECTION_LOSS').length
        assert.ok(
          confirmed.length - taken.length <= unknown,
          `${confirmed.length} put, ${taken.length} taken: ${codes.join()}`,
        )
        assert.equal(await world.waiters(), 0)
        await fleet.advance(50)
        assert.equal(world.coord.hosting.watchCount, 0)
      })
})
