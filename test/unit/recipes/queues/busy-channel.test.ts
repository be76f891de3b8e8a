/** From feature level 12, the consumers of a busy channel take their values without the wait queue. */
import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Client, Coord } from '../../../../lib/index.ts'
import { contextOf } from '../../../../lib/recipes/common/target.ts'
import type { AuditRecord } from '../../../../lib/runtime/sessions/audit-trail.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { VirtualFleet } from '../../remote/fleet.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const anyone = (permissions: string) => [{ scheme: 'world', id: 'anyone', permissions }]
const channelOf = (client: Client<unknown>) => client.synchronousQueue('/c')

async function start(compatibleWith?: string) {
  const join = { valueEncoding: 'json', compatibleWith } as const
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 1, max: 1 }, join })
  const coord = fleet.machine.coord as Coord<unknown>
  const sent = { frames: 0 }
  const connect = () =>
    fleet.connect<unknown>({
      valueEncoding: 'json',
      requestTimeoutMs: 2000,
      sessionTimeoutMs: 60_000,
      misspeak: (frame) => {
        if (frame.calls.length > 0) sent.frames += 1
        return frame
      },
    })
  const [remote, { client: producer }, { client: other }] = [connect(), connect(), connect()]
  const consumer = remote.client
  await fleet.until(Promise.all([consumer, producer, other].map((client) => client.sync())))
  const [from, to] = [channelOf(producer), channelOf(consumer)]
  return {
    ...{ fleet, coord, remote, consumer, producer, other, from, to, sent },
    /** Hands a value to the consumer, which makes the channel busy. */
    warmUp: () => fleet.until(Promise.all([from.put('first'), to.take()])),
    count: async (folder: string) => (await fleet.until(coord.exists(`/c/${folder}`)))?.numChildren ?? 0,
    zxid: async () => (await fleet.until(coord.setData('/', 0))).mzxid,
    [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose](),
  }
}

/** Passes `count` values through the channel, with `width` calls in flight on each side. */
async function pass({ fleet, from, to }: Awaited<ReturnType<typeof start>>, count: number, width: number) {
  const taken: unknown[] = []
  const produce = async (lane: number): Promise<void> => {
    for (let value = lane; value < count; value += width) await from.put(value)
  }
  const consume = async (): Promise<void> => {
    for (const _ of range(count / width)) taken.push(await to.take())
  }
  await fleet.until(Promise.all([...range(width).map(produce), ...range(width).map(consume)]))
  assert.deepEqual(taken, range(count))
}

