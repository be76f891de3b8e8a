/** Queues, channels and the tasks of `workers`. */
import type { Client } from 'embedded-coord'
import { bullJobs, submittersAtOnce } from '../bull-jobs.ts'
import { bullBacklog, hourMs } from '../fixtures.ts'
import { calls, check, counted, isOrder, lanes, order, pick, range, several, Tally } from '../load.ts'
import { type Row, row, type Side } from '../row.ts'
import { limitedRounds } from '../tools.ts'

const count = 200

interface Items {
  readonly clients: number
  /** Per client. */
  readonly consumers: number
  readonly put?: (client: Client<unknown>) => (index: number) => Promise<unknown>
  readonly kind?: 'queue' | 'priorityQueue'
  /** The number of items that are not due during the measurement. */
  readonly backlog?: number
}

const putting = (options: { readonly delayMs?: number }) => (client: Client<unknown>) => {
  const queue = client.queue('/q')
  return (index: number) => queue.put(order(index), options)
}

/** A round puts items into a queue, and waits until the consumers have taken and acknowledged them. */
const ourItems =
  ({ clients, consumers, put = putting({}), kind = 'queue', backlog = 0 }: Items): Side =>
  async ({ client, measure }) => {
    const [producer, done] = [await client(), new Tally()]
    if (backlog > 0) await lanes(backlog, 200, putting({ delayMs: hourMs })(producer))
    for (const _ of range(clients)) {
      const queue = (await client())[kind]('/q')
      const consume = async (): Promise<never> => {
        for (;;) {
          const item = await queue.take()
          check(isOrder(item.value), 'an item')
          await item.done()
          done.add()
        }
      }
      for (const _ of range(consumers)) void consume()
    }
    const putOne = put(producer)
    return measure(count, () => Promise.all([done.until(count), lanes(count, submittersAtOnce, putOne)]))
  }

const oneConsumer = row(
  { name: 'queue-one-consumer', via: 'member', peer: 'BullMQ', sizes: [0, 10_000] },
  (backlog) => ({
    input: `put, take and done with one consumer, beside ${counted(backlog)} items that are not due`,
    ours: ourItems({ clients: 1, consumers: 1, backlog }),
    theirs: bullJobs({ count, concurrency: 1, backlog }),
  }),
)

const consumers = row({ name: 'queue-consumers', via: 'remote', peer: 'BullMQ', sizes: [4, 16] }, (clients) => ({
  input: `put, take and done, from ${clients} clients with five consumers each`,
  ours: ourItems({ clients, consumers: 5 }),
  theirs: bullJobs({ count, concurrency: 5, workers: clients }),
}))

const priority = row({ name: 'queue-priority', via: 'share', peer: 'BullMQ', sizes: [2, 8] }, (clients) => {
  const optionsOf = (index: number) => ({ priority: 1 + (index % 7) })
  const put = (client: Client<unknown>) => {
    const queue = client.priorityQueue('/q')
    return (index: number) => queue.put(order(index), optionsOf(index))
  }
  return {
    input: `an item of a priority queue, from ${clients} clients with five consumers each`,
    ours: ourItems({ clients, consumers: 5, kind: 'priorityQueue', put }),
    theirs: bullJobs({ count, concurrency: 5, workers: clients, optionsOf }),
  }
})

const delayed = row({ name: 'queue-delayed', via: 'remote', peer: 'BullMQ', sizes: [3000, 0] }, (backlog) => ({
  input: `an item that is delayed by 50 ms, beside ${counted(backlog)} that are not due, with five consumers`,
  ours: ourItems({ clients: 1, consumers: 5, put: putting({ delayMs: 50 }), backlog }),
  theirs: bullJobs({ count, concurrency: 5, optionsOf: () => ({ delay: 50 }), backlog }),
}))

const drain = row({ name: 'queue-drain', via: 'remote', peer: 'BullMQ', sizes: [20_000, 3000] }, (backlog) => ({
  input: `take and done from a backlog of ${counted(backlog)}, from four clients with two consumers each`,
  ...calls(count, 8, {
    ...limitedRounds,
    async ours({ client }) {
      const queues = await several(4, async () => (await client()).queue('/q'))
      await lanes(backlog, 500, (at) => pick(queues, 0).put(order(at)))
      return async (_index, _round, lane) => {
        const item = await pick(queues, lane).take()
        check(isOrder(item.value), 'an item')
        await item.done()
      }
    },
    async theirs(tools) {
      await bullBacklog(tools, backlog)
      const { Worker, connection } = await tools.bull()
      const workers = range(4).map(() => new Worker('q', null, { connection }))
      return async (index, _round, lane) => {
        const job = await pick(workers, lane).getNextJob(`t${index}`)
        check(isOrder(job.data), 'an item')
        await job.moveToCompleted(1, `t${index}`, false)
      }
    },
  }),
}))

const channel = row(
  { name: 'channel', via: 'share', peer: 'Redis LPUSH and BRPOP, with a reply', sizes: [5, 1] },
  (pairs) => {
    type Party = (index: number, lane: number) => Promise<unknown>
    const round = (put: Party, take: Party) => () => Promise.all([lanes(100, pairs, put), lanes(100, pairs, take)])
    return {
      input: `hand over a value, with ${pairs} of both producers and consumers`,
      async ours({ client, measure }) {
        const [from, to] = [(await client()).synchronousQueue('/c'), (await client()).synchronousQueue('/c')]
        const take = async () => check(isOrder(await to.take()), 'the value')
        return measure(
          100,
          round((at) => from.put(order(at)), take),
        )
      },
      async theirs({ redis, measure }) {
        const [producers, takers] = [await several(pairs, redis), await several(pairs, redis)]
        const put: Party = (at, lane) => {
          const server = pick(producers, lane)
          return Promise.all([server.lpush('c', JSON.stringify([lane, order(at)])), server.brpop(`reply${lane}`, 0)])
        }
        const take: Party = async (_, lane) => {
          const server = pick(takers, lane)
          const [producer, value] = JSON.parse((await server.brpop('c', 0))[1])
          check(isOrder(value), 'the value')
          await server.lpush(`reply${producer}`, 1)
        }
        return measure(100, round(put, take))
      },
    }
  },
)

const tasks = row({ name: 'tasks', via: 'share', peer: 'BullMQ', sizes: [20, 1] }, (capacity) => ({
  input: `a task of workers(), from submit to its end, with a capacity of ${capacity}`,
  async ours({ client, measure }) {
    const [workers, done] = [(await client()).workers('/w'), new Tally()]
    const work = async (value: unknown): Promise<void> => {
      check(isOrder(value), 'the value of a task')
      done.add()
    }
    await workers.work(work, { capacity })
    return measure(count, () =>
      Promise.all([done.until(count), lanes(count, submittersAtOnce, (at) => workers.submit(order(at)))]),
    )
  },
  theirs: bullJobs({ count, concurrency: capacity }),
}))

export const queueRows: readonly Row[] = [oneConsumer, consumers, priority, delayed, drain, channel, tasks]
