/** The peer of the rows in which work is submitted and then done. */
import { hourMs } from './fixtures.ts'
import { check, isOrder, lanes, type Order, order, range, Tally } from './load.ts'
import type { BullJob } from './packages.ts'
import type { Side } from './row.ts'

export interface JobLoad<Options, Run> {
  /** The number of jobs in a round. The ids of their values increase across rounds. */
  readonly count: number
  readonly optionsOf?: (index: number) => Options
  /** The number of jobs that are not due during the measurement. */
  readonly backlog?: number
  readonly run?: (value: Order, job: Run) => unknown
}

export const submittersAtOnce = 20

interface BullLoad extends JobLoad<object, BullJob> {
  readonly concurrency: number
  readonly workers?: number
  readonly limiter?: { readonly max: number; readonly duration: number }
}

/** A round submits jobs to BullMQ, and waits until the workers have run them. */
export const bullJobs =
  ({ count, concurrency, optionsOf = () => ({}), backlog = 0, workers = 1, limiter, run }: BullLoad): Side =>
  async ({ bull, measure }) => {
    const [{ Queue, Worker, connection }, done] = [await bull(), new Tally()]
    const queue = new Queue('q', { connection })
    await queue.addBulk(range(backlog).map((at) => ({ name: 'j', data: order(at), opts: { delay: hourMs } })))
    const work = async (job: BullJob): Promise<number> => {
      check(isOrder(job.data), 'the value of a job')
      await run?.(job.data as Order, job)
      return 1
    }
    const options = { connection, concurrency, limiter, removeOnComplete: { age: 60 } }
    for (const _ of range(workers)) new Worker('q', work, options).on('completed', done.add)
    return measure(count, (round) =>
      Promise.all([
        done.until(count),
        lanes(count, submittersAtOnce, (at) => queue.add('j', order(round * count + at), optionsOf(at))),
      ]),
    )
  }
