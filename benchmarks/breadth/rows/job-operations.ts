/** Calls on a job queue that has no worker. */
import type { Jobs } from 'embedded-coord'
import { bullBacklog, hourMs, jobIdOf, ourBacklog } from '../fixtures.ts'
import { calls, check, counted, lanes, order, range } from '../load.ts'
import type { BullQueue } from '../packages.ts'
import { type Heading, type Row, row } from '../row.ts'
import { limitedRounds, type Tools } from '../tools.ts'

const bulk = row({ name: 'jobs-bulk', via: 'remote', peer: 'BullMQ addBulk', sizes: [2000, 100] }, (size) => ({
  input: `one of ${counted(size)} jobs with ids that are submitted at once`,
  async ours({ client, measure }) {
    const jobs = (await client()).jobs('q')
    const submit = (round: number) =>
      Promise.all(range(size).map((at) => jobs.submit(order(at), { id: `o-${round}-${at}`, idKeptMs: hourMs })))
    const after = async (round: number) => check((await jobs.counts()).waiting === (round + 1) * size, 'the jobs')
    return measure(size, submit, { after, ...limitedRounds })
  },
  async theirs(tools) {
    const queue = await bullBacklog(tools, 0)
    const submit = (round: number) =>
      queue.addBulk(range(size).map((at) => ({ name: 'j', data: order(at), opts: { jobId: `o-${round}-${at}` } })))
    const after = async (round: number) =>
      check((await queue.getJobCounts('waiting')).waiting === (round + 1) * size, 'the jobs')
    return tools.measure(size, submit, { after, ...limitedRounds })
  },
}))

/** Each side resolves with whether its result is right. Consecutive calls get the ids of different jobs. */
interface Operation {
  readonly input: string
  readonly count: number
  readonly width: number
  readonly ours: (jobs: Jobs<unknown, unknown>, id: string, backlog: number) => Promise<boolean>
  readonly theirs: (queue: BullQueue, id: string, backlog: number) => Promise<boolean>
}

const onBacklog = (heading: Omit<Heading, 'peer'>, { input, count, width, ours, theirs }: Operation): Row =>
  row({ ...heading, peer: 'BullMQ' }, (backlog) => {
    const idOf = (index: number, round: number): string => jobIdOf((round * count + index) % backlog)
    return {
      input: `${input}, with ${counted(backlog)} waiting jobs, ${width} in flight`,
      ...calls(count, width, {
        async ours({ client }) {
          const jobs = await ourBacklog(await client(), backlog)
          return async (index, round) => check(await ours(jobs, idOf(index, round), backlog), input)
        },
        async theirs(tools) {
          const queue = await bullBacklog(tools, backlog)
          return async (index, round) => check(await theirs(queue, idOf(index, round), backlog), input)
        },
      }),
    }
  })

/** The rounds cancel 3,900 jobs together, so neither backlog can be small. */
const cancel = row({ name: 'jobs-cancel', via: 'share', peer: 'BullMQ', sizes: [10_000, 50_000] }, (backlog) => {
  const count = Math.min(300, backlog)
  const measure = (
    tools: Tools,
    remove: (id: string) => Promise<unknown>,
    counts: () => Promise<{ waiting: number }>,
  ) =>
    tools.measure(count, (round) => lanes(count, 10, (at) => remove(jobIdOf(round * count + at))), {
      ...limitedRounds,
      after: async (round) => check((await counts()).waiting === backlog - (round + 1) * count, 'the remaining jobs'),
    })
  return {
    input: `cancel a job, with ${counted(backlog)} waiting jobs, 10 in flight`,
    async ours(tools) {
      const jobs = await ourBacklog(await tools.client(), backlog)
      return measure(
        tools,
        (id) => jobs.job(id).cancel(),
        () => jobs.counts(),
      )
    },
    async theirs(tools) {
      const queue = await bullBacklog(tools, backlog)
      return measure(
        tools,
        (id) => queue.remove(id),
        () => queue.getJobCounts('waiting'),
      )
    },
  }
})

export const jobOperationRows: readonly Row[] = [
  bulk,
  onBacklog(
    { name: 'jobs-list', via: 'remote', sizes: [10_000, 200] },
    {
      input: 'list 100 jobs',
      count: 20,
      width: 1,
      ours: async (jobs) => (await jobs.list('waiting')).length === 100,
      theirs: async (queue) => (await queue.getJobs(['waiting'], 0, 99, true)).length === 100,
    },
  ),
  onBacklog(
    { name: 'jobs-counts', via: 'share', sizes: [10_000, 200] },
    {
      input: 'count the jobs',
      count: 200,
      width: 1,
      ours: async (jobs, _, backlog) => (await jobs.counts()).waiting === backlog,
      theirs: async (queue, _, backlog) =>
        (await queue.getJobCounts('waiting', 'active', 'failed')).waiting === backlog,
    },
  ),
  onBacklog(
    { name: 'jobs-status', via: 'remote', sizes: [10_000, 500] },
    {
      input: 'read the status of a job',
      count: 500,
      width: 10,
      ours: async (jobs, id) => (await jobs.job(id).status())?.state === 'waiting',
      theirs: async (queue, id) => (await (await queue.getJob(id)).getState()) === 'waiting',
    },
  ),
  cancel,
]
