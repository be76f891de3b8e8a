/** The dashboard and the Prometheus metrics, which need an embedded member. */
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { bullBacklog, hourMs, ourBacklog, plant } from '../fixtures.ts'
import { calls, check, counted, lanes, order, several } from '../load.ts'
import { type Call, type Heading, type Prepare, type Row, row, type Side } from '../row.ts'
import { fewRounds, type Tools } from '../tools.ts'

const embedded = { via: 'member', vias: ['member'] } as const

/** Serves `handler`, and returns a call that fetches a path whose response must contain `expected`. */
async function fetching(handler: RequestListener, path: string, expected: string): Promise<Call> {
  const server = createServer(handler).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  return async (index, round) => {
    // The dashboard caches its scans, so each request has a different query.
    const response = await fetch(`http://127.0.0.1:${port}${path}&n=${round}-${index}`)
    check((await response.text()).includes(expected) && response.ok, `the response to ${path}`)
  }
}

async function dashboard({ coord }: Tools): Promise<RequestListener> {
  const { operatorPage } = await import('embedded-coord/adapters/operator')
  const page = operatorPage(await coord(), { authorize: () => 'look' })
  return (request, response) => void page(request, response)
}

interface Backlogs {
  readonly input: string
  readonly queues: number
  readonly jobs: number
}

const ofJobs = (
  heading: Pick<Heading, 'name' | 'sizes'>,
  queries: { readonly ours: string; readonly theirs: string },
  backlogsOf: (size: number) => Backlogs,
): Row =>
  row({ ...heading, ...embedded, peer: 'Bull Board' }, (size) => {
    const { input, queues, jobs } = backlogsOf(size)
    const expected = `"waiting":${jobs}`
    return {
      input,
      ...calls(2, 1, {
        async ours(tools) {
          await several(queues, async (at) => ourBacklog(await tools.client(), jobs, `q${at}`))
          return fetching(await dashboard(tools), `/?${queries.ours}`, expected)
        },
        async theirs(tools) {
          const { load } = tools
          const { BullMQAdapter } = load('@bull-board/api/bullMQAdapter')
          const all = await several(queues, async (at) => new BullMQAdapter(await bullBacklog(tools, jobs, `q${at}`)))
          const serverAdapter = new (load('@bull-board/express').ExpressAdapter)()
          load('@bull-board/api').createBullBoard({ queues: all, serverAdapter })
          return fetching(load('express')().use(serverAdapter.getRouter()), `/api/queues?${queries.theirs}`, expected)
        },
      }),
    }
  })

const queueList = { ours: 'ask=jobs', theirs: 'page=1' }

/** The size is the number of nodes. */
const ofStore = (name: string, input: string, query: string, expected: string): Row =>
  row({ name, ...embedded, peer: 'the same with 100 nodes', isPeerOurs: true, sizes: [10_000, 1000] }, (size) => {
    const filled =
      (nodes: number): Prepare =>
      async (tools) => {
        const client = await tools.client()
        await plant(client, '/t', nodes)
        await ourBacklog(client, nodes / 2)
        await lanes(nodes / 50, 50, (at) => client.lock(`/locks/${at}`))
        return fetching(await dashboard(tools), `/?ask=${query}`, expected)
      }
    return {
      input: `${input}, with ${counted(size)} nodes, ${counted(size / 2)} jobs and ${size / 50} locks`,
      ...calls(10, 1, { ours: filled(size), theirs: filled(100) }),
    }
  })

/** A scrape refreshes the job metrics in the background, so a round scrapes until it sees a new job. */
const scraping =
  (size: number): Side =>
  async ({ coord, load, measure }) => {
    const [member, { register }] = [await coord(), load('prom-client')]
    const jobs = member.jobs('q')
    await lanes(size, 1000, (at) => jobs.submit(order(at), { delayMs: hourMs }))
    const { observe } = await import('embedded-coord/adapters/metrics')
    observe(member, register)
    const scrape = async (round: number): Promise<void> => {
      await jobs.submit(0, { delayMs: hourMs })
      for (let scrapes = 0; ; scrapes += 1) {
        check(scrapes < 200, 'the number of jobs')
        if ((await register.metrics()).includes(`} ${size + round + 1}\n`)) return
        await sleep(250)
      }
    }
    return measure(1, scrape, fewRounds)
  }

export const monitoringRows: readonly Row[] = [
  ofJobs({ name: 'dashboard-queues', sizes: [20, 200] }, queueList, (queues) => ({
    input: `list ${queues} queues with 10 waiting jobs each`,
    queues,
    jobs: 10,
  })),
  ofJobs({ name: 'dashboard-backlog', sizes: [25_000, 250] }, queueList, (jobs) => ({
    input: `list two queues with ${counted(jobs)} waiting jobs each, which have ids`,
    queues: 2,
    jobs,
  })),
  ofJobs(
    { name: 'dashboard-jobs', sizes: [50_000, 500] },
    { ours: 'ask=jobs&name=q0', theirs: 'activeQueue=q0&status=waiting&page=1&jobsPerPage=200' },
    (jobs) => ({ input: `show 200 of ${counted(jobs)} waiting jobs, which have ids`, queues: 1, jobs }),
  ),
  ofStore('dashboard-overview', 'show the overview', 'overview', '"serving":true'),
  ofStore('dashboard-work', 'list the recipes', 'work', '"schedules":'),
  ofStore('dashboard-locks', 'list the locks', 'locks', '"/locks/1"'),
  row(
    { name: 'metrics-scrape', ...embedded, peer: 'the same with 50 jobs', isPeerOurs: true, sizes: [50_000, 1000] },
    (size) => ({
      input: `fresh Prometheus metrics, with ${counted(size)} delayed jobs`,
      ours: scraping(size),
      theirs: scraping(50),
    }),
  ),
]
