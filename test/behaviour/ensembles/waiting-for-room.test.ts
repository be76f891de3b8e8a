/** When a run that waits for room in a full queue gives up, and what it writes until then. */
import assert from 'node:assert/strict'
import { CoordError, setWarningHandler } from '../../../lib/index.ts'
import { QueueMoves } from '../../../lib/recipes/queues/queue-moves.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { replaced } from '../../support/system-faults.ts'
import { testWith } from '../../support/with-fixture.ts'

const minute = 60_000
const skipIfFull = (error: CoordError) => (error.code === 'COORD_QUOTA_EXCEEDED' ? undefined : Promise.reject(error))

/** Three orders are queued, and their handlers put mails. */
async function start() {
  const ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json', memoryBudget: 2 * 2 ** 20 })
  const [coord] = ensemble.coords
  const [orders, mails] = [coord.jobs<number>('orders'), coord.queue<string>('/mails')]
  for (const order of [1, 2, 3]) await orders.submit(order)
  const sent: string[] = []
  const put = (to: string, bytes = 100_000) => mails.put(to.padEnd(bytes))
  const fill = async () => {
    while (await ensemble.until(put('web', 30_000).catch(skipIfFull)));
  }
  const sendOne = async () => {
    const item = await ensemble.until(mails.tryTake())
    if (item === undefined) return
    if (!item.value.startsWith('web')) sent.push(item.value.trim())
    await ensemble.until(item.done())
  }
  return {
    ensemble,
    coord,
    put,
    fill,
    work: (handler: (order: number, run: { retryInMs?: number | undefined }) => unknown) =>
      ensemble.until(orders.work(handler, { capacity: 1 })),
    /** Sends a mail every 20 s, and lets web requests take its room at once. */
    rush: async (ms: number) => {
      for (let passedMs = 0; passedMs < ms; passedMs += 20_000) await ensemble.advance(20_000).then(sendOne).then(fill)
    },
    /** Sends all mails, and returns the recipients of those that the orders have put. */
    drain: async () => {
      for (let count = 0; count < 200; count++) await ensemble.advance(300).then(sendOne)
      return sent
    },
    [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose](),
  }
}

const test = testWith(start)

describe('a run that waits for room @slow', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  test('gives up after five minutes in which others take all the room', async ({ fill, work, put, rush }) => {
    const done: number[] = []
    await fill()
    await work((order) =>
      put('ann')
        .catch(skipIfFull)
        .then(() => done.push(order)),
    )
    await rush(4 * minute)
    assert.deepEqual(done, [])
    await rush(2 * minute)
    assert.deepEqual(done, [1, 2, 3])
  })

  test('keeps waiting if it has already added an item', async ({ work, put, rush, drain }) => {
    const recipients = Array.from({ length: 60 }, (_, index) => `${index}`)
    await work(async (order) => {
      if (order === 1) for (const to of recipients) await put(to)
    })
    await rush(7 * minute)
    assert.deepEqual(await drain(), recipients)
  })

  test('keeps waiting if a rejection would fail its job permanently', async ({ fill, work, put, rush, drain }) => {
    await fill()
    await work((order, run) => {
      run.retryInMs = Number.POSITIVE_INFINITY // The card has been charged.
      return put(`${order}`)
    })
    await rush(7 * minute)
    assert.deepEqual(await drain(), ['1', '2', '3'])
  })

  test('keeps waiting once a run of its worker has thrown the rejection', async ({ fill, work, put, rush, drain }) => {
    const runs: number[] = []
    await fill()
    await work((order) => runs.push(order) && put(`${order}`))
    await rush(12 * minute)
    assert.deepEqual(
      [(await drain()).sort(), runs.sort((a, b) => a - b)],
      [
        ['1', '2', '3'],
        [1, 1, 2, 3],
      ],
    )
  })

  test('is not overtaken by its own later item that would fit', async ({ ensemble, coord, fill, work, put, drain }) => {
    await coord.create('/ballast', 'x'.repeat(500_000))
    await fill()
    const putAfterDeleting = () => coord.delete('/ballast').then(() => put('second', 10))
    await work((order) => order === 1 && Promise.all([put('first'), ensemble.sleep(5000).then(putAfterDeleting)]))
    await ensemble.advance(10_000)
    assert.deepEqual(await drain(), ['first', 'second'])
  })

  test('adds nothing after it is lost', async ({ ensemble, coord, fill, work, put, drain }) => {
    const outcomes: unknown[] = []
    let runs = 0
    await fill()
    await work(() => ++runs === 1 && put('ann').catch(({ code }) => outcomes.push(code)))
    await ensemble.advance(1000)
    ensemble.expireSession(coord)
    await ensemble.advance(1000)
    assert.deepEqual([outcomes, await drain()], [['COORD_QUOTA_EXCEEDED'], []])
  })

  test('does not repeat a write whose outcome is unknown', async ({ ensemble, fill, work, put, drain }) => {
    const outcomes: unknown[] = []
    await fill()
    await work((order) => order === 1 && put('ann').catch(({ code }) => outcomes.push(code)))
    await ensemble.advance(1000)
    using _lostReply = replaced(
      QueueMoves.prototype,
      'put',
      (original) =>
        async function (this: unknown, ...args) {
          await original.apply(this, args)
          throw new CoordError('COORD_CONNECTION_LOSS')
        },
    )
    assert.deepEqual([await drain(), outcomes], [['ann'], ['COORD_CONNECTION_LOSS']])
  })
})
