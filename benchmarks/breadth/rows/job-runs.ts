/** Jobs, from their submission to the end of their run. */
import type { JobRun, Jobs } from 'embedded-coord'
import { bullJobs, type JobLoad, submittersAtOnce } from '../bull-jobs.ts'
import { hourMs } from '../fixtures.ts'
import { calls, check, counted, isOrder, lanes, type Order, order, range, Tally } from '../load.ts'
import type { BullJob } from '../packages.ts'
import { type Row, row, type Side } from '../row.ts'

const capacity = 20

interface OurLoad extends JobLoad<NonNullable<Parameters<Jobs<Order, number>['submit']>[1]>, JobRun> {
  readonly runningMaxPerGroup?: number
  readonly limits?: Parameters<Jobs<Order, number>['setLimits']>[0]
}

/** A round submits jobs, and waits until a worker has run them. */
const ourJobs =
  ({ count, optionsOf = () => ({}), backlog = 0, runningMaxPerGroup, limits, run }: OurLoad): Side =>
  async ({ client, measure }) => {
    const [jobs, done] = [(await client()).jobs<Order, number>('q'), new Tally()]
    await lanes(backlog, 1000, (at) => jobs.submit(order(at), { delayMs: hourMs }))
    if (limits !== undefined) await jobs.setLimits(limits)
    const work = async (value: Order, job: JobRun): Promise<number> => {
      check(isOrder(value), 'the value of a job')
      await run?.(value, job)
      done.add()
      return 1
    }
    await jobs.work(work, { capacity, runningMaxPerGroup })
    return measure(count, (round) =>
      Promise.all([
        done.until(count),
        lanes(count, submittersAtOnce, (at) => jobs.submit(order(round * count + at), optionsOf(at))),
      ]),
    )
  }

const delayed = row({ name: 'jobs-delayed', via: 'remote', peer: 'BullMQ', sizes: [10_000, 0] }, (backlog) => ({
  input: `a job that is delayed by up to 100 ms, beside ${counted(backlog)} that are not due`,
  ours: ourJobs({ count: 400, backlog, optionsOf: (at) => ({ delayMs: 1 + (at % 100) }) }),
  theirs: bullJobs({ count: 400, concurrency: capacity, backlog, optionsOf: (at) => ({ delay: 1 + (at % 100) }) }),
}))

const priority = row({ name: 'jobs-priority', via: 'member', peer: 'BullMQ', sizes: [100, 2] }, (priorities) => {
  const load = { count: 400, optionsOf: (at: number) => ({ priority: 1 + (at % priorities) }) }
  return {
    input: `a job with one of ${priorities} priorities`,
    ours: ourJobs(load),
    theirs: bullJobs({ ...load, concurrency: capacity }),
  }
})

const grouped = row(
  { name: 'jobs-grouped', via: 'share', peer: 'BullMQ, without groups', sizes: [200, 5] },
  (groups) => ({
    input: `a job in one of ${groups} groups, which run one job at a time`,
    ours: ourJobs({ count: 400, runningMaxPerGroup: 1, optionsOf: (at) => ({ group: `g${at % groups}` }) }),
    theirs: bullJobs({ count: 400, concurrency: capacity }),
  }),
)

/** BullMQ has no order keys, so it keeps the order only by running one job at a time. */
const ordered = row({ name: 'jobs-ordered', via: 'remote', peer: 'BullMQ, one at a time', sizes: [100, 1] }, (keys) => {
  const lastIds = new Map<number, number>()
  const run = ({ id }: Order): void => {
    check(id === (lastIds.get(id % keys) ?? (id % keys) - keys) + keys, 'the order of the jobs')
    lastIds.set(id % keys, id)
  }
  const count = 200
  return {
    input: `a job with one of ${keys} order keys`,
    ours: ourJobs({ count, run, optionsOf: (at) => ({ orderKey: `k${at % keys}` }) }),
    theirs: bullJobs({ count, run, concurrency: 1 }),
  }
})

const throttled = row({ name: 'jobs-throttled', via: 'share', peer: 'BullMQ limiter', sizes: [100, 10] }, (limit) => {
  const [count, perMs] = [4 * limit, 50]
  let [starts, firstAt] = [0, 0]
  const run = (): void => {
    firstAt ||= performance.now()
    // The first run may begin late in its period.
    check(++starts <= limit * ((performance.now() - firstAt) / perMs + 3), 'the rate')
  }
  return {
    input: `a job of a queue that starts at most ${limit} in ${perMs} ms`,
    ours: ourJobs({ count, run, limits: { rate: { limit, perMs } } }),
    theirs: bullJobs({ count, run, concurrency: capacity, limiter: { max: limit, duration: perMs } }),
  }
})

const progress = row({ name: 'jobs-progress', via: 'remote', peer: 'BullMQ', sizes: [5, 25] }, (reports) => {
  const count = 750 / reports
  return {
    input: `a job that reports its progress ${reports} times`,
    ours: ourJobs({ count, run: (_, job) => lanes(reports, 1, (at) => job.report(at)) }),
    theirs: bullJobs({
      count,
      concurrency: capacity,
      run: (_, job) => lanes(reports, 1, (at) => job.updateProgress(at)),
    }),
  }
})

const steps = row({ name: 'steps', via: 'share', peer: 'BullMQ updateData', sizes: [10, 2] }, (size) => ({
  input: `a job with ${size} durable steps`,
  ours: ourJobs({ count: 100, run: (_, job) => lanes(size, 1, (at) => job.step(`s${at}`, async () => order(at))) }),
  theirs: bullJobs({
    count: 100,
    concurrency: capacity,
    run: (_, job) => lanes(size, 1, (at) => job.updateData({ ...job.data, [`s${at}`]: order(at) })),
  }),
}))

const children = row({ name: 'steps-children', via: 'remote', peer: 'BullMQ flows', sizes: [100, 5] }, (size) => ({
  input: `a job with ${size} child jobs`,
  ...calls(200 / size, 1, {
    async ours(tools) {
      const client = await tools.client()
      const [parents, parts] = [client.jobs('parents'), client.jobs('children')]
      await parts.work(async () => 1, { capacity })
      await parents.work(
        async (_, job) => (await Promise.all(range(size).map((at) => job.child(`c${at}`, parts, order(at))))).length,
      )
      return async () => check((await (await parents.submit(1)).result()) === size, 'the children')
    },
    async theirs({ bull }) {
      const [{ FlowProducer, Worker, connection }, done] = [await bull(), new Tally()]
      const gather = async (job: BullJob) =>
        check(Object.keys(await job.getChildrenValues()).length === size, 'the children')
      new Worker('children', async () => 1, { connection, concurrency: capacity })
      new Worker('parents', gather, { connection }).on('completed', done.add)
      const flows = new FlowProducer({ connection })
      const parts = range(size).map((at) => ({ name: 'c', queueName: 'children', data: order(at) }))
      return () => Promise.all([done.until(1), flows.add({ name: 'p', queueName: 'parents', children: parts })])
    },
  }),
}))

export const jobRunRows: readonly Row[] = [delayed, priority, grouped, ordered, throttled, progress, steps, children]