describe('a busy channel', () => {
  const test = testWith(() => start())

  for (const [width, entriesPerValue, framesPerValue] of [
    [1, 3, 3],
    [5, 1.5, 0.6],
    [150, 1.1, 0.2],
  ] as const)
    test(`hands over ${width} values at a time in order, with few entries and frames`, async (world) => {
      await pass(world, 3 * width, width)
      const [before, sentBefore, count] = [await world.zxid(), world.sent.frames, 10 * width]
      await pass(world, count, width)
      const [entries, frames] = [Number((await world.zxid()) - before) - 1, world.sent.frames - sentBefore]
      assert.ok(entries <= count * entriesPerValue + 2, `${entries} entries`)
      assert.ok(frames <= count * framesPerValue + 2, `${frames} frames`)
      await world.fleet.advance(200)
      for (const folder of ['offers', 'receipts', 'line']) assert.equal(await world.count(folder), 0)
    })

  it('uses the wait queue below feature level 12', async () => {
    await using world = await start('0.13.0')
    await pass(world, 10, 1)
  })

  test('sends its consumers to the wait queue, in order, once values stop', async (world) => {
    const { fleet, from, to } = world
    await world.warmUp()
    const taken = Promise.all(range(3).map(() => to.take()))
    await fleet.advance(50)
    assert.equal(await world.count('line'), 0)
    await fleet.advance(100)
    assert.equal(await world.count('line'), 3)
    for (const value of range(3)) await fleet.until(from.put(value))
    assert.deepEqual(await fleet.until(taken), range(3))
  })

  test('lets no consumer pass the wait queue', async (world) => {
    const { fleet, from, to, other } = world
    await world.warmUp()
    const busy = to.take()
    await fleet.advance(10)
    const waiting = channelOf(other).take()
    await fleet.advance(20)
    for (const value of range(2)) await fleet.until(from.put(value))
    assert.deepEqual(await fleet.until(Promise.all([waiting, busy])), [0, 1])
  })

  test('serves a client that loses every race', async ({ fleet, coord, from, to, warmUp }) => {
    const near = coord.synchronousQueue('/c')
    await warmUp()
    await fleet.until(Promise.all([from.put('second'), near.take()]))
    const stop = new AbortController()
    const consume = async (): Promise<void> => {
      for (;;) await near.take({ signal: stop.signal })
    }
    const consumed = assert.rejects(consume(), { name: 'AbortError' })
    const far = to.take()
    for (const value of range(10)) await fleet.until(from.put(value))
    assert.ok(Number(await fleet.until(far)) <= 6)
    stop.abort()
    await fleet.until(consumed)
  })

  test('serves overlapping calls in turn during a backlog @slow', async ({ fleet, from, to }) => {
    let [calls, passedMax] = [0, 0]
    const produce = async (): Promise<void> => {
      for (const value of range(5)) await from.put(value)
    }
    const consume = async (lane: number): Promise<void> => {
      while (calls < 300) {
        const turn = ++calls
        await to.take()
        passedMax = Math.max(passedMax, calls - turn)
        await fleet.sleep(0.17 * lane)
      }
    }
    const produced = Promise.all(range(60).map(produce))
    await fleet.advance(50)
    await fleet.until(Promise.all([produced, ...range(8).map(consume)]))
    assert.ok(passedMax <= 16, `${passedMax} later calls began before one was served`)
  })

  test('gives no value to a call that has given up, while another waits', async (world) => {
    const { fleet, remote, from, to } = world
    await world.warmUp()
    const stop = new AbortController()
    const aborted = assert.rejects(to.take({ signal: stop.signal }), { name: 'AbortError' })
    const waiting = to.take()
    await fleet.advance(10)
    const put = from.put(1)
    await fleet.advance(2.5)
    fleet.isolate(remote)
    stop.abort()
    await fleet.until(Promise.all([put, aborted]))
    fleet.world.network.heal()
    assert.equal(await fleet.until(waiting, 5000), 1)
  })

  test('delivers exactly the values whose put succeeds, whenever its client closes', async (world) => {
    const { fleet, from } = world
    const outcomes = new Set<string>()
    for (const ms of range(8)) {
      const { client } = fleet.connect<unknown>({ valueEncoding: 'json' })
      await fleet.until(Promise.all([from.put('first'), channelOf(client).take()]))
      const calls = Promise.allSettled([channelOf(client).take(), from.put(ms, { timeoutMs: 200 })])
      await fleet.advance(ms)
      const [[take, put]] = await fleet.until(Promise.all([calls, client.close()]))
      assert.equal(take.status, put.status, `after ${ms} ms`)
      outcomes.add(take.status)
    }
    assert.equal(outcomes.size, 2)
  })

  test('takes no value for a call that has timed out or been aborted', async ({ fleet, from, to, warmUp }) => {
    await warmUp()
    const stop = new AbortController()
    const aborted = assert.rejects(to.take({ signal: stop.signal }), { name: 'AbortError' })
    for (const timeoutMs of [0, 10])
      await assert.rejects(fleet.until(to.take({ timeoutMs })), { code: 'COORD_TIMEOUT' })
    stop.abort()
    await fleet.until(aborted)
    await assert.rejects(fleet.until(from.put(1, { timeoutMs: 30 })), { code: 'COORD_TIMEOUT' })
  })

  test('delivers exactly the values whose put succeeds, whenever a take is aborted', async (world) => {
    const { fleet, from, to } = world
    const outcomes = new Set<string>()
    for (const ms of range(8)) {
      await world.warmUp()
      const stop = new AbortController()
      const calls = Promise.allSettled([to.take({ signal: stop.signal }), from.put(ms, { timeoutMs: 200 })])
      await fleet.advance(ms)
      stop.abort()
      const [take, put] = await fleet.until(calls)
      assert.equal(take.status, put.status)
      outcomes.add(take.status)
    }
    assert.equal(outcomes.size, 2)
  })

  test('takes no value once its client begins to close', async ({ fleet, consumer, from, to, warmUp }) => {
    await warmUp()
    const taken = assert.rejects(to.take(), { code: 'COORD_CLOSED' })
    await fleet.advance(10)
    const put = assert.rejects(from.put(1, { timeoutMs: 500 }), { code: 'COORD_TIMEOUT' })
    await fleet.until(Promise.all([consumer.close(), taken, put]))
  })

  test('takes no second value after an unknown outcome', async ({ fleet, remote, from, to, warmUp, count }) => {
    await warmUp()
    const taken = assert.rejects(to.take(), { code: 'COORD_CONNECTION_LOSS' })
    await fleet.advance(10)
    const put = from.put(1)
    await fleet.advance(2.5)
    fleet.isolate(remote)
    await fleet.until(Promise.all([put, taken]))
    const next = from.put(2)
    fleet.world.network.heal()
    await fleet.advance(5000)
    assert.equal(await count('offers'), 1)
    assert.deepEqual(await fleet.until(Promise.all([to.take(), next])), [2, undefined])
  })

  test('hands over large values between small ones, in order', async ({ fleet, from, to, warmUp }) => {
    await warmUp()
    const values = [1, 'x'.repeat(40_000), 'y'.repeat(40_000), 'z'.repeat(100_000), 2]
    const put = Promise.all(values.map((value) => from.put(value)))
    const taken: unknown[] = []
    for (const _ of values) taken.push(await fleet.until(to.take()))
    await fleet.until(put)
    assert.deepEqual(taken, values)
  })

  test('offers a value again whose offer is deleted at once', async ({ fleet, coord, from, to }) => {
    const put = from.put(1)
    await fleet.advance(10)
    await fleet.until(coord.delete('/c/offers', { recursive: true }))
    assert.deepEqual(await fleet.until(Promise.all([to.take(), put])), [1, undefined])
  })

  test('confirms the values of producers that disturb each other', async (world) => {
    const { fleet, from, to, other } = world
    await pass(world, 4, 1)
    const put = Promise.all([channelOf(other).put(1), fleet.sleep(0.5).then(() => from.put(2))])
    assert.deepEqual(await fleet.until(Promise.all([to.take(), to.take(), put])), [1, 2, [undefined, undefined]])
  })

  for (const [folder, permissions] of [
    ['offers', 'cdwa'],
    ['offers', 'crwa'],
    ['receipts', 'drwa'],
  ] as const)
    test(`takes nothing with only ${permissions} on ${folder}`, async ({ fleet, coord, consumer, ...world }) => {
      await world.warmUp()
      await fleet.until(coord.create('/c/offers/a-', 1, { mode: 'ephemeral-sequential' }))
      await fleet.until(coord.setAcl(`/c/${folder}`, anyone(permissions)))
      const answer = await fleet.until(contextOf(consumer).session.decide('/c', { of: 'handOver', count: 1 }))
      assert.deepEqual([answer.isDeclined, answer.offers], [true, []])
      await assert.rejects(fleet.until(world.to.take()), { code: 'COORD_NO_AUTH' })
      assert.equal((await fleet.until(coord.getEphemerals('/c'))).length, 1)
    })

  test('takes no offer that the consumer may not read', async ({ fleet, coord, consumer }) => {
    const offer = { mode: 'ephemeral-sequential', parents: true } as const
    await fleet.until(coord.create('/c/offers/b-', 1, offer))
    await fleet.until(coord.create('/c/offers/a-', 2, { ...offer, acl: anyone('cdwa') }))
    const { offers } = await fleet.until(contextOf(consumer).session.decide('/c', { of: 'handOver', count: 2 }))
    assert.deepEqual(
      offers.map(({ name }) => name),
      ['b-0000000000'],
    )
  })

  test('drains at its hard quota, and is audited as its transaction', async ({ fleet, coord, to, warmUp }) => {
    await warmUp()
    await fleet.until(coord.create('/c/offers/a-', 1, { mode: 'ephemeral-sequential' }))
    await fleet.until(coord.setQuota('/c', { hardCount: 1, hardBytes: 1 }))
    await fleet.advance(10)
    const records: unknown[] = []
    const note = (record: unknown): unknown => records.push((record as AuditRecord).operations)
    subscribe('embedded-coord:write', note)
    assert.equal(await fleet.until(to.take()).finally(() => unsubscribe('embedded-coord:write', note)), 1)
    assert.deepEqual(records, [
      [
        { type: 'delete', path: '/c/offers/a-0000000001' },
        { type: 'create', path: '/c/receipts/a-0000000001', mode: 'container' },
      ],
    ])
  })
})
