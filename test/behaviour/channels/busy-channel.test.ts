/** A channel whose values follow each other quickly. */
import assert from 'node:assert/strict'
import type { Client, Coord } from '../../../lib/index.ts'
import { testWith } from '../../support/with-fixture.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const anyone = (permissions: string) => [{ scheme: 'world', id: 'anyone', permissions }]
const channelOf = (client: Client<unknown>) => client.synchronousQueue('/c')

async function start() {
  const join = { valueEncoding: 'json' } as const
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 1, max: 1 }, join })
  const coord = fleet.machine.coord as Coord<unknown>
  const [sent, sentByConsumer] = [{ frames: 0 }, { frames: 0 }]
  const connect = (counted = { frames: 0 }) =>
    fleet.connect<unknown>({
      valueEncoding: 'json',
      requestTimeoutMs: 2000,
      sessionTimeoutMs: 60_000,
      misspeak: (frame) => {
        if (frame.calls.length > 0) counted.frames += 1
        return frame
      },
    })
  const [{ client: consumer }, { client: producer }, { client: other }] = [
    connect(sentByConsumer),
    connect(sent),
    connect(),
  ]
  await fleet.until(Promise.all([consumer, producer, other].map((client) => client.sync())))
  const [from, to] = [channelOf(producer), channelOf(consumer)]
  return {
    ...{ fleet, coord, consumer, other, from, to, sent, sentByConsumer },
    /** Hands a value to the consumer. */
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
  const test = testWith(start)

  test('costs its producer two frames per value', async (world) => {
    await pass(world, 3, 1)
    const before = world.sent.frames
    await pass(world, 10, 1)
    assert.ok(world.sent.frames - before <= 20, `${world.sent.frames - before} frames`)
  })

  for (const [producers, framesMax] of [
    [5, 60],
    [1, 175],
  ] as const)
    test(`costs five consumers at most ${framesMax} frames for 50 values, ${producers} at a time`, async (world) => {
      const { fleet, from, to, sentByConsumer } = world
      await world.warmUp()
      const before = sentByConsumer.frames
      const lanes = (width: number, call: () => Promise<unknown>) =>
        range(width).map(async () => {
          for (const _ of range(50 / width)) await call()
        })
      await fleet.until(Promise.all([...lanes(producers, () => from.put(1)), ...lanes(5, () => to.take())]))
      assert.ok(sentByConsumer.frames - before <= framesMax, `${sentByConsumer.frames - before} frames`)
    })

  for (const aborted of range(5))
    test(`serves neighbours in turn after waiter ${aborted} has given up`, async ({ fleet, from, to, other }) => {
      const stop = new AbortController()
      const takes: Promise<unknown>[] = []
      for (const [index, channel] of [to, to, channelOf(other), to, to].entries()) {
        takes.push(channel.take(index === aborted ? { signal: stop.signal } : {}).catch(({ name }) => name))
        await fleet.advance(20)
      }
      stop.abort()
      for (const value of range(4)) await fleet.until(from.put(value))
      const expected: unknown[] = range(4)
      expected.splice(aborted, 0, 'AbortError')
      assert.deepEqual(await fleet.until(Promise.all(takes)), expected)
    })

  for (const deleted of [[0], [1], [2], [0, 1, 2]])
    test(`serves neighbours after the nodes of waiters ${deleted.join(', ')} were deleted`, async (world) => {
      const { fleet, coord, from, to, count } = world
      const takes = range(3).map(() => to.take())
      await fleet.advance(20)
      const paths = (await fleet.until(coord.getChildren('/c/line'))).children.map((name) => `/c/line/${name}`)
      paths.sort((a, b) => a.slice(-10).localeCompare(b.slice(-10)))
      for (const index of deleted) await fleet.until(coord.delete(paths[index] as string))
      takes.push(to.take())
      for (const value of range(4)) await fleet.until(from.put(value))
      assert.deepEqual(new Set(await fleet.until(Promise.all(takes))), new Set(range(4)))
      assert.equal(await count('line'), 0)
    })

  test('serves a long wait queue of two processes in turn', async ({ fleet, from, to, other }) => {
    const takes: Promise<unknown>[] = []
    for (const channel of [to, channelOf(other), to]) {
      takes.push(...range(60).map(() => channel.take()))
      await fleet.advance(30)
    }
    takes.push(...range(5).map(() => to.take()))
    await fleet.advance(30)
    for (const value of range(takes.length)) await fleet.until(from.put(value))
    assert.deepEqual(await fleet.until(Promise.all(takes)), range(takes.length))
  })

  test('deletes receipts together', async ({ fleet, from, to, warmUp, zxid, count }) => {
    await warmUp()
    const put = Promise.all(range(20).map((value) => from.put(value)))
    await fleet.advance(20)
    const before = await zxid()
    assert.deepEqual(await fleet.until(Promise.all(range(20).map(() => to.take()))), range(20))
    await fleet.until(put)
    await fleet.advance(20)
    const entries = Number((await zxid()) - before) - 1
    assert.ok(entries <= 25, `${entries} entries`)
    for (const folder of ['offers', 'receipts', 'line']) assert.equal(await count(folder), 0)
  })

  test('serves the waiting consumers of several processes in turn', async (world) => {
    const { fleet, from, to, other } = world
    await world.warmUp()
    const first = to.take()
    await fleet.advance(20)
    const second = channelOf(other).take()
    await fleet.advance(20)
    for (const value of range(2)) await fleet.until(from.put(value))
    assert.deepEqual(await fleet.until(Promise.all([first, second])), [0, 1])
  })

  test('serves a distant client beside a faster one', async ({ fleet, coord, from, to, warmUp }) => {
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

  test('delivers exactly the values whose put succeeds, whenever its client closes', async (world) => {
    const { fleet, from } = world
    const outcomes = new Set<string>()
    for (const ms of range(16)) {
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
    for (const ms of range(16)) {
      await world.warmUp()
      const stop = new AbortController()
      const put = fleet.sleep(4).then(() => from.put(ms, { timeoutMs: 200 }))
      const calls = Promise.allSettled([to.take({ signal: stop.signal }), put])
      await fleet.advance(ms)
      stop.abort()
      const [take, offer] = await fleet.until(calls)
      assert.equal(take.status, offer.status)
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
    test(`takes nothing with only ${permissions} on ${folder}`, async ({ fleet, coord, ...world }) => {
      await world.warmUp()
      await fleet.until(coord.create('/c/offers/a-', 1, { mode: 'ephemeral-sequential' }))
      await fleet.until(coord.setAcl(`/c/${folder}`, anyone(permissions)))
      await assert.rejects(fleet.until(world.to.take()), { code: 'COORD_NO_AUTH' })
      assert.equal((await fleet.until(coord.getEphemerals('/c'))).length, 1)
    })
})
